namespace BleepStore.Tests.Faults.Lifetime;

internal enum Layout
{
    OneDisk,
    Pool,

    /// <summary>Two servers with a PostgreSQL database and an S3 gateway.</summary>
    SharedDatabase,
}

/// <summary>What the clients and operators of one run use.</summary>
[Flags]
internal enum Features
{
    None = 0,
    Headers = 1 << 0,
    Tags = 1 << 1,
    Locks = 1 << 2,
    Acls = 1 << 3,
    Encryption = 1 << 4,
    Tier = 1 << 5,
    Uploads = 1 << 6,
    Quotas = 1 << 7,
    Lifecycle = 1 << 8,
    Replication = 1 << 9,
    Notifications = 1 << 10,
    Users = 1 << 11,
    Copies = 1 << 12,
    All = (1 << 13) - 1,
}

/// <summary>One step. It draws its details from its own seed, so that dropping other steps changes it as little as possible.</summary>
internal sealed record Step(int Number, StepKind Kind, int Seed);

/// <summary>Everything that a seed decides before the run starts.</summary>
internal sealed record LifetimePlan(int Seed, Layout Layout, Features Features, IReadOnlyList<Step> Steps)
{
    public const int DefaultSteps = 200;

    private const int EventPercent = 8;

    public bool IsTour { get; private init; }

    /// <summary>The arguments of <see cref="LifetimeWorker"/> that draw this plan.</summary>
    public string Arguments { get; private init; } = "";

    /// <summary>A standby that never takes over has one disk, which costs the least. Dropping steps does not change it.</summary>
    public Layout StandbyLayout { get; private init; }

    /// <summary>True to leave out the final check and deletion.</summary>
    public bool SkipsEnd { get; init; }

    /// <summary>True for the seeds 8 to 15, 24 to 31 and so on. Drawing it would change the steps of the seeds that have found faults.</summary>
    public bool Compresses => Seed / 8 % 2 == 1;

    /// <summary>True for every third seed, so that each layout has both kinds of target.</summary>
    public bool EncryptsBackups => Seed % 3 == 1;

    public string Name => IsTour ? $"tour {Seed}" : $"seed {Seed}";

    /// <summary>Only the seeds that leave 3 when divided by 4 need PostgreSQL.</summary>
    public static Layout LayoutOf(int seed) =>
        (seed % 8) switch
        {
            3 or 7 => Layout.SharedDatabase,
            1 or 2 or 5 => Layout.Pool,
            _ => Layout.OneDisk,
        };

    /// <summary>Draws a subset of the features and of the events. With fewer kinds, each pair of them meets more often in a run.</summary>
    public static LifetimePlan Draw(int seed, int count = DefaultSteps)
    {
        var random = new Random(seed);
        var features = Enum.GetValues<Features>()
            .Where(feature => int.IsPow2((int)feature) && random.Next(100) < 70)
            .Aggregate(Features.None, (all, feature) => all | feature);
        var plan = new LifetimePlan(seed, LayoutOf(seed), features, []) { Arguments = $"{seed} --steps {count}" };
        var requests = Weigh(StepKinds.Requests.Where(plan.Allows));
        var events = Weigh(StepKinds.Events.Where(kind => plan.Allows(kind) && random.Next(100) < 65));
        return plan.With(
            Enumerable
                .Range(0, count)
                .Select(_ => events.Length > 0 && random.Next(100) < EventPercent ? events : requests)
                .Select(kinds => kinds[random.Next(kinds.Length)]),
            random
        );
    }

    /// <summary>Uses every feature, and has each event once, in a random order. Before each event, an object of each kind exists.</summary>
    /// <param name="only">The names of the events to include, or none for all.</param>
    public static LifetimePlan Tour(int seed, params string[] only)
    {
        var random = new Random(seed);
        var plan = new LifetimePlan(seed, LayoutOf(seed), Features.All, [])
        {
            IsTour = true,
            Arguments = only.Length == 0 ? $"{seed} --tour" : $"{seed} --tour --events {string.Join(',', only)}",
        };
        var events = StepKinds
            .Events.Where(kind =>
                plan.Allows(kind) && (only.Length == 0 || only.Contains(kind.Name, StringComparer.Ordinal))
            )
            .ToArray();
        random.Shuffle(events);
        return plan.With(events.SelectMany(kind => new[] { StepKinds.Specimens, kind }), random);
    }

    /// <summary>Splits a tour, so that no event finds the objects changed by an earlier one.</summary>
    public IEnumerable<LifetimePlan> Split() => Steps.Chunk(2).Select(steps => this with { Steps = steps });

    public bool Has(Features features) => (Features & features) == features;

    private static StepKind[] Weigh(IEnumerable<StepKind> kinds) =>
        [.. kinds.SelectMany(kind => Enumerable.Repeat(kind, kind.Weight))];

    private bool Allows(StepKind kind) => Has(kind.Needs) && kind.Layouts.Contains(Layout);

    private LifetimePlan With(IEnumerable<StepKind> kinds, Random random)
    {
        Step[] steps = [.. kinds.Select((kind, number) => new Step(number, kind, random.Next()))];
        var failsOver = Array.Exists(steps, step => step.Kind == StepKinds.Failover);
        return this with { Steps = steps, StandbyLayout = failsOver ? Layout : Layout.OneDisk };
    }
}
