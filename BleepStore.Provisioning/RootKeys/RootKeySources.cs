using BleepStore.Cluster;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Transfer.Backups;

namespace BleepStore.Provisioning.RootKeys;

/// <summary>Tells a root key that the operator has placed from one that was generated (ADR 118), and reads the operator's saved copy.</summary>
internal static class RootKeySources
{
    public static RootKeyOrigin OriginOf(BleepStoreOptions options, IReadOnlyDictionary<string, string> environment)
    {
        var source = RootKeyFile.DescribeSource(options, environment);
        var isPlaced = source switch
        {
            SnapshotRootKey.ClusterSecret => true,
            EncryptionOptions.RootKeyVariable => environment.GetValueOrDefault(EncryptionOptions.GeneratedKeyVariable)
                != "true",
            _ => !IsDefaultFile(options, environment),
        };
        return new RootKeyOrigin(source, isPlaced);
    }

    /// <summary>Returns true if the key is the <c>root.key</c> that the server creates. A link in its place is the operator's work.</summary>
    public static bool IsDefaultFile(BleepStoreOptions options, IReadOnlyDictionary<string, string> environment) =>
        string.IsNullOrEmpty(RootKeyFile.FromEnvironment(options, environment))
        && options.Encryption.RootKeyFile is null
        && new FileInfo(options.RootKeyPath).LinkTarget is null;

    /// <summary>Parses a root key or a cluster's secret. 64 hex digits can be either, so the result then includes both keys.</summary>
    /// <exception cref="RootKeyException">The text is neither.</exception>
    public static RootKey ParseSaved(string text, string source)
    {
        var secret = text.TrimEnd('\r', '\n');
        if (secret.Length < ClusterOptions.MinSecretLength)
        {
            return RootKey.Parse(secret, source);
        }

        // Surrounding spaces are part of a cluster's secret, unless they were added when it was saved.
        var derived = RootKey.Parse(ClusterNode.DeriveRootKey(secret), source);
        var trimmed = secret.Trim();
        if (trimmed.Length >= ClusterOptions.MinSecretLength)
        {
            derived.AddPrevious(RootKey.Parse(ClusterNode.DeriveRootKey(trimmed), source));
        }

        if (trimmed.Length == 2 * RootKey.SizeBytes && trimmed.All(char.IsAsciiHexDigit))
        {
            derived.RotateTo(RootKey.Parse(trimmed, source));
        }

        return derived;
    }
}
