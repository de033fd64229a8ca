using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Maintenance.Background;

/// <summary>Unreferenced object data is deleted, but never while it is being read.</summary>
public abstract class GarbageCollectorTests(ApiHost fixture)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_slow_reader_gets_every_byte_of_an_object_that_was_overwritten_and_collected()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        var bytes = TestBucket.Bytes(16 << 20);
        await bucket.PutAsync("key", bytes);
        await ReadSlowlyAsync(bucket, bytes, () => bucket.PutAsync("key", "new"));
        (await bucket.GetAsync("key")).Text.ShouldBe("new");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_slow_reader_gets_every_part_of_an_object_that_was_deleted_and_collected()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        byte[][] parts = [.. Enumerable.Range(0, 4).Select(i => TestBucket.Bytes(5 << 20, seed: i))];
        await bucket.PutInPartsAsync("key", parts);
        await ReadSlowlyAsync(bucket, [.. parts.SelectMany(part => part)], () => bucket.DeleteAsync("key"));
        (await bucket.HeadAsync("key")).Status.ShouldBe(404);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_slow_reader_holds_only_the_blobs_that_it_reads()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        await bucket.PutAsync("read", TestBucket.Bytes(16 << 20));
        byte[][] parts = [TestBucket.Bytes(16 << 20), TestBucket.Bytes(1000)];
        await bucket.PutInPartsAsync("multipart", parts);
        await bucket.CollectAsync();
        var blobs = await bucket.CountBlobsAsync();
        using var reader = await BeginReadingAsync(bucket, "read");
        using var other = await BeginReadingAsync(bucket, "multipart");
        (await reader.ReadAsync(new byte[1000], Token)).ShouldBePositive();
        (await other.ReadAsync(new byte[1000], Token)).ShouldBePositive();

        await bucket.PutAsync("other", TestBucket.Bytes(1 << 20));
        await bucket.PutAsync("small", "Hello");
        await bucket.PutInPartsAsync("more", parts);
        (await bucket.DeleteAsync("other")).Status.ShouldBe(204);
        (await bucket.DeleteAsync("small")).Status.ShouldBe(204);
        (await bucket.DeleteAsync("more")).Status.ShouldBe(204);

        await bucket.CollectAsync();
        (await bucket.CountBlobsAsync()).ShouldBe(blobs);
    }

    [Theory]
    [InlineData("PUT", "")]
    [InlineData("PUT", "tagging")]
    [InlineData("POST", "delete")]
    public async Task A_slow_request_body_holds_no_blobs(string method, string query)
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        await bucket.PutAsync("key", TestBucket.Bytes(1 << 20));
        await bucket.CollectAsync();
        var blobs = await bucket.CountBlobsAsync();
        var request = bucket.Request(method, query == "delete" ? null : "key", query).With("Expect", "100-continue");
        request.Body = new byte[1000];
        request.With("Content-MD5", Convert.ToBase64String(System.Security.Cryptography.MD5.HashData(request.Body)));
        TestBucket.Signer().SignHeader(request, TimeProvider.System.GetUtcNow());
        using var connection = await RawConnection.OpenAsync(bucket.Host.Endpoint, Token);
        var bytes = request.ToBytes();
        await connection.WriteAsync(bytes.AsMemory(..^1000), Token);
        await connection.ReadUntilAsync("100 Continue\r\n\r\n"u8.ToArray(), Token);

        (await bucket.DeleteAsync("key")).Status.ShouldBe(204);

        await bucket.CollectAsync();
        (await bucket.CountBlobsAsync()).ShouldBe(blobs - 1);
        await connection.WriteAsync(bytes.AsMemory(^1000..), Token);
        RawResponse.Parse(await connection.ReadToEndAsync(Token), method).Status.ShouldBe(query == "" ? 200 : 400);
    }

    [Fact]
    public async Task Garbage_that_exceeds_one_batch_is_fully_collected()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        await bucket.CollectAsync();
        var blobs = await bucket.CountBlobsAsync();
        foreach (var batch in Enumerable.Range(0, 300).Chunk(30))
        {
            await Task.WhenAll(batch.Select(i => bucket.PutAsync($"key{i}", "Hello")));
            await Task.WhenAll(batch.Select(i => bucket.DeleteAsync($"key{i}")));
        }

        await bucket.CollectAsync();
        (await bucket.CountBlobsAsync()).ShouldBe(blobs);
        (await fixture.Host.Metadata.ReadGarbageAsync(after: null, long.MaxValue, 10, Token)).ShouldBeEmpty();
        (await bucket.SendAsync("DELETE", null, "", null)).Status.ShouldBe(204);
    }

    private static async Task ReadSlowlyAsync(TestBucket bucket, byte[] expected, Func<Task<RawResponse>> change)
    {
        await bucket.CollectAsync();
        var blobs = await bucket.CountBlobsAsync();
        using var connection = await BeginReadingAsync(bucket, "key");
        var start = new byte[1000];
        var count = await connection.ReadAsync(start, Token);

        (await change()).Status.ShouldBeOneOf(200, 204);
        await bucket.CollectAsync();
        (await bucket.CountBlobsAsync()).ShouldBeGreaterThanOrEqualTo(blobs);
        var got = RawResponse.Parse([.. start[..count], .. await connection.ReadToEndAsync(Token)], "GET");
        got.IsWhole.ShouldBeTrue();
        got.Body.AsSpan().SequenceEqual(expected).ShouldBeTrue();

        // The reader has finished, so the data is deleted.
        await bucket.CollectAsync();
        (await bucket.CountBlobsAsync()).ShouldBeLessThanOrEqualTo(blobs);
    }

    /// <summary>Requests an object, which the caller can read at any speed.</summary>
    private static async Task<RawConnection> BeginReadingAsync(TestBucket bucket, string key)
    {
        var request = bucket.Request("GET", key);
        TestBucket.Signer().SignHeader(request, TimeProvider.System.GetUtcNow());
        var connection = await RawConnection.OpenAsync(bucket.Host.Endpoint, Token);
        await connection.WriteAsync(request.ToBytes(), Token);
        return connection;
    }
}

/// <inheritdoc/>
public sealed class MemoryGarbageCollectorTests(MemoryApiHost fixture)
    : GarbageCollectorTests(fixture),
        IClassFixture<MemoryApiHost>;

/// <inheritdoc/>
public sealed class DurableGarbageCollectorTests(DurableApiHost fixture)
    : GarbageCollectorTests(fixture),
        IClassFixture<DurableApiHost>;
