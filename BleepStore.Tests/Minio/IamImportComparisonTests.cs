using System.Text;
using BleepStore.S3.Rules.Policies.Minio;
using BleepStore.Tests.Minio.Drives;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Minio;

/// <summary>Imports the identities of a real MinIO server, then sends the same requests with every key to both servers.</summary>
public sealed class IamImportComparisonTests
{
    private const string Tags = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>";
    private const string AllowAll = "{'Effect':'Allow','Action':['s3:*'],'Resource':['~*']}";

    private static readonly string[] Buckets = ["data", "app-logs"];
    private static readonly string[] Keys = ["top", "home/ann/a", "private/app-logs"];

    private static readonly Dictionary<string, string> Policies = new(StringComparer.Ordinal)
    {
        ["objects-only"] =
            "{'Sid':'not an AWS ID','Effect':'Allow','Action':['s3:GetObject','s3:ListBucket','s3:DeleteObject','s3:GetObjectTagging'],'Resource':['~data/*']}",
        ["bucket-only"] = "{'Effect':'Allow','Action':['s3:*'],'Resource':['~data']}",
        ["suffix"] = "{'Effect':'Allow','Action':['s3:*'],'Resource':['~*-logs/*']}",
        ["no-slash"] = "{'Effect':'Allow','Action':['s3:*'],'Resource':['~dat?','~*-logs']}",
        ["versions"] =
            "{'Effect':'Allow','Action':['s3:GetObjectVersion','s3:DeleteObjectVersion','s3:ListBucketVersions','s3:PutObjectVersionTagging'],'Resource':['~*']}",
        ["wildcards"] = "{'Effect':'Allow','Action':['s3:Get*','s3:PutObject*'],'Resource':['~data/*']}",
        ["not-resource"] = "{'Effect':'Allow','Action':['s3:*'],'NotResource':['~data/*']}",
        ["denies"] =
            AllowAll
            + ",{'Effect':'Deny','Action':['s3:GetObject','s3:DeleteObjectVersion','s3:DeleteBucket','s3:GetBucketPolicy'],'Resource':['~data/*']}",
        ["current-only"] =
            "{'Effect':'Allow','Action':['s3:GetObject'],'Resource':['~*'],'Condition':{'StringEquals':{'s3:versionid':['']}}}",
        ["by-address"] =
            "{'Effect':'Allow','Action':['s3:GetObject'],'Resource':['~data/*'],'Condition':{'IpAddress':{'aws:SourceIp':['127.0.0.0/8']}}},"
            + "{'Effect':'Allow','Action':['s3:PutObject'],'Resource':['~data/*'],'Condition':{'NotIpAddress':{'aws:SourceIp':['127.0.0.0/8']}}}",
    };

    [Fact]
    [Part(Parts.Lengthy)]
    public Task Imported_keys_have_the_same_permissions_as_on_minio() => CompareAsync(2025, async (_, mc, server) =>
        {
            await mc.RunAsync("admin cluster iam export s --output export.zip");

            var (exitCode, output, errors) = await TestIamArchive.ImportAsync(
                server,
                Path.Join(mc.Directory, "export.zip"),
                "--root-user",
                MinioServer.AccessKey
            );

            (exitCode, errors).ShouldBe((0, ""));
            output.ShouldContain(
                "translated policy objects-only: Statement 1: Set Resource to [arn:aws:s3:::data] for bucket actions"
            );
        });

    [Theory]
    [Part(Parts.Integrations)]
    [InlineData(2023)]
    [InlineData(2025)]
    public Task Keys_from_the_drives_have_the_same_permissions_as_on_minio(int release) =>
        CompareAsync(release, async (minio, _, server) =>
        {
            await minio.StopAsync();
            await SampleDrives.RunAsync(
                0,
                server,
                MinioServer.StaticKey,
                "iam",
                "--root-user",
                MinioServer.AccessKey,
                "--from",
                minio.Volumes[0]
            );
        });

    private static async Task CompareAsync(int release, Func<MinioServer, McProgram, TestServer, Task> import)
    {
        await using var minio = await MinioServer.StartAsync(new Dictionary<string, string>(), release, ["data"]);
        using var sdk = minio.Connect();
        var source = new Uri(sdk.Config.ServiceURL);
        using var mc = await McProgram.FindAsync(source, MinioServer.AccessKey, MinioServer.SecretKey);
        var archive = CreateArchive(release);
        await mc.RunAsync("admin cluster iam import s " + await archive.WriteAsync(mc.Directory));
        await mc.RunAsync("admin user disable s disabled");
        await mc.RunAsync("admin group disable s paused");
        await mc.RunAsync("admin user svcacct disable s ann-off");
        await mc.RunAsync(
            FormattableString.Invariant(
                $"admin user svcacct edit s ann-inherits --expiry {TimeProvider.System.GetUtcNow().AddDays(9):yyyy-MM-dd}"
            )
        );
        var bucketPolicy = TestIamArchive.Document(
            "{'Effect':'Allow','Principal':'*','Action':['s3:GetObject','s3:GetBucketLocation'],'Resource':['~app-logs','~app-logs/*'],'Condition':{'StringEquals':{'aws:Referer':['']}}},"
                + "{'Effect':'Deny','Principal':'*','Action':['s3:GetObject'],'Resource':['~app-logs/private/*']}"
        );
        var accessKeys = archive
            .Files["users"]
            .Concat(archive.Files["svcaccts"])
            .Select(entry => entry.Key)
            .Append("")
            .ToArray();
        var expected = await ProbeAsync(
            source,
            new SignedClient(source, MinioServer.AccessKey, MinioServer.SecretKey),
            bucketPolicy,
            accessKeys
        );
        await using var server = await TestServer.StartAsync();
        await import(minio, mc, server);
        var translated = MinioPolicyTranslator.TranslateBucketPolicy(bucketPolicy, "app-logs").Document;
        var actual = await ProbeAsync(
            server.Endpoint,
            new SignedClient(server.Endpoint, server.AccessKey, server.SecretKey),
            translated,
            accessKeys
        );

        // A public bucket policy is deliberately not extended to old versions.
        expected.RemoveWhere(request =>
            request.StartsWith(": GET", StringComparison.Ordinal)
            && request.Contains("versionId", StringComparison.Ordinal)
        );

        // Only MinIO 2023 lets the members of a disabled group use their own policies.
        expected.RemoveWhere(request => release == 2023 && request.StartsWith("suspended:", StringComparison.Ordinal));
        expected.Count.ShouldBeGreaterThan(300);
        string.Join('\n', actual.Except(expected, StringComparer.Ordinal)).ShouldBeEmpty("allowed only by BleepStore");
        string.Join('\n', expected.Except(actual, StringComparer.Ordinal)).ShouldBeEmpty("allowed only by MinIO");
    }

