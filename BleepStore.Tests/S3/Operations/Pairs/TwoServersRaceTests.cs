using System.Globalization;
using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Cli.Connection;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;

namespace BleepStore.Tests.S3.Operations.Pairs;

/// <summary>Concurrent requests to two servers of one store behave as if they were sent to one server.</summary>
[Part(Parts.Services)]
public sealed class TwoServersRaceTests(TwoServers servers) : IClassFixture<TwoServers>
{
    private const int Rounds = 40;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Of_two_conditional_puts_one_wins_and_its_bytes_stay()
    {
        await servers.Clients[0].PutBucketAsync("conditional", Token);
        for (var round = 0; round < Rounds; round++)
        {
            var key = Name("key", round);
            var answers = await RaceAsync(index =>
                StatusAsync(
                    servers
                        .Clients[index]
                        .PutObjectAsync(
                            new PutObjectRequest
                            {
                                BucketName = "conditional",
                                Key = key,
                                ContentBody = Name("body", index),
                                IfNoneMatch = "*",
                            },
                            Token
                        )
                )
            );
            answers.Count(status => status == HttpStatusCode.OK).ShouldBe(1);
            answers.ShouldAllBe(status =>
                status == HttpStatusCode.OK
                || status == HttpStatusCode.PreconditionFailed
                || status == HttpStatusCode.Conflict
            );
            foreach (var client in servers.Clients)
            {
                (await ReadAsync(client, "conditional", key)).ShouldBe(
                    Name("body", Array.IndexOf(answers, HttpStatusCode.OK))
                );
            }
        }
    }

    [Fact]
    public async Task A_deleted_bucket_has_no_object_that_was_acknowledged()
    {
        for (var round = 0; round < Rounds; round++)
        {
            var bucket = Name("deleted", round);
            await servers.Clients[round % 2].PutBucketAsync(bucket, Token);
            var answers = await RaceAsync(index =>
                index == round % 2
                    ? StatusAsync(
                        servers
                            .Clients[index]
                            .PutObjectAsync(
                                new PutObjectRequest
                                {
                                    BucketName = bucket,
                                    Key = "a",
                                    ContentBody = "a",
                                },
                                Token
                            )
                    )
                    : StatusAsync(servers.Clients[index].DeleteBucketAsync(bucket, Token))
            );
            var (put, delete) = (answers[round % 2], answers[1 - (round % 2)]);
            if (put == HttpStatusCode.OK)
            {
                delete.ShouldBe(HttpStatusCode.Conflict);
                (await ReadAsync(servers.Clients[0], bucket, "a")).ShouldBe("a");
            }
            else
            {
                (put, delete).ShouldBe((HttpStatusCode.NotFound, HttpStatusCode.NoContent));
            }
        }
    }

    [Fact]
    public async Task An_upload_is_completed_or_aborted_never_both()
    {
        await servers.Clients[0].PutBucketAsync("uploads", Token);
        for (var round = 0; round < Rounds; round++)
        {
            var key = Name("key", round);
            var upload = (await servers.Clients[0].InitiateMultipartUploadAsync("uploads", key, Token)).UploadId;
            var part = await servers
                .Clients[1]
                .UploadPartAsync(
                    new UploadPartRequest
                    {
                        BucketName = "uploads",
                        Key = key,
                        UploadId = upload,
                        PartNumber = 1,
                        InputStream = new MemoryStream("part"u8.ToArray()),
                    },
                    Token
                );
            var answers = await RaceAsync(index =>
                index == round % 2
                    ? StatusAsync(
                        servers
                            .Clients[index]
                            .CompleteMultipartUploadAsync(
                                new CompleteMultipartUploadRequest
                                {
                                    BucketName = "uploads",
                                    Key = key,
                                    UploadId = upload,
                                    PartETags = [new PartETag(1, part.ETag)],
                                },
                                Token
                            )
                    )
                    : StatusAsync(servers.Clients[index].AbortMultipartUploadAsync("uploads", key, upload, Token))
            );
            var keys = (
                await servers
                    .Clients[round % 2]
                    .ListObjectsV2Async(new ListObjectsV2Request { BucketName = "uploads", Prefix = key }, Token)
            ).S3Objects
                ?? [];
            if (answers[round % 2] == HttpStatusCode.OK)
            {
                keys.Count.ShouldBe(1);
                (await ReadAsync(servers.Clients[1], "uploads", key)).ShouldBe("part");
            }
            else
            {
                answers[1 - (round % 2)].ShouldBe(HttpStatusCode.NoContent);
                keys.ShouldBeEmpty();
            }
        }
    }

