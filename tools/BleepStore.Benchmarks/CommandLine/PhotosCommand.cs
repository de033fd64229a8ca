using System.CommandLine;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Photos;

namespace BleepStore.Benchmarks.CommandLine;

/// <summary><c>photos</c>: compares the rates for objects of 1 and 4 MiB with MinIO's, both warm and just after startup.</summary>
internal sealed class PhotosCommand : Command
{
    private readonly StoreOptions _stores = new();
    private readonly Option<string[]> _only = new("--only")
    {
        HelpName = "NAMES",
        Description = $"Comma-separated loads to run: {string.Join(", ", PhotoLoad.All.Select(load => load.Name))}",
        CustomParser = result => result.Tokens.SelectMany(token => token.Value.Split(',')).ToArray(),
    };
    private readonly PositiveOption<double> _jitSeconds = new(
        "--jit-seconds",
        "Maximum seconds of warmup for each load and build",
        60
    );
    private readonly PositiveOption<int> _rounds = new("--rounds", "Number of rounds in random order", 9);

    public PhotosCommand()
        : base(
            "photos",
            "Start BleepStore and MinIO with their data in TMPDIR, and compare them for objects of 1 and 4 MiB. Exits 1 if a request fails."
        )
    {
        _stores.AddTo(this);
        Options.Add(_only);
        Options.Add(_jitSeconds);
        Options.Add(_rounds);
        SetAction(RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var only = parsed.GetValue(_only) ?? [];
        if (
            only.Except(PhotoLoad.All.Select(load => load.Name), StringComparer.Ordinal).FirstOrDefault() is { } unknown
        )
        {
            throw new LoadException($"Unknown load '{unknown}'. See --help for the available loads.");
        }

        if (_stores.GetShape(parsed) == StoreShape.Pool)
        {
            throw new LoadException("The photos benchmark needs one disk per node. Choose single or cluster.");
        }

        var setup = new StoreSetup { OmitsGarage = true };
        if (await _stores.PrepareHostAsync(parsed, setup, cancellationToken) is { } exitCode)
        {
            return exitCode;
        }

        var comparison = new PhotoComparison(
            WithNewStoresAsync,
            parsed.GetValue(_rounds),
            TimeSpan.FromSeconds(parsed.GetValue(_jitSeconds)),
            parsed.InvocationConfiguration.Output
        );
        var loads = PhotoLoad.All.Where(load => only.Length == 0 || only.Contains(load.Name, StringComparer.Ordinal));
        await comparison.RunAsync([.. loads], cancellationToken);
        return 0;

        Task WithNewStoresAsync(Func<IReadOnlyList<ComparedStore>, Task> measure) =>
            _stores.WithNewStoresAsync(parsed, setup, measure, cancellationToken);
    }
}