    private static TestIamArchive CreateArchive(int release)
    {
        var archive = new TestIamArchive()
            .Policy(
                "home folder",
                "{'Effect':'Allow','Action':['s3:*'],'Resource':['~data/home/${aws:userid}/*']},"
                    + "{'Effect':'Allow','Action':['s3:ListBucket'],'Resource':['~data'],'Condition':{'StringLike':{'s3:prefix':['home/${aws:username}/*']}}}"
            )
            .User("ann", "home folder")
            .User("reader", "readonly")
            .User("writer", "writeonly")
            .User("admin", "consoleAdmin")
            .User("disabled", "readwrite")
            .User("member")
            .User("suspended", "readonly")
            .User("nobody")
            .User(new string('u', 70), "objects-only,writeonly")
            .Group("read team", "objects-only", "member")
            .Group("paused", "readwrite", "suspended")
            .ServiceAccount("ann-inherits", "ann")
            .ServiceAccount("ann-reads", "ann", "{'Effect':'Allow','Action':['s3:GetObject'],'Resource':['~*']}")
            .ServiceAccount("ann-off", "ann")
            .ServiceAccount("of-disabled", "disabled")
            .ServiceAccount("of-member", "member", AllowAll)
            .ServiceAccount("of-root", MinioServer.AccessKey)
            .ServiceAccount("root-limited", MinioServer.AccessKey, Policies["objects-only"]);

        // MinIO 2023 does not support NotResource.
        foreach (var (name, statements) in Policies.Where(policy => release > 2023 || policy.Key != "not-resource"))
        {
            archive.Policy(name, statements).User(name, name);
        }

        return archive;
    }

    /// <summary>Creates the buckets and returns the requests that are allowed. No request removes anything that another request needs.</summary>
    private static async Task<HashSet<string>> ProbeAsync(
        Uri endpoint,
        SignedClient root,
        string bucketPolicy,
        string[] accessKeys
    )
    {
        var requests = new List<(string Method, string Target, string Body, string Version)>();
        foreach (var bucket in Buckets)
        {
            (await root.SendAsync("PUT", $"/{bucket}")).Status.ShouldBe(200);
            (
                await root.SendAsync(
                    "PUT",
                    $"/{bucket}?versioning=",
                    "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"u8.ToArray()
                )
            ).Status.ShouldBe(200);
            requests.AddRange(
                (
                    (string[])
                        [
                            "",
                            "?prefix=home%2Fann%2F",
                            "?versions=",
                            "?uploads=",
                            "?location=",
                            "?policy=",
                            "?acl=",
                            "?versioning=",
                        ]
                ).Select(query => ("GET", $"/{bucket}{query}", "", ""))
            );
            requests.AddRange(("PUT", $"/{bucket}?tagging=", Tags, ""), ("DELETE", $"/{bucket}", "", ""));
            foreach (var path in Keys.Select(key => $"/{bucket}/{key}"))
            {
                var version = (await root.SendAsync("PUT", path, [1])).VersionId!;
                var deleted = (await root.SendAsync("PUT", path + "x", [1])).VersionId!;
                requests.AddRange(
                    ("GET", path, "", ""),
                    ("GET", path + "?versionId=", "", version),
                    ("GET", path + "?tagging=&versionId=", "", version),
                    ("PUT", path, "x", ""),
                    ("PUT", path + "?tagging=&versionId=", Tags, version),
                    ("DELETE", path + "x?versionId=", "", deleted)
                );
            }
        }

        (await root.SendAsync("PUT", "/app-logs?policy=", Encoding.UTF8.GetBytes(bucketPolicy))).Status.ShouldBeOneOf(
            200,
            204
        );
        var allowed = new HashSet<string>(StringComparer.Ordinal);
        foreach (var accessKey in accessKeys)
        {
            var client = new SignedClient(endpoint, accessKey, TestIamArchive.SecretOf(accessKey));
            foreach (var (method, target, body, version) in requests)
            {
                if (await client.IsAllowedAsync(method, target + version, body))
                {
                    allowed.Add($"{accessKey}: {method} {target}");
                }
            }
        }

        return allowed;
    }
}
