using System.Security.Cryptography;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Tests.S3.Authentication;

public sealed class SignatureHashesTests
{
    [Fact]
    public void Reused_contexts_give_the_same_hashes_as_new_ones_when_keys_alternate()
    {
        var hash = new byte[SHA256.HashSizeInBytes];
        foreach (var (index, seed) in new byte[] { 1, 1, 2, 1, 3, 3 }.Index())
        {
            var (key, data) = (SHA256.HashData([seed]), new byte[40 * index]);

            SignatureHashes.HmacSha256(key, data, hash);
            hash.ShouldBe(HMACSHA256.HashData(key, data));
            SignatureHashes.Sha256(data, hash);
            hash.ShouldBe(SHA256.HashData(data));
        }
    }
}
