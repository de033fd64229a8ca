using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Backups.Buckets;
using static BleepStore.Tests.Transfer.Copies.CopyFixture;

namespace BleepStore.Tests.Transfer.Copies;

/// <summary>The users that a bucket policy names, after an import or a restore into another store.</summary>
public sealed class CopiedPolicyTests(CopyFixture fixture) : IClassFixture<CopyFixture>
{
    private const string NoMatch = "A Deny of the bucket policy matches nobody here";
    private const string NoGrant = "grants nothing to these principals";
    private const string ByName = "grant access by name";

    private readonly string _name = fixture.NewName();

    private TestServer Source => fixture.Source;

    private TestServer Target => fixture[Default];

    [Theory]
    [InlineData("import")]
    [InlineData("restore")]
    public async Task A_Deny_follows_the_ARN(string path)
    {
        await CreateSourceAsync(Statement("Deny", await CreateUserAsync(Source)));
        var reader = await CreateReaderAsync(Target);

        (await CopyAsync(path, exitCode: 0)).ShouldNotContain(NoMatch);

        (await ReadAsync(reader)).ShouldBe(403);
    }

    [Theory]
    [InlineData("import")]
    [InlineData("restore")]
    public async Task A_Deny_of_a_missing_user_is_reported_and_applies_once_the_user_exists(string path)
    {
        await CreateSourceAsync(Statement("Deny", await CreateUserAsync(Source)));

        (await CopyAsync(path, exitCode: 1)).ShouldMatch($"{NoMatch}.*user/{_name}");

        (await ReadAsync(await CreateReaderAsync(Target))).ShouldBe(403);
    }

    [Theory]
    [InlineData("import", "Deny", 1, NoMatch)]
    [InlineData("restore", "Deny", 0, NoMatch)]
    [InlineData("import", "Allow", 0, "match nobody here")]
    public async Task A_user_of_another_servers_account_is_reported(
        string path,
        string effect,
        int exitCode,
        string message
    )
    {
        await CreateSourceAsync(Statement(effect, "arn:aws:iam::111122223333:user/intern"));

        (await CopyAsync(path, exitCode)).ShouldMatch($"{message}.*111122223333:user/intern");
    }

    [Theory]
    [InlineData("import")]
    [InlineData("restore")]
    public async Task A_Deny_of_a_unique_ID_in_a_condition_is_reported(string path)
    {
        var id = (await new QueryClient(Source).IamAsync("CreateUser", ("UserName", _name))).Ok()["UserId"];
        var condition = $$""","Condition":{"StringEquals":{"aws:userid":"{{id}}"} }""";
        await CreateSourceAsync(Statement("Deny", "*", more: condition));

        // Any user of the shared target may be the successor.
        var output =
            path == "import"
                ? await ImportAsync(0, Source, Target, _name, "--accept-differences", _name)
                : await RestoreAsync(Source, Target, new BucketRestoreSettings(_name) { AcceptsDifferences = true });

        output.ShouldMatch($"{NoMatch}.*{id}");
    }

    [Theory]
    [InlineData("import")]
    [InlineData("restore")]
    public async Task An_Allow_is_not_given_to_a_namesake(string path)
    {
        await CreateSourceAsync(Statement("Allow", await CreateUserAsync(Source)));
        var (key, secret) = await new QueryClient(Target).CreateUserWithKeyAsync(_name);

        (await CopyAsync(path, exitCode: 1)).ShouldMatch($"{NoGrant}.*user/{_name}");

        (await ReadAsync(new QueryClient(Target, key, secret))).ShouldBe(403);
    }

    [Fact]
    public async Task An_exemption_from_a_Deny_is_not_given_to_a_namesake()
    {
        await CreateSourceAsync(
            Statement("Deny", await CreateUserAsync(Source), element: "NotPrincipal"),
            hasObject: false
        );
        var reader = await CreateReaderAsync(Target);

        (await CopyAsync("restore", exitCode: 0)).ShouldContain(NoGrant);

        await SendAsync(Target, "PUT", $"/{_name}/salaries", "secret");
        (await ReadAsync(reader)).ShouldBe(403);
    }

    [Theory]
    [InlineData("import", "ArnEquals", "aws:PrincipalArn", "ARN")]
    [InlineData("restore", "ArnEquals", "aws:PrincipalArn", "ARN")]
    [InlineData("restore", "ArnLike", "aws:PrincipalArn", "arn:aws:iam::*:user/NAME")]
    [InlineData("import", "StringEquals", "aws:username", "NAME")]
    [InlineData("restore", "StringEquals", "aws:username", "NAME")]
    public async Task An_Allow_that_reaches_a_namesake_through_a_condition_is_reported(
        string path,
        string comparison,
        string conditionKey,
        string template
    )
    {
        var arn = await CreateUserAsync(Source);
        var value = template == "ARN" ? arn : template.Replace("NAME", _name, StringComparison.Ordinal);
        await CreateSourceAsync(Statement("Allow", "*", more: Condition(comparison, conditionKey, value)));
        var (key, secret) = await new QueryClient(Target).CreateUserWithKeyAsync(_name);

        (await CopyAsync(path, exitCode: 0)).ShouldMatch($"{ByName}.*{_name}");

        (await ReadAsync(new QueryClient(Target, key, secret))).ShouldBe(200);
    }

    [Theory]
    [InlineData("ArnNotEquals", true)]
    [InlineData("ArnEquals", false)]
    public async Task A_condition_of_a_Deny_is_reported_if_it_exempts_a_namesake(string comparison, bool isReported)
    {
        var condition = Condition(comparison, "aws:PrincipalArn", await CreateUserAsync(Source));
        await CreateSourceAsync(Statement("Deny", "*", more: condition), hasObject: false);
        await CreateUserAsync(Target);

        var notes = await CopyAsync("restore", exitCode: 0);

        notes.Contains(ByName, StringComparison.Ordinal).ShouldBe(isReported, notes);
    }

