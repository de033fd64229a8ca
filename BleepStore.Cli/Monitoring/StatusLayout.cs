using System.Text.RegularExpressions;
using BleepStore.Cli.Printing;
using BleepStore.Common;

namespace BleepStore.Cli.Monitoring;

/// <summary>Lays out the status as a column of labels and a column of text.</summary>
internal static partial class StatusLayout
{
    private const int LabelWidth = 12;
    private const int TextWidth = 88;

    public static IEnumerable<string> Label(string label, IEnumerable<string> lines) =>
        lines.Select((line, index) => (index == 0 ? label : "").PadRight(LabelWidth) + line);

    /// <summary>Escapes control characters, and breaks the text into lines. A command stays on one line, so that it can be pasted.</summary>
    public static IEnumerable<string> Wrap(string text)
    {
        var line = "";
        foreach (var word in Word().Matches(TerminalText.Escape(text)).Select(match => match.Value))
        {
            if (line.Length > 0 && line.Length + 1 + word.Length > TextWidth)
            {
                yield return line;
                line = " ";
            }

            line = line.Length == 0 ? word : $"{line} {word}";
        }

        yield return line;
    }

    /// <summary>Wraps the text, and replaces the lines beyond a limit with an ellipsis.</summary>
    public static string[] Shorten(string text, int maxLines)
    {
        var lines = Wrap(text).ToArray();
        return lines.Length <= maxLines ? lines : [.. lines.Take(maxLines - 1), lines[maxLines - 1] + " ..."];
    }

    public static string Age(long seconds) =>
        seconds switch
        {
            < 120 => Plural.Count(seconds, "second"),
            < 2 * 3600 => Plural.Count(seconds / 60, "minute"),
            < 2 * 86_400 => Plural.Count(seconds / 3600, "hour"),
            _ => Plural.Count(seconds / 86_400, "day"),
        };

    [GeneratedRegex(
        $"(?<=^| )(?:{AdvisedCommands.Pattern}|[^ ])*",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex Word();
}
