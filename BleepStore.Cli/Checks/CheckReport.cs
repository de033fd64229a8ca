using System.Globalization;
using BleepStore.Cli.Printing;
using BleepStore.Configuration.Values;
using BleepStore.Maintenance.Integrity;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Checks;

/// <summary>
/// Prints the findings and summary of a check, a backup or a restore to standard output. Progress goes to standard error: a terminal shows a
/// progress bar, and redirected output gets a line every few seconds. In JSON mode, everything goes to standard output.
/// </summary>
internal sealed class CheckReport(TextWriter output, TextWriter errors, bool isJson)
{
    private const int BarWidth = 30;
    private const string ClearLine = "\r\u001b[K";

    private static readonly TimeSpan LineInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan BarInterval = TimeSpan.FromMilliseconds(200);

    private readonly Lock _lock = new();
    private readonly bool _isJson = isJson;

    // The bar needs control sequences, so it is written directly to the console.
    private readonly bool _hasBar =
        !isJson && errors is TerminalWriter { IsStandardError: true } && !Console.IsErrorRedirected;

    public void Show(Finding finding) => WriteLine(_isJson ? CheckJson.Line(finding) : finding.ToString());

    /// <summary>Reports progress until the returned object is disposed.</summary>
    public IAsyncDisposable ShowProgress(CheckRun run, TimeProvider time) => new Progress(this, run, time);

    public void ShowSummary(CheckRun run)
    {
        if (_isJson)
        {
            WriteLine(CheckJson.SummaryLine(run));
            return;
        }

        var tally = run.GetTotals();
        var end = run.State == CheckState.Stopped ? ", interrupted" : "";
        var verdict = CheckVerdict.Of(run);
        foreach (var note in verdict.Notes)
        {
            WriteLine($"{run.Name}: {note}");
        }

        WriteLine(
            $"{run.Name}: {tally.Records} objects and parts, {ByteSizes.Describe(tally.BytesRead)} read{end}: {verdict.Summary}"
        );
    }

    /// <summary>Prints the name of the backup snapshot being created or restored.</summary>
    public void ShowSnapshot(string name, string target) =>
        WriteLine(_isJson ? CheckJson.SnapshotLine(name, target) : $"snapshot {name} in {target}");

    private void WriteLine(string line)
    {
        lock (_lock)
        {
            if (_hasBar)
            {
                Console.Error.Write(ClearLine);
            }

            output.WriteLine(LogText.EscapeControls(line));
            output.Flush();
        }
    }

    private void ShowBar(string line)
    {
        lock (_lock)
        {
            // Truncate, because a wrapped line cannot be cleared.
            Console.Error.Write(ClearLine + line[..Math.Min(line.Length, Math.Max(0, Console.WindowWidth - 1))]);
            errors.Flush();
        }
    }

    private void ShowLine(string line)
    {
        lock (_lock)
        {
            errors.WriteLine(line);
            errors.Flush();
        }
    }

    private sealed class Progress : IAsyncDisposable
    {
        private readonly CancellationTokenSource _end = new();
        private readonly CheckReport _report;
        private readonly CheckRun _run;
        private readonly TimeProvider _time;
        private readonly Task _shown;

        public Progress(CheckReport report, CheckRun run, TimeProvider time)
        {
            _report = report;
            _run = run;
            _time = time;
            _shown = Task.Run(ShowAsync, CancellationToken.None);
        }

        public async ValueTask DisposeAsync()
        {
            await _end.CancelAsync();
            await _shown;
            _end.Dispose();
            if (_report._hasBar)
            {
                _report.ShowBar("");
            }
        }

        private async Task ShowAsync()
        {
            var started = _time.GetTimestamp();
            var interval = _report._hasBar ? BarInterval : LineInterval;
            while (true)
            {
                await Task.Delay(interval, _time, _end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (_end.IsCancellationRequested)
                {
                    return;
                }

                ShowOnce(_time.GetElapsedTime(started));
            }
        }

        private void ShowOnce(TimeSpan elapsed)
        {
            if (_report._isJson)
            {
                _report.WriteLine(CheckJson.ProgressLine(_run));
                return;
            }

            var tally = _run.GetTotals();
            var numbers =
                $"{tally.Records} objects and parts, {ByteSizes.Describe(_run.BytesSoFar)} read, "
                + $"{ByteSizes.Describe(_run.BytesSoFar / elapsed.TotalSeconds)}/s, {tally.Damaged} damaged";
            var percent = _run.Progress is { } known
                ? string.Create(CultureInfo.InvariantCulture, $" {known * 100:0}%")
                : "";
            if (_report._hasBar)
            {
                var filled = (int)((_run.Progress ?? 0) * BarWidth);
                _report.ShowBar(
                    $"{_run.Name} {_run.Activity} [{new string('#', filled)}{new string(' ', BarWidth - filled)}]{percent}  {numbers}"
                );
            }
            else
            {
                _report.ShowLine($"{_run.Name}: {_run.Activity}{percent}, {numbers}");
            }
        }
    }
}
