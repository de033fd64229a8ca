using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Minio.Differential;

/// <summary>Sends the same requests as IAM users with ordinary policies. No request depends on the result of another user's request.</summary>
internal static class UserRequests
{
    private const string Source = "x-amz-copy-source";
    private const string Tags = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>";

    private static readonly string[] BuiltIn = ["readonly", "writeonly", "readwrite"];

    private static readonly Dictionary<string, string> Policies = new(StringComparer.Ordinal)
    {
        ["app"] = Statement("GetObject PutObject DeleteObject", "shared/*"),
        ["lister"] = Statement("ListBucket GetBucketLocation", "shared"),
        ["tagger"] = Statement("GetObject GetObjectTagging PutObjectTagging DeleteObjectTagging", "shared/*"),
        ["folder"] = Statement("*", "shared/home/*"),
        ["manager"] = Statement("CreateBucket GetBucketPolicy PutBucketPolicy", "*"),
        ["denied"] = $"{Statement("*", "*")},{Statement("ListBucket PutObjectTagging", "*", "Deny")}",
    };

    private static IEnumerable<string> Users => BuiltIn.Concat(Policies.Keys);

    public static async Task CreateUsersAsync(MinioServer minio, TestServer ours)
    {
        var archive = new TestIamArchive();
        foreach (var (name, statements) in Policies)
            archive.Policy(name, statements);
        foreach (var name in Users)
            archive.User(name, name);

        using var mc = await McProgram.FindAsync(minio.Endpoint, MinioServer.AccessKey, MinioServer.SecretKey);
        await mc.RunAsync("admin cluster iam import s " + await archive.WriteAsync(mc.Directory));
        await mc.RunAsync("admin cluster iam export s --output export.zip");
        var (exitCode, output, errors) = await TestIamArchive.ImportAsync(ours, Path.Join(mc.Directory, "export.zip"));
        exitCode.ShouldBe(0, output + errors);
    }

    public static IEnumerable<Step> Steps() =>
        [
            new Step("CreateBucket", "PUT", "/shared"),
            new Step("CreateBucket", "PUT", "/held").And("x-amz-bucket-object-lock-enabled", "true"),
            new Step("PutObject", "PUT", "/shared/home/tagged") { Body = "x" }.And("x-amz-tagging", "a=b"),
            new Step("PutObject", "PUT", "/shared/home/changed") { Body = "x" },
            .. Users.SelectMany(user => RequestsOf(user).Select(step => step with { User = user })),
        ];

    private static IEnumerable<Step> RequestsOf(string user) =>
        [
            new Step("CreateBucket", "PUT", "/of-" + user).And("x-amz-object-ownership", "BucketOwnerEnforced"),
            new Step("HeadBucket", "HEAD", "/shared"),
            new Step("HeadBucket", "HEAD", "/no-such-bucket") { Case = "missing bucket" },
            new Step("GetBucketLocation", "GET", "/shared?location"),
            new Step("GetBucketVersioning", "GET", "/shared?versioning"),
            new Step("GetBucketAcl", "GET", "/shared?acl"),
            new Step("PutBucketAcl", "PUT", "/shared?acl").And("x-amz-acl", "private"),
            new Step("ListObjectsV2", "GET", "/shared?list-type=2&prefix=home%2Ft"),
            new Step("ListObjectVersions", "GET", "/shared?versions&prefix=home%2Ft"),
            .. Reads("/shared/home/tagged"),
            .. Reads("/shared/home/absent").Select(step => step with { Case = "missing key" }),
            .. Uploads(new Step("PutObject", "PUT", "/shared/home/new") { Body = "x" }),
            .. Uploads(new Step("CreateMultipartUpload", "POST", "/shared/home/new?uploads")),
            new Step("PutObject", "PUT", "/held/new") { Body = "x" }.Header(
                "hold",
                "x-amz-object-lock-legal-hold",
                "ON"
            ),
            new Step("PutObjectTagging", "PUT", "/shared/home/changed?tagging") { Body = Tags },
            new Step("DeleteObjectTagging", "DELETE", "/shared/home/changed?tagging"),
            new Step("PutObjectAcl", "PUT", "/shared/home/changed?acl").And("x-amz-acl", "private"),
            new Step("DeleteObject", "DELETE", "/shared/home/new"),
        ];

    private static Step[] Reads(string path) =>
        [
            new("GetObject", "GET", path),
            new("HeadObject", "HEAD", path),
            new("GetObjectAcl", "GET", path + "?acl"),
            new("GetObjectTagging", "GET", path + "?tagging"),
            new Step("GetObjectAttributes", "GET", path + "?attributes").And("x-amz-object-attributes", "ETag"),
            new Step("CopyObject", "PUT", "/shared/home/copy").And(Source, path),
        ];

    private static Step[] Uploads(Step plain) =>
        [
            plain,
            plain.Header("tags", "x-amz-tagging", "a=b"),
            plain.Header("owner's ACL", "x-amz-acl", "bucket-owner-full-control"),
            plain.Header("public ACL", "x-amz-acl", "public-read"),
            plain.Header("grant", "x-amz-grant-read", $"id={MinioServer.AccessKey}"),
        ];

    private static string Statement(string actions, string resource, string effect = "Allow")
    {
        var names = string.Join(',', actions.Split(' ').Select(action => $"'s3:{action}'"));
        return $"{{'Effect':'{effect}','Action':[{names}],'Resource':['~{resource}']}}";
    }
}
