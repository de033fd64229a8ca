using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.S3.Operations;

/// <summary>Headers that travel in the query of a presigned link, as SDKs put them there.</summary>
public sealed class LinkHeaderTests(MemoryApiHost fixture) : IClassFixture<MemoryApiHost>
{
    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    [Theory]
    [InlineData("x-amz-server-side-encryption", "AES256")]
    [InlineData("x-amz-meta-some", "text of two words")]
    [InlineData("Cache-Control", "no-store")]
    public async Task A_header_that_is_signed_may_stand_in_the_query_alone(string name, string value)
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        var link = bucket.Request("PUT", "key", $"{name}={Uri.EscapeDataString(value)}").With(name, value);
        TestBucket.Signer().Presign(link, Now, alsoSign: [name.ToLowerInvariant()]);
        link.Remove(name);
        (await bucket.SendAsItIsAsync(link)).Status.ShouldBe(200);
        (await bucket.HeadAsync("key")).Header(name).ShouldBe(value);

        // Sent beside the link it must be what was signed.
        (await bucket.SendAsItIsAsync(link.With(name, value))).Status.ShouldBe(200);
        link.Remove(name);
        (await bucket.SendAsItIsAsync(link.With(name, "other"))).ErrorCode.ShouldBe("SignatureDoesNotMatch");
    }

    [Fact]
    public async Task A_checksum_counts_where_it_is_signed_as_a_header()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        foreach (var (isSigned, status) in (List<(bool, int)>)[(true, 400), (false, 200)])
        {
            var link = bucket.Request("PUT", "key", "x-amz-checksum-crc32=AAAAAA%3D%3D").With("x-amz-checksum-crc32", "AAAAAA==");
            TestBucket.Signer().Presign(link, Now, alsoSign: isSigned ? ["x-amz-checksum-crc32"] : []);
            link.Remove("x-amz-checksum-crc32").WithBody("Hello");
            (await bucket.SendAsItIsAsync(link)).Status.ShouldBe(status);
        }
    }

    [Fact]
    public async Task What_is_sent_unsigned_does_not_change_what_the_link_says()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        (await bucket.PutAsync("key", "first")).Status.ShouldBe(200);
        var link = bucket.Request("PUT", "key", $"If-Match={new string('0', 32)}&Content-Type=image%2Fpng");
        TestBucket.Signer().Presign(link, Now);
        (await bucket.SendAsItIsAsync(link.With("If-Match", TestBucket.Md5("first"u8.ToArray())))).ErrorCode.ShouldBe("PreconditionFailed");

        link = bucket.Request("PUT", "key", "Content-Type=image%2Fpng&x-amz-acl=private");
        TestBucket.Signer().Presign(link, Now);
        (await bucket.SendAsItIsAsync(link.With("Content-Type", "text/html"))).Status.ShouldBe(200);
        (await bucket.HeadAsync("key")).Header("Content-Type").ShouldBe("image/png");
        (await bucket.SendAsItIsAsync(link.With("x-amz-acl", "public-read"))).ErrorCode.ShouldBe("AccessDenied");
    }

    [Theory]
    [InlineData(TestSigner.Streaming)]
    [InlineData(TestSigner.StreamingTrailer)]
    [InlineData(TestSigner.StreamingUnsignedTrailer)]
    public async Task Chunks_that_the_link_does_not_announce_are_forbidden(string payload)
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        var link = bucket.Request("PUT", "key");
        TestBucket.Signer().Presign(link, Now);
        var answer = await bucket.SendAsItIsAsync(link.With("x-amz-content-sha256", payload).With("x-amz-decoded-content-length", "0"));
        answer.Status.ShouldBe(403);
        answer.Element("HeadersNotSigned").ShouldBe("x-amz-decoded-content-length");
    }

    [Fact]
    public async Task Parameters_of_a_request_that_is_not_presigned_are_no_headers()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        (await bucket.SendAsync("PUT", "key", "If-Match=other&Content-Type=image%2Fpng&x-amz-meta-a=1", "Hello"u8.ToArray())).Status.ShouldBe(200);
        var answer = await bucket.HeadAsync("key");
        answer.Header("Content-Type").ShouldBe("binary/octet-stream");
        answer.Header("x-amz-meta-a").ShouldBeNull();
    }
}
