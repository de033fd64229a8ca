using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Printing;

/// <summary>Keeps untrusted text on one line. <see cref="TerminalWriter"/> passes line feeds, with which such text could forge output.</summary>
internal static class TerminalText
{
    private const int MaxLineLength = 8192;
    private const int MaxExcerptLength = 4096;

    /// <summary>Escapes a path or message that contains control characters. Returns other text unchanged.</summary>
    public static string Escape(string line) => line.Any(char.IsControl) ? LogText.Escape(line, MaxLineLength) : line;

    /// <summary>Escapes and truncates a message that quotes another program's files, and so may have any length.</summary>
    public static string Excerpt(string message) => LogText.Escape(message, MaxExcerptLength);
}
