using BleepStore.Cli.Declarations;

namespace BleepStore.Tests.Provisioning.Declarations;

/// <summary>A plan shows only the parts of a long value that differ.</summary>
public sealed class PlanTextTests
{
    private const string Read =
        """{"Sid":"Read","Effect":"Allow","Action":["s3:GetObject","s3:ListBucket"],"Resource":"arn:aws:s3:::a/*"}""";
    private const string Write = """{"Effect":"Allow","Action":"s3:PutObject","Resource":"arn:aws:s3:::a,\"b]/*"}""";

    [Theory]
    [InlineData("\"s3:ListBucket\"", "\"s3:ListBucket\",\"s3:*\"", "+ Statement[\"Read\"].Action: \"s3:*\"")]
    [InlineData("\"s3:GetObject\",", "", "- Statement[\"Read\"].Action: \"s3:GetObject\"")]
    [InlineData("\"s3:PutObject\"", "\"s3:*\"", "~ Statement[1].Action: \"s3:PutObject\" -> \"s3:*\"")]
    [InlineData("\"s3:PutObject\"", "[\"s3:PutObject\",\"s3:*\"]", "+ Statement[1].Action: \"s3:*\"")]
    [InlineData("," + Write, "", "- Statement[1]: " + Write)]
    [InlineData(Read + "," + Write, Write + "," + Read, "only the order differs")]
    public void One_edit_of_a_policy_is_one_line(string old, string replacement, string expected)
    {
        const string Policy = $$"""{"Version":"2012-10-17","Statement":[{{Read}},{{Write}}]}""";

        ValueDifferences.List(Policy, Policy.Replace(old, replacement, StringComparison.Ordinal)).ShouldBe([expected]);
    }

    [Fact]
    public void A_new_policy_is_shown_completely_on_short_lines()
    {
        var actions = Enumerable.Range(0, 100).Select(number => $"\"s3:Action{number}\"").ToList();

        var lines = ValueDifferences.List(
            before: null,
            $$"""{"Statement":[{"Action":[{{string.Join(',', actions)}}]}]}"""
        );

        lines.ShouldBe(actions.Select(action => "+ Statement[0].Action: " + action));
    }

    [Fact]
    public void Different_texts_are_never_shown_without_a_difference()
    {
        string[] pieces = ["{", "}", "[", "]", "\"", "\\", ",", ":", " ", "a", "b", "{a: b}", "[a]"];
        var random = new Random(81);
        var padding = new string('p', 60);
        for (var round = 0; round < 2000; round++)
        {
            var before = $"{{{padding}: x, k: {string.Concat(random.GetItems(pieces, random.Next(8)))}}}";
            var after = $"{{{padding}: y, k: {string.Concat(random.GetItems(pieces, random.Next(8)))}}}";

            ValueDifferences.List(before, after)?.ShouldContain($"~ {padding}: x -> y", $"{before} {after}");
        }
    }
}
