using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Maintenance.Presence;

/// <summary>
/// Keyed hashes of a server's settings. The key is derived from the root key, so a reader of the database cannot test guesses of a secret.
/// </summary>
/// <param name="Stamp">Identifies the key in its upper half, and all values in its lower half. Never zero.</param>
/// <param name="Text">A <c>name=hash</c> word for each setting, after a word that identifies the release.</param>
internal sealed record SettingHashes(string RootKeyId, long Stamp, string Text)
{
    /// <summary>Hashes the values by name.</summary>
    /// <param name="release">Null for this release.</param>
    public static SettingHashes Compute(
        IReadOnlyDictionary<string, string> settings,
        RootKey rootKey,
        string? release = null
    )
    {
        var id = rootKey.Id;
        var key = rootKey.Derive("bleepstore/settings");
        var text = string.Join(
            ' ',
            settings
                .OrderBy(setting => setting.Key, StringComparer.Ordinal)
                .Select(setting => $"{setting.Key}={Hash($"{setting.Key}={setting.Value}"):x8}")
                .Prepend($"#{Hash(release ?? BuildInformation.Version):x8}")
        );
        return new SettingHashes(id, ((long)((Hash("") >> 16) + 1) << 32) | Hash(text), text);

        uint Hash(string value) =>
            BinaryPrimitives.ReadUInt32BigEndian(HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(value)));
    }

    /// <summary>Returns true if a peer has other values. A peer that reports none, or that has another root key during a rotation, does not differ.</summary>
    public bool DiffersFrom(long stamp) => stamp != Stamp && stamp >> 32 == Stamp >> 32;

    /// <summary>Names the settings that differ from a peer's <see cref="Text"/>. A setting that only one release knows is left out.</summary>
    public string[] ListDifferences(string other)
    {
        var ours = Text.Split(' ');
        var theirs = other.Split(' ');
        var names = theirs.Select(NameOf).ToHashSet(StringComparer.Ordinal);
        var different = ours.Except(theirs, StringComparer.Ordinal).Select(NameOf).Where(names.Contains).ToList();
        if (ours[0] == theirs[0])
        {
            // Within a release, a name that one server lacks is configuration that it lacks. Another difference in its section explains it.
            string[] sections = [.. different.Select(SectionOf)];
            names.SymmetricExceptWith(ours.Select(NameOf));
            different.AddRange(
                names
                    .Where(name => !sections.Contains(SectionOf(name), StringComparer.Ordinal))
                    .Order(StringComparer.Ordinal)
            );
        }

        return [.. different];

        static string NameOf(string word) => word.Split('=')[0];

        static string SectionOf(string name) => name.Split('.')[0];
    }
}
