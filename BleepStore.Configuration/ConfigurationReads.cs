using System.Security.Cryptography;

namespace BleepStore.Configuration;

/// <summary>The version of a file that a load of the configuration has read.</summary>
/// <param name="Sha256">Null except for the configuration file. The digest of a secret would let a reader test guesses.</param>
internal sealed record FileVersion(string Path, DateTimeOffset ModifiedAt, string? Sha256);

/// <summary>Records the files that one load of the configuration reads or misses, even if the load fails.</summary>
internal sealed class ConfigurationReads
{
    /// <summary>The recorder of the load that this thread is running, if any.</summary>
    [field: ThreadStatic]
    public static ConfigurationReads? Current { get; private set; }

    public List<FileVersion> Files { get; } = [];

    /// <summary>The paths of the missing secret files. Never show them, because a user may have entered the secret instead of its path.</summary>
    public List<string> MissingSecrets { get; } = [];

    public BleepStoreOptions Record(Func<BleepStoreOptions> load)
    {
        Use(this);
        try
        {
            return load();
        }
        finally
        {
            Use(reads: null);
        }
    }

    public void Add(FileStream file, ReadOnlySpan<byte> content, bool hasDigest)
    {
        var digest = hasDigest ? Convert.ToHexStringLower(SHA256.HashData(content)) : null;
        var modifiedAt = new DateTimeOffset(File.GetLastWriteTimeUtc(file.SafeFileHandle), TimeSpan.Zero);
        Files.Add(new FileVersion(file.Name, modifiedAt, digest));
    }

    private static void Use(ConfigurationReads? reads) => Current = reads;
}
