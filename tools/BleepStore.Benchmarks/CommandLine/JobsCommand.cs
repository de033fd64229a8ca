using System.CommandLine;
using BleepStore.Benchmarks.Jobs;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>jobs</c>: times everyday jobs against BleepStore, MinIO and Garage, without a warmup.</summary>
internal sealed class JobsCommand : Command
{
    private readonly StoreOptions _stores = new();
    private readonly PositiveOption<int> _files = new("--files", "Number of files in the uploaded directory", 1000);
    private readonly ByteSizeOption _largeSize = new("--large-size", "200MiB")
    {
        Description = "Size of the large file",
    };
    private readonly PositiveOption<int> _rounds = new("--rounds", "Number of interleaved rounds", 3);
    private readonly PositiveOption<int> _shortRounds = new(
        "--short-rounds",
        "Number of rounds for jobs of under two seconds",
        9
    );
    private readonly Option<string[]> _only = new("--only")
    {
        HelpName = "NAMES",
        Description =
            "Comma-separated jobs to run, such as download,download-cold. The jobs that upload their objects also run",
        CustomParser = result => result.Tokens.SelectMany(token => token.Value.Split(',')).ToArray(),
    };
    private readonly Option<bool> _secure = new("--secure")
    {
        Description = "Use TLS and SSE-S3 (one node, without Garage)",
    };
    private readonly Option<int[]> _links = new("--links")
    {
        HelpName = "N N N",
        Description = "Limit the links of the three nodes to these Mbit/s. Clients use the first node",
        AllowMultipleArgumentsPerToken = true,
        Arity = ArgumentArity.OneOrMore,
    };
    private readonly Option<string> _otherCode = new("--other-code")
    {
        HelpName = "K+M",
        Description = "Also show a BleepStore cluster with this storage.code, without ranking it",
    };

    public JobsCommand()
        : base(
            "jobs",
            "Start BleepStore, MinIO and Garage with their data in TMPDIR, and time everyday jobs with s5cmd. Exits 1 if a job fails."
        )
    {
        _stores.AddTo(this);
        Options.Add(_files);
        Options.Add(_largeSize);
        Options.Add(_rounds);
        Options.Add(_shortRounds);
        Options.Add(_only);
        Options.Add(_secure);
        Options.Add(_links);
        Options.Add(_otherCode);
        SetAction(RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var setup = new StoreSetup
        {
            HasTls = parsed.GetValue(_secure),
            IsEncrypted = parsed.GetValue(_secure),
            Links = parsed.GetValue(_links) ?? [],
            OtherCode = parsed.GetValue(_otherCode),
        };
        if (setup.Links is not ([] or [> 0, > 0, > 0]))
        {
            throw new LoadException("--links needs three positive speeds, such as 200 200 20.");
        }

        using var files = new JobFiles(parsed.GetValue(_files), parsed.GetValue(_largeSize), setup.Links.Count);
        var plan = new JobPlan(parsed.GetValue(_only) ?? [], parsed.GetValue(_rounds), parsed.GetValue(_shortRounds));
        var names = ClientJob.CreateAll(files, setup).Select(job => job.Name).ToArray();
        if (plan.Only.Except(names, StringComparer.Ordinal).FirstOrDefault() is { } unknown)
        {
            throw new LoadException($"Unknown job '{unknown}'. The jobs are {string.Join(", ", names)}.");
        }

        // Report a missing client before starting the stores.
        await ExternalCommand.RunAsync(JobComparison.Client, ["version"], cancellationToken);
        return await _stores.RunAsync(parsed, setup, CompareAsync, cancellationToken);

        async Task<bool> CompareAsync(IReadOnlyList<ComparedStore> stores, StoreShape shape)
        {
            var output = parsed.InvocationConfiguration.Output;
            await output.WriteLineAsync(
                string.Join(", ", stores.Select(store => $"{store.Name} {store.Version}")),
                CancellationToken.None
            );
            var comparison = new JobComparison(stores, shape, setup, files, output);
            return await comparison.RunAsync(plan, cancellationToken);
        }
    }
}
