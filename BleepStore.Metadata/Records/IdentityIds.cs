using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace BleepStore.Metadata.Records;

/// <summary>Generates AWS-style unique ids: a four-letter type prefix followed by 17 Base32 characters.</summary>
internal static class IdentityIds
{
    private const string Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    private const int Letters = 17;

    public static string PrefixOf(IdentityKind kind) =>
        kind switch
        {
            IdentityKind.Group => "AGPA",
            IdentityKind.Role => "AROA",
            IdentityKind.Policy => "ANPA",
            _ => "AIDA",
        };

    /// <summary>Creates a random id.</summary>
    public static string Create(IdentityKind kind) =>
        PrefixOf(kind) + RandomNumberGenerator.GetString(Alphabet, Letters);

    /// <summary>Derives a deterministic id, so that a command creates the same identity on every replica.</summary>
    internal static string Derive(IdentityKind kind, string accountId, string name, DateTimeOffset time)
    {
        var seed = string.Create(
            CultureInfo.InvariantCulture,
            $"{accountId.Length}:{accountId}/{name}/{time.UtcTicks}"
        );
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(seed));
        return string.Create(4 + Letters, (kind, hash), static (id, source) =>
        {
            PrefixOf(source.kind).CopyTo(id);
            for (var i = 0; i < Letters; i++)
            {
                id[4 + i] = Alphabet[source.hash[i] & 31];
            }
        });
    }
}