    [Fact]
    public async Task A_listing_on_one_server_includes_writes_that_the_other_acknowledged()
    {
        await servers.Clients[0].PutBucketAsync("listed", Token);
        var written = new List<string>();
        for (var round = 0; round < 3 * Rounds; round++)
        {
            var key = Name("key", (round * 7919) % 1000);
            await servers
                .Clients[round % 2]
                .PutObjectAsync(
                    new PutObjectRequest
                    {
                        BucketName = "listed",
                        Key = key,
                        ContentBody = "a",
                    },
                    Token
                );
            written.Add(key);

            // More writes are in flight while the pages are read.
            var later = servers
                .Clients[round % 2]
                .PutObjectAsync(
                    new PutObjectRequest
                    {
                        BucketName = "listed",
                        Key = Name("later", round),
                        ContentBody = "a",
                    },
                    Token
                );
            var seen = new List<string>();
            string? from = null;
            do
            {
                var page = await servers
                    .Clients[1 - (round % 2)]
                    .ListObjectsV2Async(
                        new ListObjectsV2Request
                        {
                            BucketName = "listed",
                            MaxKeys = 50,
                            ContinuationToken = from,
                            Prefix = "key",
                        },
                        Token
                    );
                seen.AddRange((page.S3Objects ?? []).Select(found => found.Key));
                from = page.NextContinuationToken;
            } while (from is not null);

            seen.ShouldBe(written.Distinct().Order(StringComparer.Ordinal));
            await later;
        }
    }

    [Fact]
    public async Task A_key_that_one_server_revoked_is_soon_refused_by_the_other()
    {
        using var admin = new AdminClient(
            ConfigurationLoader.Load(new Dictionary<string, SourcedValue>()),
            servers.First.AdminUrl!.ToString()
        );
        await admin.SendAsync(
            "POST",
            "/admin/credentials",
            """{"access_key":"leaver","secret_key":"secret-of-the-leaver"}""",
            Token
        );
        using var leaver = TwoServers.ClientOf(
            servers.Second,
            new BasicAWSCredentials("leaver", "secret-of-the-leaver")
        );
        await TestTimeout.UntilAsync(async () =>
            await StatusAsync(leaver.ListBucketsAsync(Token)) == HttpStatusCode.OK
        );

        await admin.SendAsync("DELETE", "/admin/credentials/leaver", body: null, Token);
        await TestTimeout.UntilAsync(async () =>
            await StatusAsync(leaver.ListBucketsAsync(Token)) == HttpStatusCode.Forbidden
        );
    }

    /// <summary>Sends a request to both servers concurrently.</summary>
    private static async Task<HttpStatusCode[]> RaceAsync(Func<int, Task<HttpStatusCode>> ask) =>
        await Task.WhenAll(Enumerable.Range(0, 2).Select(index => Task.Run(() => ask(index), Token)));

    private static async Task<HttpStatusCode> StatusAsync<T>(Task<T> asked)
        where T : AmazonWebServiceResponse
    {
        try
        {
            return (await asked).HttpStatusCode;
        }
        catch (AmazonServiceException e)
        {
            return e.StatusCode;
        }
    }

    private static async Task<string> ReadAsync(AmazonS3Client client, string bucket, string key)
    {
        using var got = await client.GetObjectAsync(bucket, key, Token);
        using var reader = new StreamReader(got.ResponseStream);
        return await reader.ReadToEndAsync(Token);
    }

    private static string Name(string kind, int number) =>
        string.Create(CultureInfo.InvariantCulture, $"{kind}-{number:d3}");
}
