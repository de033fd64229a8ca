using BleepStore.Events.Delivery;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Quotas;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.S3.Quotas;

/// <summary>Every S3 operation that stores data respects the bucket's quota.</summary>
public sealed class QuotaTests(MemoryApiHost fixture) : IClassFixture<MemoryApiHost>
{
    private const int Size = 100_000;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_full_bucket_rejects_growth_but_accepts_overwrites_and_deletes()
    {
        var bucket = await CreateAsync(fixture.Host, new BucketQuota(Size + 10, MaxObjects: null));
        (await bucket.PutAsync("a", TestBucket.Bytes(Size))).Status.ShouldBe(200);
        var upload = await bucket.CreateUploadAsync("parts");
        (await bucket.PutPartAsync("parts", upload, 1, TestBucket.Bytes(10))).Status.ShouldBe(200);

        ShouldBeOverQuota(await bucket.PutAsync("b", "x"));
        ShouldBeOverQuota(await bucket.CopyAsync("a", "b"));
        ShouldBeOverQuota(await bucket.PutPartAsync("parts", upload, 2, [1]));
        ShouldBeOverQuota(
            await bucket.SendAsync(
                "PUT",
                "parts",
                $"partNumber=1&uploadId={upload}",
                null,
                ("x-amz-copy-source", $"{bucket.Name}/a")
            )
        );
        (await bucket.PutAsync("a", TestBucket.Bytes(Size + 1), ("If-None-Match", "*"))).Status.ShouldBe(412);

        (await bucket.PutAsync("a", TestBucket.Bytes(Size, seed: 2))).Status.ShouldBe(200);
        (await bucket.CopyAsync("a", "a", ("x-amz-metadata-directive", "REPLACE"))).ErrorCode.ShouldBeNull();
        var part = await bucket.PutPartAsync("parts", upload, 1, TestBucket.Bytes(10, seed: 2));
        (
            await bucket.CompleteAsync("parts", upload, TestBucket.PartList((1, part.Header("ETag")!.Trim('"'))))
        ).ErrorCode.ShouldBeNull();
        (await bucket.DeleteAsync("a")).Status.ShouldBe(204);
        (await bucket.PutAsync("b", "x")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task An_object_quota_rejects_new_objects_and_uploads()
    {
        var bucket = await CreateAsync(fixture.Host, new BucketQuota(MaxBytes: null, MaxObjects: 1));
        await bucket.PutAsync("a", "x");

        ShouldBeOverQuota(await bucket.PutAsync("b", ""), "object quota");
        ShouldBeOverQuota(await bucket.SendAsync("POST", "b", "uploads", null), "object quota");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_declared_length_that_cannot_fit_is_rejected_before_the_body_is_sent()
    {
        var bucket = await CreateAsync(fixture.Host, new BucketQuota(Size, MaxObjects: null));
        foreach (var query in new[] { "", $"partNumber=1&uploadId={await bucket.CreateUploadAsync("a")}" })
        {
            var request = bucket
                .Request("PUT", "a", query)
                .Set("Content-Length", "1000000000")
                .With("Expect", "100-continue");

            var response = await bucket.SendAsync(request, payloadHash: TestSigner.UnsignedPayload);

            ShouldBeOverQuota(response);
            response.WasContinued.ShouldBeFalse();
        }
    }

    [Fact]
    public async Task A_form_upload_may_fill_the_quota_but_not_exceed_it()
    {
        var bucket = await CreateAsync(fixture.Host, new BucketQuota(5, MaxObjects: null));
        await bucket.SendAsync("PUT", null, "acl", null, ("x-amz-acl", "public-read-write"));

        ShouldBeOverQuota(await PostAsync("123456"));
        (await PostAsync("12345")).Status.ShouldBe(204);

        Task<RawResponse> PostAsync(string content) =>
            bucket.SendAsItIsAsync(new TestForm().With("key", "a").WithFile(content).WriteTo(bucket.Request("POST")));
    }

    [Fact]
    public async Task A_retry_of_the_conditional_write_that_filled_the_bucket_succeeds()
    {
        var bucket = await CreateAsync(fixture.Host, new BucketQuota(5, MaxObjects: 1));
        await bucket.SetVersioningAsync("Enabled");
        for (var attempt = 0; attempt < 2; attempt++)
        {
            (
                await bucket.PutAsync("a", "12345", ("If-None-Match", "*"), ("amz-sdk-invocation-id", "one"))
            ).Status.ShouldBe(200);
        }
    }

    [Theory]
    [InlineData("WriteThrough")]
    [InlineData("Async")]
    public async Task Concurrent_uploads_fill_the_quota_exactly_and_rejected_ones_leave_no_blob(string mode)
    {
        await using var host = await S3TestHost.StartAsync(configure: services =>
            services.AddSingleton(DeliverySettings.None with { Consistency = Enum.Parse<WriteMode>(mode) })
        );
        var bucket = await CreateAsync(host, new BucketQuota(3 * Size, MaxObjects: null));

        var responses = await Task.WhenAll(
            Enumerable.Range(0, 16).Select(number => bucket.PutAsync($"key-{number}", TestBucket.Bytes(Size)))
        );

        responses.Select(response => response.Status).Order().ShouldBe([200, 200, 200, .. Enumerable.Repeat(403, 13)]);
        (await bucket.CountBlobsAsync()).ShouldBe(3);
    }

    [Fact]
    public async Task A_write_first_completes_the_counters_of_a_bucket_that_has_a_quota()
    {
        var bucket = await CreateAsync(fixture.Host, new BucketQuota(10, MaxObjects: null));
        await bucket.PutPartAsync("a", await bucket.CreateUploadAsync("a"), 1, TestBucket.Bytes(10));
        var id = (await fixture.Host.Metadata.FindBucketAsync(bucket.Name, Token))!.BucketId;
        await fixture.Host.Metadata.ExecuteAsync(new ForgetUsage(id) { Time = DateTimeOffset.UnixEpoch }, Token);

        ShouldBeOverQuota(await bucket.PutAsync("b", "x"));
    }

    private static async Task<TestBucket> CreateAsync(S3TestHost host, BucketQuota quota)
    {
        var bucket = await TestBucket.CreateAsync(host);
        (await host.Services.GetRequiredService<BucketQuotas>().SetAsync(bucket.Name, quota, Token))!.Quota.ShouldBe(
            quota
        );
        return bucket;
    }

    private static void ShouldBeOverQuota(RawResponse response, string message = "storage quota")
    {
        (response.Status, response.ErrorCode).ShouldBe((403, "QuotaExceeded"), response.Text);
        response.Element("Message")!.ShouldContain(message);
    }
}
