using System.Security.Cryptography;
using System.Text;

namespace BleepStore.S3.Authentication.Identities;

/// <summary>Takes the place of a secret key that a restore could not recover. It is random, so enabling the access key admits nobody.</summary>
internal static class LostSecret
{
    private static ReadOnlySpan<byte> Prefix => "lost-in-restore-"u8;

    public static byte[] Generate() => [.. Prefix, .. Encoding.ASCII.GetBytes(RandomNumberGenerator.GetHexString(64))];

    public static bool Matches(ReadOnlySpan<byte> secret) => secret.StartsWith(Prefix);
}
