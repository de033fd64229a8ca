using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using BleepStore.Benchmarks.Keys;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Reports;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>keys</c>: measures how one node's costs grow with the number of keys.</summary>
internal sealed class KeysCommand : Command
{
    private const int MinSize = 2 * KeysClient.PageKeys;

    private readonly Option<FileInfo> _server = new("--server")
    {
        HelpName = "FILE",
        Description = "Server executable (default: the one from this build)",
    };
    private readonly Option<int[]> _sizes = new("--sizes")
    {
        HelpName = "N,N",
        Description = "Numbers of keys, such as 20000,1e6",
        DefaultValueFactory = _ => [1_000_000, 10_000_000, 100_000_000],
        CustomParser = ParseSizes,
    };
    private readonly Option<string[]> _skip = new("--skip")
    {
        HelpName = "ROW,ROW",
        Description = $"Rows to leave out: {string.Join(", ", KeysRun.RowNames)}",
        CustomParser = result => result.Tokens.SelectMany(token => token.Value.Split(',')).ToArray(),
    };
    private readonly PositiveOption<double> _seconds = new(
        "--seconds",
        "Length of each warmup, of each latency measurement, and of the PUTs before the kill",
        3
    );
    private readonly PositiveOption<int> _scanSeconds = new(
        "--scan-seconds",
        "Time after which the rest of a lifecycle scan is extrapolated",
        7200
    );
    private readonly PositiveOption<int> _snapshotKeys = new(
        "--snapshot-keys",
        "Largest size at which a snapshot is measured",
        10_000_000
    );
    private readonly PositiveOption<int> _backupKeys = new(
        "--backup-keys",
        "Largest size at which backups are measured",
        10_000_000
    );

    public KeysCommand()
        : base(
            "keys",
            "Grow one node's store in TMPDIR to 100 million tiny objects, and compare its costs at each size. Exits 1 if a measurement fails."
        )
    {
        Option[] options =
        [
            _server.AcceptExistingOnly(),
            _sizes,
            _skip,
            _seconds,
            _scanSeconds,
            _snapshotKeys,
            _backupKeys,
        ];
        foreach (var option in options)
        {
            Options.Add(option);
        }

        SetAction(RunAsync);
    }

    private static int[] ParseSizes(ArgumentResult result)
    {
        var sizes = new SortedSet<int>();
        foreach (var word in result.Tokens.SelectMany(token => token.Value.Split(',')))
        {
            if (
                !int.TryParse(word, NumberStyles.AllowExponent, CultureInfo.InvariantCulture, out var size)
                || size < MinSize
            )
            {
                result.AddError($"--sizes: '{word}' is not a number from {MinSize} to {int.MaxValue}.");
            }

            sizes.Add(size);
        }

        return [.. sizes];
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var settings = new KeysSettings(
            parsed.GetValue(_sizes)!,
            parsed.GetValue(_skip) ?? [],
            TimeSpan.FromSeconds(parsed.GetValue(_seconds)),
            TimeSpan.FromSeconds(parsed.GetValue(_scanSeconds)),
            parsed.GetValue(_snapshotKeys),
            parsed.GetValue(_backupKeys)
        );
        if (settings.Skipped.Except(KeysRun.RowNames).FirstOrDefault() is { } unknown)
        {
            throw new LoadException($"--skip: '{unknown}' is not a row. See --help.");
        }

        var output = parsed.InvocationConfiguration.Output;
        await output.WriteLineAsync(Machine.Describe().ToString(), CancellationToken.None);
        var table = new KeysTable(output);
        var executable = parsed.GetValue(_server)?.FullName ?? Path.Combine(AppContext.BaseDirectory, "bleepstore");
        await using var server = new KeysServer(executable, isPool: false);
        try
        {
            return await new KeysRun(server, table, settings).RunAsync(cancellationToken) ? 0 : 1;
        }
        finally
        {
            table.Print(settings.Sizes);
        }
    }
}
