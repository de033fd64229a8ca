namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>The order in which changes are made. Each phase needs the earlier ones, and the steps within a phase are independent.</summary>
internal enum Phase
{
    RemovedUsers,
    Definitions,
    Groups,
    Principals,
    Keys,
    Revocations,
    RemovedGroups,
    RemovedDefinitions,
    Buckets,
    Replication,
    RemovedTargets,
    Records,
}

/// <summary>A declared bucket setting that is not applied.</summary>
internal sealed record SkippedSetting(string Bucket, string Setting, string Reason);

/// <summary>The changes that make a store match a declaration. Building a plan only reads.</summary>
internal sealed class DeclarationPlan
{
    // With several servers, each change waits about a second for their caches, so the steps of a phase must overlap.
    private const int ConcurrentSteps = 256;
    private const int ConcurrentReads = 32;

    private readonly List<Step> _steps = [];

    /// <summary>The reasons why the plan must not be executed.</summary>
    public List<string> Errors { get; } = [];

    public List<SkippedSetting> Skipped { get; } = [];

    /// <summary>Explains where the store will keep something that the declaration lacks.</summary>
    public List<string> Notes { get; } = [];

    /// <summary>The notes about access that outlives its declaration. The restart check repeats them.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>Explains consequences of the changes that the file's author may not expect.</summary>
    public List<string> Hints { get; } = [];

    /// <summary>The existing entries that an applied file takes over as they are. That is not a change.</summary>
    public List<string> Adopted { get; } = [];

    /// <summary>True if the plan keeps declared entries only because the configuration file is missing.</summary>
    public bool KeepsMissingEntries { get; set; }

    public IEnumerable<DeclaredChange> Changes =>
        _steps.OrderBy(step => step.Phase).Select(step => step.Change).OfType<DeclaredChange>();

    /// <summary>Runs a query for each item, several at a time, and returns the results in order.</summary>
    public static async Task<List<TResult>> ReadAllAsync<TItem, TResult>(
        IEnumerable<TItem> items,
        Func<TItem, Task<TResult>> read
    )
    {
        var results = new List<TResult>();
        foreach (var chunk in items.Chunk(ConcurrentReads))
        {
            results.AddRange(await Task.WhenAll(chunk.Select(read)));
        }

        return results;
    }

    /// <summary>Runs a change for each item, many at a time, and returns the results in order.</summary>
    public static async Task<List<bool>> WriteAllAsync<TItem>(IEnumerable<TItem> items, Func<TItem, Task<bool>> write)
    {
        var results = new List<bool>();
        foreach (var chunk in items.Chunk(ConcurrentSteps))
        {
            results.AddRange(await Task.WhenAll(chunk.Select(write)));
        }

        return results;
    }

    public void Warn(string warning)
    {
        Notes.Add(warning);
        Warnings.Add(warning);
    }

    /// <summary>Notes that an entry changes only its owner. Returns the change to report, if a restart could from then on remove the entry.</summary>
    public DeclaredChange? Adopt(DeclarationScope scope, string subject)
    {
        if (scope.IsServerConfiguration)
        {
            return new DeclaredChange(DeclaredChange.Update, subject, ["now declared"]) { Values = [] };
        }

        Adopted.Add(subject);
        return null;
    }

    /// <summary>Adds a step.</summary>
    /// <param name="change">What to report, or null for a step that only supports others.</param>
    /// <param name="run">Returns false if the store has changed so that a new plan is needed.</param>
    public void Add(Phase phase, DeclaredChange? change, Func<CancellationToken, Task<bool>> run) =>
        _steps.Add(new Step(phase, change, run));

    /// <summary>Runs the steps. Returns false, without starting the next phase, if one of them needs a new plan.</summary>
    /// <param name="onChanged">Called after each change, possibly concurrently.</param>
    public async Task<bool> ExecuteAsync(Action<DeclaredChange> onChanged, CancellationToken cancellationToken)
    {
        foreach (var phase in _steps.GroupBy(step => step.Phase).OrderBy(phase => phase.Key))
        {
            if ((await WriteAllAsync(phase, RunAsync)).Contains(false))
            {
                return false;
            }
        }

        return true;

        async Task<bool> RunAsync(Step step)
        {
            var isDone = await step.Run(cancellationToken);
            if (isDone && step.Change is { } change)
            {
                onChanged(change);
            }

            return isDone;
        }
    }

    private sealed record Step(Phase Phase, DeclaredChange? Change, Func<CancellationToken, Task<bool>> Run);
}
