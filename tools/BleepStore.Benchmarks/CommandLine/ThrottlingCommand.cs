using System.CommandLine;
using System.Diagnostics.CodeAnalysis;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Reports;
using BleepStore.Benchmarks.Scale;
using BleepStore.Benchmarks.Throttling;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>throttling</c>: measures how well each kind of transfer uses a provider's request limit.</summary>
internal sealed class ThrottlingCommand : Command
{
    private const double MinShare = 0.7;

    private readonly Option<FileInfo> _server = new("--server")
    {
        HelpName = "FILE",
        Description = "Server executable (default: the one from this build)",
    };
    private readonly Option<string[]> _only = new("--only") { Description = "Run this transfer. Can be repeated" };
    private readonly PositiveOption<double> _rate = new("--rate", "Requests per second that the provider accepts", 10);
    private readonly PositiveOption<int> _burst = new("--burst", "Requests that the provider accepts at once", 10);
    private readonly Option<bool> _unlimited = new("--unlimited")
    {
        Description = "Accept every request, to compare the durations of two builds",
    };
    private readonly PositiveOption<int> _objects = new("--objects", "Number of small objects", 300);
    private readonly ByteSizeOption _backupSize = new("--backup-size", "512MiB")
    {
        Description = "Size of the store to back up and restore",
    };

    public ThrottlingCommand()
        : base(
            "throttling",
            "Run each kind of transfer against a provider that limits requests, with its data in TMPDIR. Exits 1 if a transfer fails."
        )
    {
        Option[] options =
        [
            _server.AcceptExistingOnly(),
            _only.AcceptOnlyFromAmong(ThrottledTransfers.Kinds),
            _rate,
            _burst,
            _unlimited,
            _objects,
            _backupSize,
        ];
        foreach (var option in options)
        {
            Options.Add(option);
        }

        SetAction(RunAsync);
    }

    private static string Describe(string kind, RequestCounts counts, double limit)
    {
        var seconds = counts.Duration.TotalSeconds;
        var rate = (counts.Accepted - 1) / seconds;
        var figures = FormattableString.Invariant(
            $"{kind, -12}{seconds, 7:F2} s {counts.Accepted, 6} accepted {counts.Rejected, 6} rejected {rate, 7:F1} per second"
        );
        var verdict = rate >= MinShare * limit && counts.Rejected <= counts.Accepted ? "met" : "missed";
        return double.IsFinite(limit)
            ? FormattableString.Invariant($"{figures}  (≥ {MinShare * limit:F1}, rejected ≤ accepted: {verdict})")
            : figures;
    }

    [SuppressMessage("Reliability", "CA2000", Justification = "The using declarations dispose both.")]
    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var output = parsed.InvocationConfiguration.Output;
        var program = parsed.GetValue(_server)?.FullName ?? Path.Combine(AppContext.BaseDirectory, "bleepstore");
        var limit = parsed.GetValue(_unlimited) ? double.PositiveInfinity : parsed.GetValue(_rate);
        await output.WriteLineAsync(
            $"{Machine.Describe()}\nBleepStore: {ServerBuild.Describe(program)}",
            CancellationToken.None
        );
        foreach (var kind in parsed.GetValue(_only) is [_, ..] only ? only : ThrottledTransfers.Kinds)
        {
            await using var deployment = new Deployment(program);
            var far = await deployment.StartSingleAsync(cancellationToken);
            await using var provider = new LimitedProvider(far.Endpoint.Url, limit, parsed.GetValue(_burst));
            await provider.StartAsync(cancellationToken);
            var transfers = new ThrottledTransfers(
                program,
                deployment,
                far,
                provider,
                parsed.GetValue(_objects),
                parsed.GetValue(_backupSize)
            );
            await output.WriteLineAsync(
                Describe(kind, await transfers.MeasureAsync(kind, cancellationToken), limit),
                CancellationToken.None
            );
        }

        return 0;
    }
}
