using System.Text;
using BleepStore.Provisioning.Startup;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;

namespace BleepStore.Tests.Api.Hosting;

/// <summary>The console logger batches lines without losing any.</summary>
public sealed class BatchingConsoleLoggerProviderTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public void A_line_for_the_journal_starts_with_its_priority()
    {
        using var output = new MemoryStream();
        using (var lines = new BatchingConsoleLoggerProvider(new PlainFormatter(), output) { WritesPriorities = true })
        {
            Log(lines.CreateLogger("test"), LogLevel.Information, "a");
            Log(lines.CreateLogger("test"), LogLevel.Warning, "b");
            Log(lines.CreateLogger("test"), LogLevel.Error, "c");
        }

        Encoding.UTF8.GetString(output.ToArray()).ShouldBe("<6>a\n<4>b\n<3>c\n");
    }

    [Fact]
    public async Task Lines_from_many_threads_arrive_intact_and_in_order_per_thread()
    {
        using var output = new MemoryStream();
        using (var lines = new BatchingConsoleLoggerProvider(new PlainFormatter(), output))
        {
            await Task.WhenAll(
                Enumerable
                    .Range(0, 8)
                    .Select(thread =>
                        Task.Run(
                            () =>
                            {
                                var logger = lines.CreateLogger("test");
                                for (var i = 0; i < 1000; i++)
                                {
                                    Log(logger, LogLevel.Information, $"{thread} {i} \U0001F600");
                                }
                            },
                            Cancellation
                        )
                    )
            );
        }

        var written = Encoding.UTF8.GetString(output.ToArray()).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        written.Length.ShouldBe(8000);
        foreach (var thread in written.GroupBy(line => line.Split(' ')[0]))
        {
            thread.ShouldBe(Enumerable.Range(0, 1000).Select(i => $"{thread.Key} {i} \U0001F600"));
        }
    }

    [Fact]
    public async Task A_warning_is_written_without_waiting_for_shutdown()
    {
        using var output = new GatedStream();
        using var lines = new BatchingConsoleLoggerProvider(new PlainFormatter(), output);
        output.Open();
        Log(lines.CreateLogger("test"), LogLevel.Warning, "danger");
        await output.FirstWrite.WaitAsync(TestTimeout.Limit, Cancellation);
    }

    [Fact]
    public async Task A_slow_reader_blocks_the_logger_and_no_line_is_lost()
    {
        const int count = 3000;
        using var output = new GatedStream();
        using var lines = new BatchingConsoleLoggerProvider(new PlainFormatter(), output);
        var logged = 0;
        var logging = Task.Run(
            () =>
            {
                var logger = lines.CreateLogger("test");
                for (; logged < count; logged++)
                {
                    Log(logger, LogLevel.Information, new string('x', 1023));
                }
            },
            Cancellation
        );
        await output.FirstWrite.WaitAsync(TestTimeout.Limit, Cancellation);

        // One blocked write plus one full batch.
        logging.IsCompleted.ShouldBeFalse();
        output.Open();
        await logging.WaitAsync(TestTimeout.Limit, Cancellation);
        lines.Dispose();
        output.Written.ShouldBe(count * 1024);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Shutdown_does_not_wait_for_a_stalled_reader()
    {
        using var output = new GatedStream();
        using var lines = new BatchingConsoleLoggerProvider(new PlainFormatter(), output);
        Log(lines.CreateLogger("test"), LogLevel.Warning, "danger");
        await output.FirstWrite.WaitAsync(TestTimeout.Limit, Cancellation);

        try
        {
            await Task.Run(lines.Dispose, Cancellation).WaitAsync(TestTimeout.Limit, Cancellation);
            output.Written.ShouldBe(0);
        }
        finally
        {
            output.Open();
        }

        lines.Dispose();
        output.Written.ShouldBe("danger\n".Length);
    }

    private static void Log(ILogger logger, LogLevel level, string text) =>
        logger.Log(level, default, text, exception: null, static (state, _) => state);

    private sealed class PlainFormatter() : ConsoleFormatter("plain")
    {
        public override void Write<TState>(
            in LogEntry<TState> logEntry,
            IExternalScopeProvider? scopeProvider,
            TextWriter textWriter
        )
        {
            textWriter.Write(logEntry.Formatter(logEntry.State, logEntry.Exception));
            textWriter.Write('\n');
        }
    }

    /// <summary>A pipe that blocks until its reader starts.</summary>
    private sealed class GatedStream : MemoryStream
    {
        private readonly ManualResetEventSlim _gate = new();
        private readonly TaskCompletionSource _first = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task FirstWrite => _first.Task;

        public long Written { get; private set; }

        public void Open() => _gate.Set();

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            _first.TrySetResult();
            _gate.Wait(Cancellation);
            Written += buffer.Length;
        }

        protected override void Dispose(bool disposing)
        {
            _gate.Dispose();
            base.Dispose(disposing);
        }
    }
}
