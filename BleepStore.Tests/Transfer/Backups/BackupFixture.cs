using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Maintenance.Integrity;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>A store, a backup directory and an empty restore destination, for running the commands as a user would.</summary>
internal sealed class BackupFixture : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("bleepstore-backup-").FullName;

    public IntegrityFixture Source { get; } = new();

    public IntegrityFixture Restored { get; } = new();

    public string Target => Path.Combine(_folder, "backups");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        Source.Dispose();
        Restored.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Backs up through a running server, or offline.</summary>
    public async Task<JsonObject> BackUpAsync(TestServer? server, params string[] arguments)
    {
        var (exitCode, output, errors) = await Source.RunAsync(
            "backup",
            [
                Target,
                "--json",
                .. arguments,
                .. server is null ? Array.Empty<string>() : ["--url", server.AdminEndpoint!.ToString()],
            ]
        );
        errors.ShouldBeEmpty();
        exitCode.ShouldBe(ExitCodes.Success, output);
        return Summary(output);
    }

    /// <summary>Restores to the empty destination and checks the store's consistency.</summary>
    public async Task RestoreAsync(params string[] arguments)
    {
        var (exitCode, output, errors) = await Restored.RunAsync("restore", [Target, .. arguments]);
        exitCode.ShouldBe(ExitCodes.Success, output + errors);
        (await Restored.CheckAsync("check", "--deep")).ShouldBeClean();
    }

    public void BringRootKey()
    {
        Directory.CreateDirectory(Restored.Data);
        File.Copy(Path.Combine(Source.Data, "root.key"), Path.Combine(Restored.Data, "root.key"));
    }

    public static JsonObject Summary(string output) =>
        output
            .TrimEnd()
            .Split('\n')
            .Select(line => JsonNode.Parse(line)!.AsObject())
            .Single(line => line["type"]!.GetValue<string>() == "summary");

    /// <summary>Returns all versions and delete markers of a bucket with their content, except those that need a customer-provided key.</summary>
    public static async Task<List<string>> DescribeAsync(AmazonS3Client client, string bucket = IntegrityFixture.Bucket)
    {
        var lines = new List<string>();
        var page = await client.ListVersionsAsync(new ListVersionsRequest { BucketName = bucket }, Token);
        page.IsTruncated.ShouldBe(false);
        foreach (var version in page.Versions ?? [])
        {
            var content = "";
            if (version.IsDeleteMarker != true && !version.Key.StartsWith("customer", StringComparison.Ordinal))
            {
                using var answer = await client.GetObjectAsync(
                    new GetObjectRequest
                    {
                        BucketName = bucket,
                        Key = version.Key,
                        VersionId = version.VersionId,
                    },
                    Token
                );
                content =
                    Convert.ToHexString(await SHA256.HashDataAsync(answer.ResponseStream, Token))
                    + string.Join(',', answer.Metadata.Keys);
            }

            lines.Add(
                $"{version.Key} {version.VersionId} {version.IsLatest} {version.IsDeleteMarker} {version.Size} {version.ETag} {version.LastModified:O} {content}"
            );
        }

        return lines;
    }
}
