using System.Text;
using BleepStore.Tests.S3.Operations;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.S3.Encryption;

/// <summary>CopyObject, multipart uploads, forms and bucket defaults between all kinds of encryption.</summary>
public abstract class EncryptedCopyTests(ApiHost fixture)
{
    private const string Sse = "x-amz-server-side-encryption";
    private const int MinPart = 5 << 20;

    public static TheoryData<string, string> Pairs
    {
        get
        {
            var pairs = new TheoryData<string, string>();
            foreach (var source in new[] { "plain", "s3", "kms", "customer" })
            {
                foreach (var target in new[] { "plain", "s3", "kms", "customer" })
                {
                    pairs.Add(source, target);
                }
            }

            return pairs;
        }
    }

    [Theory]
    [MemberData(nameof(Pairs))]
    public async Task Objects_are_copied_between_all_kinds_of_encryption(string from, string to)
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        foreach (var length in new[] { 10, 70_000, 300_000 })
        {
            var bytes = TestBucket.Bytes(length);
            (await bucket.PutAsync("source", bytes, Headers(from))).Status.ShouldBe(200);
            var copied = await bucket.CopyAsync("source", "copy", [.. SourceHeaders(from), .. Headers(to, seed: 2)]);
            copied.Status.ShouldBe(200, copied.Text);
            var got = await bucket.GetAsync("copy", to == "customer" ? TestEncryption.Customer(2) : []);
            got.Body.ShouldBe(bytes);
            copied.Element("ETag").ShouldBe(got.Header("ETag"));
            (got.Header("ETag") == $"\"{TestBucket.Md5(bytes)}\"").ShouldBe(to is "plain" or "s3");
            foreach (var response in new[] { copied, got })
            {
                // A copy of an encrypted object stays encrypted even if the request specifies no encryption.
                response
                    .Header(Sse)
                    .ShouldBe(
                        to switch
                        {
                            "customer" => null,
                            "kms" => "aws:kms",
                            "s3" => "AES256",
                            _ => from == "plain" ? null : "AES256",
                        }
                    );
                response.Header(Sse + "-customer-algorithm").ShouldBe(to == "customer" ? "AES256" : null);
            }
        }
    }

    [Fact]
    public async Task The_source_key_is_required_verified_and_rejected_for_other_sources()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        await bucket.PutAsync("source", "Hello", TestEncryption.Customer(1));
        await bucket.PutAsync("plain", "Hello");
        await bucket.PutAsync("s3", "Hello", (Sse, "AES256"));
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.CopyAsync("source", "copy"),
            400,
            "InvalidRequest",
            "The correct parameters must be provided"
        );
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.CopyAsync("source", "copy", TestEncryption.Source(2)),
            403,
            "AccessDenied",
            "correct secret key"
        );
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.CopyAsync("source", "copy", TestEncryption.Customer(1)),
            400,
            "InvalidRequest",
            "The correct parameters must be provided"
        );
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.CopyAsync("plain", "copy", TestEncryption.Source(1)),
            400,
            "InvalidRequest",
            "not applicable"
        );
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.CopyAsync("s3", "copy", TestEncryption.Source(1)),
            400,
            "InvalidRequest",
            "not applicable"
        );
        (await bucket.HeadAsync("copy")).Status.ShouldBe(404);
        (
            await bucket.CopyAsync("source", "copy", [.. TestEncryption.Source(1), .. TestEncryption.Customer(2)])
        ).Status.ShouldBe(200);
        (await bucket.GetAsync("copy", TestEncryption.Customer(2))).Text.ShouldBe("Hello");
        (await bucket.GetAsync("source", TestEncryption.Customer(1))).Text.ShouldBe("Hello");
    }

    [Fact]
    public async Task A_copy_onto_itself_can_change_only_the_encryption()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        await bucket.PutAsync("key", "Hello", ("x-amz-meta-a", "1"));
        (await bucket.CopyAsync("key", "key")).ErrorCode.ShouldBe("InvalidRequest");
        (await bucket.CopyAsync("key", "key", (Sse, "AES256"))).Header(Sse).ShouldBe("AES256");
        (await bucket.CopyAsync("key", "key", TestEncryption.Customer(1))).Status.ShouldBe(200);
        (
            await bucket.CopyAsync("key", "key", [.. TestEncryption.Source(1), .. TestEncryption.Customer(2)])
        ).Status.ShouldBe(200);
        var got = await bucket.GetAsync("key", TestEncryption.Customer(2));
        got.Text.ShouldBe("Hello");
        got.Header("x-amz-meta-a").ShouldBe("1");
        (await bucket.GetAsync("key", TestEncryption.Customer(1))).Status.ShouldBe(403);
        await bucket.PutAsync("kms", "Hello", Headers("kms"));
        var bare = await bucket.CopyAsync("kms", "kms");
        bare.Status.ShouldBe(
            200,
            "a copy onto itself without headers must succeed, because it changes to the bucket's default encryption"
        );
        bare.Header(Sse).ShouldNotBe("aws:kms");
    }

    [Theory]
    [InlineData("s3")]
    [InlineData("kms")]
    [InlineData("customer")]
    public async Task A_multipart_upload_uses_the_encryption_it_was_created_with(string kind)
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        (string, string)[] key = kind == "customer" ? TestEncryption.Customer(1) : [];
        var source = TestBucket.Bytes(200_000, 9);
        await bucket.PutAsync("source", source, TestEncryption.Customer(5));
        var created = await bucket.SendAsync("POST", "key", "uploads", null, Headers(kind));
        var upload = created.Element("UploadId")!;
        var first = TestBucket.Bytes(MinPart, 1);
        var part = await bucket.PutPartAsync("key", upload, 1, first, key);
        var copied = await bucket.SendAsync(
            "PUT",
            "key",
            $"partNumber=2&uploadId={upload}",
            null,
            [
                ("x-amz-copy-source", $"/{bucket.Name}/source"),
                ("x-amz-copy-source-range", "bytes=100-150099"),
                .. TestEncryption.Source(5),
                .. key,
            ]
        );
        copied.Status.ShouldBe(200, copied.Text);
        var small = await bucket.PutPartAsync("key", upload, 3, "end"u8.ToArray(), key);
        (await bucket.SendAsync("GET", "key", $"uploadId={upload}", null))
            .Elements("PartNumber")
            .ShouldBe(["1", "2", "3"], "listing parts must not require the key");
        var completed = await bucket.CompleteAsync(
            "key",
            upload,
            TestBucket.PartList((1, part.Header("ETag")!.Trim('"')), (2, copied.Element("ETag")!.Trim('"')))
        );
        completed.Status.ShouldBe(200, completed.Text);

        byte[] whole = [.. first, .. source.AsSpan(100, 150_000)];
        var got = await bucket.GetAsync("key", key);
        got.Body.ShouldBe(whole);
        got.Header("ETag").ShouldBe(completed.Element("ETag"));
        got.Header("ETag")!.ShouldEndWith("-2\"");
        (part.Header("ETag") == $"\"{TestBucket.Md5(first)}\"").ShouldBe(kind == "s3");
        foreach (var response in new[] { created, part, copied, small, got })
        {
            response
                .Header(Sse)
                .ShouldBe(
                    kind switch
                    {
                        "s3" => "AES256",
                        "kms" => "aws:kms",
                        _ => null,
                    }
                );
            response.Header(Sse + "-customer-key-MD5").ShouldBe(kind == "customer" ? TestEncryption.Md5Of(1) : null);
        }

        completed
            .Header(Sse)
            .ShouldBe(
                kind switch
                {
                    "s3" => "AES256",
                    "kms" => "aws:kms",
                    _ => null,
                }
            );
        var range = await bucket.GetAsync("key", [("Range", $"bytes={MinPart - 10}-{MinPart + 70_000}"), .. key]);
        range.Body.ShouldBe(whole.AsSpan(MinPart - 10, 70_011).ToArray());
        (await bucket.SendAsync("GET", "key", "partNumber=2", null, key)).Body.ShouldBe(
            whole.AsSpan(MinPart).ToArray()
        );
        if (kind == "customer")
        {
            (await bucket.GetAsync("key")).Status.ShouldBe(400);
            (await bucket.GetAsync("key", TestEncryption.Customer(2))).Status.ShouldBe(403);
        }
    }

    [Fact]
    public async Task Every_part_must_supply_the_key_of_its_upload()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        await bucket.PutAsync("source", "Hello");
        var secret = await bucket.CreateUploadAsync("secret", TestEncryption.Customer(1));
        var plain = await bucket.CreateUploadAsync("plain");
        var managed = await bucket.CreateUploadAsync("managed", (Sse, "AES256"));
        const string missing = "Subsequent part requests must include the appropriate encryption parameters";
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.PutPartAsync("secret", secret, 1, "x"u8.ToArray()),
            400,
            "InvalidRequest",
            missing
        );
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.PutPartAsync("secret", secret, 1, "x"u8.ToArray(), TestEncryption.Customer(2)),
            400,
            "InvalidRequest",
            "did not match the ones used originally"
        );
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.PutPartAsync("plain", plain, 1, "x"u8.ToArray(), TestEncryption.Customer(1)),
            400,
            "InvalidRequest",
            missing
        );
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.PutPartAsync("managed", managed, 1, "x"u8.ToArray(), TestEncryption.Customer(1)),
            400,
            "InvalidRequest",
            missing
        );
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.PutPartAsync("managed", managed, 1, "x"u8.ToArray(), (Sse, "AES256")),
            400,
            "InvalidArgument",
            "not supported for this operation"
        );
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.SendAsync(
                "PUT",
                "secret",
                $"partNumber=1&uploadId={secret}",
                null,
                ("x-amz-copy-source", $"/{bucket.Name}/source")
            ),
            400,
            "InvalidRequest",
            missing
        );
        (await bucket.SendAsync("GET", "secret", $"uploadId={secret}", null)).Elements("PartNumber").ShouldBeEmpty();

        var part = await bucket.PutPartAsync("secret", secret, 1, "x"u8.ToArray(), TestEncryption.Customer(1));
        var list = TestBucket.PartList((1, part.Header("ETag")!.Trim('"')));
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.CompleteAsync("secret", secret, list, TestEncryption.Customer(2)),
            400,
            "InvalidRequest",
            "did not match"
        );
        (await bucket.CompleteAsync("secret", secret, list, TestEncryption.Customer(1))).Status.ShouldBe(200);
        (await bucket.GetAsync("secret", TestEncryption.Customer(1))).Text.ShouldBe("x");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Completing_an_SSE_C_upload_with_a_checksum_algorithm_requires_the_key(bool isNamed)
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        (string, string)[] algorithm = isNamed ? [("x-amz-checksum-algorithm", "CRC64NVME")] : [];
        var upload = await bucket.CreateUploadAsync("key", [.. algorithm, .. TestEncryption.Customer(1)]);
        var part = await bucket.PutPartAsync("key", upload, 1, "x"u8.ToArray(), TestEncryption.Customer(1));
        var list = TestBucket.PartList((1, part.Header("ETag")!.Trim('"')));
        var answer = await bucket.CompleteAsync("key", upload, list);
        if (isNamed)
        {
            EncryptedObjectTests.ShouldBeRefused(
                answer,
                400,
                "InvalidRequest",
                "The object was stored using a form of Server Side Encryption"
            );
            answer = await bucket.CompleteAsync("key", upload, list, TestEncryption.Customer(1));
        }

        answer.ErrorCode.ShouldBeNull(answer.Text);
        (await bucket.GetAsync("key", TestEncryption.Customer(1))).Text.ShouldBe("x");
    }

    [Theory]
    [InlineData("<SSEAlgorithm>AES256</SSEAlgorithm>", "AES256", null)]
    [InlineData("<SSEAlgorithm>aws:kms</SSEAlgorithm>", "aws:kms", TestEncryption.FirstKmsKey)]
    [InlineData(
        "<SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>" + TestEncryption.SecondKmsKey + "</KMSMasterKeyID>",
        "aws:kms",
        TestEncryption.SecondKmsKey
    )]
    public async Task A_request_without_encryption_headers_uses_the_bucket_default(
        string rule,
        string kind,
        string? keyId
    )
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        await bucket.PutAsync("before", "Hello");
        await SetDefaultAsync(bucket, rule);
        var put = await bucket.PutAsync("key", "Hello");
        var copied = await bucket.CopyAsync("before", "copy");
        var created = await bucket.SendAsync("POST", "parts", "uploads", null);
        foreach (
            var response in new[] { put, copied, created, await bucket.GetAsync("key"), await bucket.HeadAsync("copy") }
        )
        {
            response.Header(Sse).ShouldBe(kind);
            response.Header(Sse + "-aws-kms-key-id").ShouldBe(keyId);
        }

        (await bucket.GetAsync("before")).Header(Sse).ShouldBeNull("an existing object must stay unencrypted");
        (await bucket.PutAsync("own", "Hello", TestEncryption.Customer(1)))
            .Header(Sse)
            .ShouldBeNull("the request's encryption headers must override the bucket's default");
        (await bucket.PutAsync("own", "Hello", (Sse, "AES256"))).Header(Sse).ShouldBe("AES256");
    }

    [Fact]
    public async Task An_unknown_default_key_is_rejected_and_uploads_continue()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        var document = DefaultOf("<SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>gone</KMSMasterKeyID>");
        EncryptedObjectTests.ShouldBeRefused(
            await bucket.SendAsync("PUT", null, "encryption", document),
            400,
            "KMS.NotFoundException",
            "Invalid keyId 'gone'"
        );
        (await bucket.PutAsync("key", "Hello")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task Form_fields_select_the_encryption_of_the_file()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        var customer = new TestForm().With("key", "customer");
        foreach (var (name, value) in TestEncryption.Customer(1))
        {
            customer.With(name, value);
        }

        var answer = await PostObjectTests.PostAsync(
            bucket,
            PostObjectTests.Signed(
                bucket,
                customer.WithFile("Hello"),
                """["starts-with", "$key", ""], ["starts-with", "$x-amz-server-side-encryption-customer-algorithm", ""]""",
                """["starts-with", "$x-amz-server-side-encryption-customer-key", ""], ["starts-with", "$x-amz-server-side-encryption-customer-key-md5", ""]"""
            )
        );
        answer.Status.ShouldBe(204, answer.Text);
        answer.Header(Sse + "-customer-key-MD5").ShouldBe(TestEncryption.Md5Of(1));
        (await bucket.GetAsync("customer", TestEncryption.Customer(1))).Text.ShouldBe("Hello");
        (await bucket.GetAsync("customer")).Status.ShouldBe(400);

        var large = new string('x', 300_000);
        var managed = await PostObjectTests.PostAsync(
            bucket,
            PostObjectTests.Signed(
                bucket,
                new TestForm().With("key", "kms").With(Sse, "aws:kms").WithFile(large),
                """["starts-with", "$key", ""], {"x-amz-server-side-encryption": "aws:kms"}"""
            )
        );
        managed.Status.ShouldBe(204, managed.Text);
        managed.Header(Sse).ShouldBe("aws:kms");
        (await bucket.GetAsync("kms")).Text.ShouldBe(large);
    }

    [Fact]
    public async Task Object_attributes_are_returned_to_a_caller_with_the_key()
    {
        var bucket = await TestBucket.CreateAsync(fixture.Host);
        await bucket.PutAsync("key", "Hello", TestEncryption.Customer(1));
        (string, string) wanted = ("x-amz-object-attributes", "ObjectSize");
        (await bucket.SendAsync("GET", "key", "attributes", null, [wanted, .. TestEncryption.Customer(1)]))
            .Element("ObjectSize")
            .ShouldBe("5");
        (await bucket.SendAsync("GET", "key", "attributes", null, wanted)).Status.ShouldBe(400);
        (
            await bucket.SendAsync("GET", "key", "attributes", null, [wanted, .. TestEncryption.Customer(2)])
        ).Status.ShouldBe(403);
    }

    private static (string Name, string Value)[] Headers(string kind, byte seed = 1) =>
        kind switch
        {
            "s3" => [(Sse, "AES256")],
            "kms" => [(Sse, "aws:kms")],
            "customer" => TestEncryption.Customer(seed),
            _ => [],
        };

    private static (string Name, string Value)[] SourceHeaders(string kind) =>
        kind == "customer" ? TestEncryption.Source(1) : [];

    private static async Task SetDefaultAsync(TestBucket bucket, string rule) =>
        (await bucket.SendAsync("PUT", null, "encryption", DefaultOf(rule))).Status.ShouldBe(200);

    private static byte[] DefaultOf(string rule) =>
        Encoding.UTF8.GetBytes(
            $"<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>{rule}</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>"
        );
}
