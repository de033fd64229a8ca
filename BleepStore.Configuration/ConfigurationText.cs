using BleepStore.Common;

namespace BleepStore.Configuration;

/// <summary>Reads a configuration file encoded as UTF-8, or as UTF-16 with a byte order mark.</summary>
internal static class ConfigurationText
{
    private const int MaxBytes = 16 << 20;

    /// <summary>The number of files read by this thread that were pipes or terminals, whose content a second read would not return.</summary>
    [field: ThreadStatic]
    public static int PipesRead { get; private set; }

    /// <summary>Returns the file's text.</summary>
    /// <param name="hasDigest">True to include the digest in <see cref="ConfigurationReads"/>.</param>
    /// <exception cref="ConfigurationException">The file is too large or cannot be decoded.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static string Read(string path, bool hasDigest = false) =>
        StrictText.DecodeFile(ReadBytes(path, hasDigest))
        ?? throw new ConfigurationException(
            $"{path}: the file contains invalid bytes or a NUL character; save the file as UTF-8."
        );

    // Read in chunks, because the path may be a pipe with no known length.
    private static byte[] ReadBytes(string path, bool hasDigest)
    {
        using var file = File.OpenRead(path);
        PipesRead += file.CanSeek ? 0 : 1;
        using var content = new MemoryStream();
        var buffer = new byte[4096];
        while (file.Read(buffer) is > 0 and var length)
        {
            content.Write(buffer, 0, length);
            if (content.Length > MaxBytes)
            {
                throw new ConfigurationException(
                    $"{path}: the file is larger than 16 MiB, the maximum for a configuration file."
                );
            }
        }

        var bytes = content.ToArray();
        ConfigurationReads.Current?.Add(file, bytes, hasDigest);
        return bytes;
    }
}
