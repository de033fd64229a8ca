using System.Globalization;

namespace BleepStore.Tests.Progress;

/// <summary>How far a run is, by area: the folder, which is the namespace behind that of the tests.</summary>
/// <param name="classes">How many test classes each area has; an area is done when so many have ended.</param>
internal sealed class AreaProgress(IReadOnlyDictionary<string, int> classes)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, int> _started = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _ended = new(StringComparer.Ordinal);
    private readonly List<string> _done = [];
    private (int Passed, int Failed, int Skipped) _tests;

    /// <summary>The area of a test class.</summary>
    public static string AreaOf(string? typeNamespace) => typeNamespace?.Split('.') is [_, _, var area, ..] ? area : "others";

    public void Start(string area)
    {
        lock (_lock)
        {
            _started[area] = _started.GetValueOrDefault(area) + 1;
        }
    }

    public void End(string area, int total, int failed, int skipped)
    {
        lock (_lock)
        {
            _tests = (_tests.Passed + total - failed - skipped, _tests.Failed + failed, _tests.Skipped + skipped);
            _ended[area] = _ended.GetValueOrDefault(area) + 1;
            if (_ended[area] == classes.GetValueOrDefault(area))
            {
                _done.Add(area);
            }
        }
    }

    /// <summary>One line: counts, areas that are done since the last line, and those at work.</summary>
    public string TakeLine(TimeSpan elapsed)
    {
        lock (_lock)
        {
            var line = string.Create(
                CultureInfo.InvariantCulture,
                $"{(int)elapsed.TotalMinutes,3}:{elapsed.Seconds:00}  {_tests.Passed} passed, {_tests.Failed} failed, {_tests.Skipped} skipped");
            var running = _started.Where(area => area.Value > _ended.GetValueOrDefault(area.Key)).Select(area => area.Key).Order(StringComparer.Ordinal).ToArray();
            line += _done.Count > 0 ? $"; done: {string.Join(", ", _done)}" : "";
            line += running.Length > 0 ? $"; running: {string.Join(", ", running)}" : "";
            _done.Clear();
            return line;
        }
    }
}
