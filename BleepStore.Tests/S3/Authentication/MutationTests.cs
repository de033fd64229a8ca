using System.Globalization;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Support.Http;

namespace BleepStore.Tests.S3.Authentication;

/// <summary>A signed request with one changed character is rejected with an S3 error, becomes anonymous, or keeps its signed meaning.</summary>
[Part(Parts.Slow)]
public sealed class MutationTests
{
    private const string Alphabet = "abcXYZ0189%&=+/;:,. \"-_~é?#";
    private readonly VerifierFixture _fixture = new(SignatureV2Mode.All);

    public static TheoryData<string> Kinds => ["header", "presigned", "header of version 2", "presigned of version 2"];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_mutated_request_has_no_permissions_or_keeps_its_meaning(string kind)
    {
        const int seed = 20130524;
        var random = new Random(seed);
        TestContext.Current.TestOutputHelper?.WriteLine(string.Create(CultureInfo.InvariantCulture, $"seed {seed}"));
        var refused = 0;
        for (var round = 0; round < 5000; round++)
        {
            var original = Sign(kind);
            var expected = Meaning(await _fixture.VerifyAsync(original));
            var request = Sign(kind);
            Mutate(request, random);
            try
            {
                var verified = await _fixture.VerifyAsync(request);
                if (!verified.IsSigned)
                {
                    // Without its question mark, a presigned URL is an unsigned request for a long key.
                    refused++;
                    continue;
                }

                Meaning(verified)
                    .ShouldBe(expected, $"round {round}: {request.Target} {request.Header("Authorization")}");
            }
            catch (S3Exception)
            {
                refused++;
            }
        }

        refused.ShouldBeGreaterThan(4500);
    }

    private TestRequest Sign(string kind)
    {
        var request = new TestRequest("PUT", "/bucket/some%20key?versionId=v1&partNumber=2")
            .With("x-amz-meta-a", "value")
            .With("Content-Type", "text/plain");
        var old = new TestSignerV2(VerifierFixture.AccessKey, VerifierFixture.Secret);
        switch (kind)
        {
            case "header":
                _fixture.Signer.SignHeader(request, VerifierFixture.Now, TestSigner.UnsignedPayload, "content-type");
                break;
            case "presigned":
                _fixture.Signer.Presign(request, VerifierFixture.Now, alsoSign: ["content-type", "x-amz-meta-a"]);
                break;
            case "header of version 2":
                old.SignHeader(request, VerifierFixture.Now);
                break;
            default:
                old.Presign(request, "1369354000");
                break;
        }

        return request;
    }

    private static void Mutate(TestRequest request, Random random)
    {
        var place = random.Next(request.Headers.Count + 2);
        if (place >= request.Headers.Count)
        {
            request.Target = "/" + Mutate(request.Target[1..], random);
            return;
        }

        var (name, value) = request.Headers[place];
        request.Headers[place] = new(name, Mutate(value, random));
    }

    private static string Mutate(string text, Random random)
    {
        var at = random.Next(text.Length);
        var character = Alphabet[random.Next(Alphabet.Length)].ToString();
        return random.Next(3) switch
        {
            0 => text.Insert(at, character),
            1 => text.Remove(at, 1),
            _ => text.Remove(at, 1).Insert(at, character),
        };
    }

    // The signature does not cover spaces inside a value or the case of hex digits.
    private static string Meaning(VerifiedRequest request) =>
        string.Join(
            '\n',
            request.Caller,
            request.Incoming.Method,
            request.Bucket,
            request.Key,
            request.Query["versionId"],
            request.Query["partNumber"],
            request.Header("x-amz-meta-a")?.Trim(),
            request.Header("Content-Type")?.Trim(),
            request.Payload
        );
}
