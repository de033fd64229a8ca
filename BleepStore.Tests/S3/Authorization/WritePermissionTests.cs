using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.S3.Authorization;

/// <summary>The permissions of conditional writes and of batch deletes.</summary>
public sealed class WritePermissionTests(TestServerFixture fixture) : IClassFixture<TestServerFixture>
{
    private const string Write = "{'Effect':'Allow','Action':['s3:PutObject','s3:DeleteObject'],'Resource':'*'}";
    private const string Read = ",{'Effect':'Allow','Action':'s3:GetObject','Resource':'*'}";

    private readonly TestIam _iam = new(fixture.Server);

    [Theory]
    [InlineData("PUT", "key", "If-Match", "\"guess\"", 403, 412)]
    [InlineData("PUT", "missing", "If-Match", "\"guess\"", 403, 404)]
    [InlineData("POST", "key?uploads", "If-Match", "\"guess\"", 403, 412)]
    [InlineData("DELETE", "key", "If-Match", "\"guess\"", 403, 412)]
    [InlineData("DELETE", "key", "x-amz-if-match-size", "12345", 403, 412)]
    [InlineData("PUT", "key", "If-None-Match", "*", 412, 412)]
    [InlineData("DELETE", "key", "If-Match", "*", 204, 204)]
    public async Task A_precondition_on_the_content_needs_permission_to_read(
        string method,
        string target,
        string header,
        string value,
        int ofWriter,
        int ofReader
    )
    {
        foreach (var (policy, expected) in new[] { (Write, ofWriter), (Write + Read, ofReader) })
        {
            var bucket = await _iam.CreateBucketAsync("key");
            var user = await _iam.CreateUserAsync(policy);

            (await user.Client.S3Async(method, $"/{bucket}/{target}", "", (header, value))).Status.ShouldBe(expected);
        }
    }

    [Fact]
    public async Task A_batch_delete_reveals_no_ETag_to_a_caller_who_cannot_read()
    {
        var bucket = await _iam.CreateBucketAsync("key");
        await PutDenyAsync(bucket, "s3:GetObject", "");

        var response = await DeleteAsync(bucket, ["<Key>key</Key><ETag>guess</ETag>"]);

        response.Elements("Code").ShouldBe(["AccessDenied"]);
    }

    [Fact]
    public async Task A_batch_delete_evaluates_a_condition_once_that_is_the_same_for_all_keys()
    {
        var bucket = await _iam.CreateBucketAsync();
        var agents = string.Join(',', Enumerable.Range(0, 300).Select(number => $"'*crawler{number}*'"));
        await PutDenyAsync(bucket, "s3:*", $",'Condition':{{'StringLike':{{'aws:UserAgent':[{agents}]}}}}");
        string[] keys = [.. Enumerable.Range(0, 1000).Select(number => $"<Key>{number}</Key>")];

        (await DeleteAsync(bucket, keys, new string('c', 200))).Text.Split("<Deleted>").Length.ShouldBe(1001);
        (await DeleteAsync(bucket, keys, "a crawler299")).Text.Split("<Error>").Length.ShouldBe(1001);
    }

    private async Task PutDenyAsync(string bucket, string action, string more)
    {
        var deny = $"{{'Effect':'Deny','Principal':'*','Action':'{action}','Resource':'~{bucket}/*'{more}}}";
        (await _iam.Root.S3Async("PUT", $"/{bucket}?policy", TestIam.Policy(deny))).Status.ShouldBe(204);
    }

    private Task<RawClientResponse> DeleteAsync(string bucket, string[] entries, string agent = "test") =>
        fixture.Server.SendAsync(
            "POST",
            $"/{bucket}?delete",
            $"<Delete><Object>{string.Join("</Object><Object>", entries)}</Object></Delete>",
            headers: ("User-Agent", agent)
        );
}
