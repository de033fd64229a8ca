using System.Globalization;
using System.Text.RegularExpressions;

namespace BleepStore.Tests.Support.Repository;

/// <summary>Operators filter and alert on log event IDs, so each ID must identify one message.</summary>
public sealed class LogEventIdTests
{
    // Each of these IDs was released in two log categories. Renumbering them would break existing filters.
    private static readonly int[] ReleasedTwice = [1241, 1242, 1251, 1252, 1253, 1254, 1501];

    [Fact]
    public void Every_new_log_message_has_its_own_event_id()
    {
        var attribute = new Regex(@"\[LoggerMessage\(\s*(EventId = |eventId: )?(?<id>\d*)", RegexOptions.ExplicitCapture, TimeSpan.FromSeconds(10));
        var messages = RepositoryFiles.Find(".cs")
            .SelectMany(path => attribute.Matches(File.ReadAllText(path)).Select(match => (File: RepositoryFiles.Relative(path), Id: match.Groups["id"].Value)))
            .ToArray();

        messages.Where(message => message.Id.Length == 0).ShouldBeEmpty("The first argument of LoggerMessage must be a literal event ID.");
        var uses = messages.ToLookup(message => int.Parse(message.Id, CultureInfo.InvariantCulture), message => message.File);
        uses.Where(files => files.Count() != (ReleasedTwice.Contains(files.Key) ? 2 : 1))
            .Select(files => $"{files.Key}: {string.Join(", ", files)}")
            .ShouldBeEmpty();
        ReleasedTwice.ShouldBeSubsetOf(uses.Select(files => files.Key));
    }
}
