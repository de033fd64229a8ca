using Amazon.S3;
using Amazon.S3.Model;

namespace BleepStore.Tests.Transfer.Rewind;

/// <summary>Random writes, deletes and rewinds, compared with the states that a client observed earlier.</summary>
public sealed class RewindModelTests : RewindTest
{
    private static readonly string[] Keys = ["a", "a/", "a/b", "a/c d", "ab", "b/ü", "b/x/y"];
    private static readonly string[] Prefixes = ["", "", "a", "a/", "b/"];

    [Theory]
    [InlineData("memory")]
    [InlineData("sqlite")]
    [InlineData("local")]
    public async Task A_rewind_restores_any_observed_state_and_only_adds_versions(string engine)
    {
        var seed = Seeds.Of("BLEEPSTORE_SEED", 43) + engine.Length + engine[0];
        TestContext.Current.TestOutputHelper?.WriteLine($"Seed: {Seeds.Of("BLEEPSTORE_SEED", 43)}");
        var random = new Random(seed);
        using var directory = new TemporaryDirectory();
        await StartAsync(options =>
        {
            options.DataDirectory = engine == "memory" ? null : directory.Path;
            options.Set("metadata.engine", engine);
        });
        await using var server = Server;
        foreach (var key in Keys)
        {
            await PutAsync(key);
        }

        var observed = new List<(string Time, SortedDictionary<string, string> State)>();
        for (var round = 0; round < 12; round++)
        {
            for (var count = random.Next(6); count > 0; count--)
            {
                await ChangeAsync(random);
            }

            observed.Add((Now, await DescribeAsync()));
            var (before, (time, target), prefix) = (
                observed[^1].State,
                observed[random.Next(observed.Count)],
                Prefixes[random.Next(Prefixes.Length)]
            );
            var expected = before
                .Where(pair => !IsSelected(pair.Key))
                .Concat(target.Where(pair => IsSelected(pair.Key)))
                .ToDictionary(StringComparer.Ordinal);
            var changed = Keys.Count(key => before.GetValueOrDefault(key) != expected.GetValueOrDefault(key));
            var versions = (await ListVersionsAsync()).ConvertAll(version => version.VersionId);
            string[] command = ["rewind", $"{Bucket}/{prefix}", "--to", time];

            var plan = await RunAsync(0, [.. command, "--dry-run"], Token);
            await RunAsync(0, command, Token);
            (await RunAsync(0, command, Token)).ShouldContain(" 0 restored (0 B), 0 deleted");

            plan.Split('\n').Count(line => line.Split(' ')[0] is "restore" or "delete").ShouldBe(changed, plan);
            (await DescribeAsync()).ShouldBe(expected, ignoreOrder: true);
            var after = (await ListVersionsAsync()).ConvertAll(version => version.VersionId);
            versions.ShouldBeSubsetOf(after);
            after.Count.ShouldBe(versions.Count + changed);

            bool IsSelected(string key) => key.StartsWith(prefix, StringComparison.Ordinal);
        }

        await ShouldBeConsistentAsync();
    }

    private async Task ChangeAsync(Random random)
    {
        var key = Keys[random.Next(Keys.Length)];
        ServerSideEncryptionMethod?[] methods =
        [
            null,
            null,
            ServerSideEncryptionMethod.AES256,
            ServerSideEncryptionMethod.AWSKMS,
        ];
        var (seed, length, method) = (
            random.Next(2),
            new[] { 0, 10, BlobBytes }[random.Next(3)],
            methods[random.Next(methods.Length)]
        );
        switch (random.Next(5))
        {
            case 0:
                await DeleteAsync(key);
                break;
            case 1:
                var upload = await S3.InitiateMultipartUploadAsync(
                    new InitiateMultipartUploadRequest
                    {
                        BucketName = Bucket,
                        Key = key,
                        ServerSideEncryptionMethod = method,
                    },
                    Token
                );
                using (var body = new MemoryStream(SeededBytes.Create(length, seed)))
                {
                    var part = await S3.UploadPartAsync(
                        new()
                        {
                            BucketName = Bucket,
                            Key = key,
                            UploadId = upload.UploadId,
                            PartNumber = 3,
                            InputStream = body,
                        },
                        Token
                    );
                    await S3.CompleteMultipartUploadAsync(
                        new()
                        {
                            BucketName = Bucket,
                            Key = key,
                            UploadId = upload.UploadId,
                            PartETags = [new(3, part.ETag)],
                        },
                        Token
                    );
                }

                break;
            default:
                await PutAsync(key, seed, length, put =>
                {
                    (put.ServerSideEncryptionMethod, put.ContentType) = (
                        method,
                        random.Next(2) == 0 ? "text/plain" : "image/png"
                    );
                    put.Metadata["note"] = random.Next(2) == 0 ? "one" : "two";
                    put.TagSet = random.Next(2) == 0 ? null : [new Tag { Key = "team", Value = "red" }];
                });
                break;
        }
    }
}