    [Fact]
    public async Task A_restore_in_the_same_store_does_not_warn_of_namesakes()
    {
        var condition = Condition("ArnEquals", "aws:PrincipalArn", await CreateUserAsync(Source));
        await CreateSourceAsync(Statement("Allow", "*", more: condition));

        (await RestoreAsync(Source, Source, new BucketRestoreSettings(_name))).ShouldNotContain(ByName);
    }

    [Fact]
    public async Task An_Allow_that_the_operator_has_put_again_makes_the_import_clean()
    {
        var statement = Statement("Allow", await CreateUserAsync(Source));
        await CreateSourceAsync(statement);
        var (key, secret) = await new QueryClient(Target).CreateUserWithKeyAsync(_name);
        await CopyAsync("import", exitCode: 1);

        await PutPolicyAsync(Target, statement);

        await CopyAsync("import", exitCode: 0);
        (await ReadAsync(new QueryClient(Target, key, secret))).ShouldBe(200);
    }

    [Fact]
    public async Task An_Allow_stays_with_the_same_user_in_the_same_store()
    {
        var root = new QueryClient(Source);
        var (key, secret) = await root.CreateUserWithKeyAsync(_name);
        await CreateSourceAsync(Statement("Allow", (await root.IamAsync("GetUser", ("UserName", _name))).Ok()["Arn"]!));

        await ImportAsync(0, Source, Source, _name, "--to", $"{_name}-again");

        (await new QueryClient(Source, key, secret).S3Async("GET", $"/{_name}-again/salaries")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_restore_accepts_the_same_Deny_with_another_stores_user()
    {
        var statement = Statement("Deny", await CreateUserAsync(Source));
        await CreateSourceAsync(statement);
        await CreateUserAsync(Target);
        await CreateBucketAsync(Target, _name);
        await PutPolicyAsync(Target, statement);

        (await CopyAsync("restore", exitCode: 0)).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_blocked_public_statement_does_not_take_the_Deny_with_it()
    {
        await CreateSourceAsync($"{Statement("Allow", "*")},{Statement("Deny", await CreateUserAsync(Source))}");
        var reader = await CreateReaderAsync(Target);
        await CreateBucketAsync(Target, _name);
        await ProtectAsync(Target, _name, "BlockPublicPolicy");

        await CopyAsync("import", exitCode: 1);

        (await ReadAsync(reader)).ShouldBe(403);
        (await new QueryClient(Target).S3TextAsync("GET", $"/{_name}?policy")).ShouldNotContain("Allow");
    }

    [Fact]
    public async Task A_restore_under_another_name_keeps_only_the_Deny()
    {
        await CreateSourceAsync($"{Statement("Allow", "*")},{Statement("Deny", await CreateUserAsync(Source))}");

        await RestoreAsync(Source, Source, new BucketRestoreSettings(_name, ToBucket: $"{_name}-again"));

        var policy = await new QueryClient(Source).S3TextAsync("GET", $"/{_name}-again?policy");
        policy.ShouldMatch($"Deny.*user/{_name}.*:::{_name}-again/");
        policy.ShouldNotContain("Allow");
    }

    /// <summary>Copies the bucket. An import's verification must have the same exit code, and a restore has none.</summary>
    private async Task<string> CopyAsync(string path, int exitCode)
    {
        if (path == "restore")
        {
            return await RestoreAsync(Source, Target, new BucketRestoreSettings(_name));
        }

        await ImportAsync(exitCode, Source, Target, _name, "--dry-run");
        var output = await ImportAsync(exitCode, Source, Target, _name);
        await ImportAsync(exitCode, Source, Target, _name, "--verify");
        return output;
    }

    private static string Condition(string comparison, string key, string value) =>
        $$""","Condition":{"{{comparison}}":{"{{key}}":"{{value}}"} }""";

    private string Statement(string effect, string arn, string element = "Principal", string more = "") =>
        $$"""{"Effect":"{{effect}}","{{element}}":{"AWS":"{{arn}}"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::{{_name}}/*"{{more}} }""";

    private async Task CreateSourceAsync(string statements, bool hasObject = true)
    {
        await CreateBucketAsync(Source, _name);
        if (hasObject)
        {
            await SendAsync(Source, "PUT", $"/{_name}/salaries", "secret");
        }

        await PutPolicyAsync(Source, statements);
    }

    private Task PutPolicyAsync(TestServer server, string statements) =>
        SendAsync(server, "PUT", $"/{_name}?policy", $$"""{"Version":"2012-10-17","Statement":[{{statements}}]}""");

    private async Task<string> CreateUserAsync(TestServer server) =>
        (await new QueryClient(server).IamAsync("CreateUser", ("UserName", _name))).Ok()["Arn"]!;

    private async Task<QueryClient> CreateReaderAsync(TestServer server)
    {
        var root = new QueryClient(server);
        var (key, secret) = await root.CreateUserWithKeyAsync(_name);
        (
            await root.IamAsync(
                "PutUserPolicy",
                ("UserName", _name),
                ("PolicyName", "read"),
                ("PolicyDocument", QueryClient.Allow("s3:Get*", "s3:List*"))
            )
        ).Ok();
        return new QueryClient(server, key, secret);
    }

    private async Task<int> ReadAsync(QueryClient client) => (await client.S3Async("GET", $"/{_name}/salaries")).Status;
}
