using BleepStore.Storage.Pool.Coding;

namespace BleepStore.Tests.Metadata.Simulation.Clusters;

/// <summary>The faults and operator actions in a run.</summary>
[Flags]
internal enum Disruptions
{
    None = 0,
    Kills = 1,
    Pauses = 1 << 1,
    Partitions = 1 << 2,
    DatabaseOutages = 1 << 3,
    FullDisks = 1 << 4,
    UnpluggedDisks = 1 << 5,
    LostDisks = 1 << 6,
    NewDisks = 1 << 7,
    Drains = 1 << 8,
    CodeChanges = 1 << 9,

    /// <summary>A disk returns from an outage without some of its shards.</summary>
    LostShards = 1 << 10,

    /// <summary>The scans for orphans and surplus shards, which otherwise run too rarely to meet anything.</summary>
    Sweeps = 1 << 11,
}

/// <summary>A safety rule of the disk pool. The simulation removes it from outside, by hiding or changing the data that it depends on.</summary>
internal enum PoolRule
{
    None,

    /// <summary>A drain waits for running writes, and no write can add a shard to a drained disk.</summary>
    DrainFence,

    /// <summary>A drain ends only when no blob in the repair queue needs the disk.</summary>
    RepairBeforeDrain,

    /// <summary>A blob that is written with too few shards enters the repair queue, which the status counts.</summary>
    QueueingOfIncompleteWrites,

    /// <summary>The garbage collector keeps the blobs that a request is reading.</summary>
    ReaderPins,

    /// <summary>A disk that returns counts as holding its shards only after a check.</summary>
    CheckOfReturningDisks,

    /// <summary>Each boot records the range of its blob IDs, so that its orphans can be deleted.</summary>
    RecordOfBlobIds,

    /// <summary>A blob that is committed after its ID was sealed still enters the shard index.</summary>
    IndexOfLateBlobs,
}

/// <summary>The parameters of one run of a database cluster.</summary>
internal sealed record ClusterScenario(int Seed)
{
    public const int Nodes = 5;

    public static IReadOnlyList<ErasureCode?> Codes { get; } =
    [null, new(1, 1), new(1, 2), new(2, 1), new(2, 2), new(3, 1), new(3, 2)];

    public Disruptions Disruptions { get; init; }

    /// <summary>The time for which clients and disruptions run.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(45);

    /// <summary>The longest time between two disruptions.</summary>
    public TimeSpan DisruptionInterval { get; init; } = TimeSpan.FromSeconds(8);

    public int DisksPerNode { get; init; } = 2;

    public long DiskBytes { get; init; } = 64 << 20;

    /// <summary>The first code, or null for the automatic one.</summary>
    public ErasureCode? Code { get; init; }

    /// <summary>The share of uploads and downloads that take seconds.</summary>
    public double SlowRate { get; init; } = 0.2;

    /// <summary>The share of requests that copy an object by linking its shards.</summary>
    public double CopyRate { get; init; }

    /// <summary>The share of database requests that fail, and of those that are delayed.</summary>
    public double FaultRate { get; init; }

    public TimeSpan FailAfter { get; init; } = TimeSpan.FromMinutes(15);

    public TimeSpan GracePeriod { get; init; }

    public TimeSpan IndexInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>True to let the recovered cluster come to rest, and then disrupt it again.</summary>
    public bool Rests { get; init; }

    /// <summary>True to send heartbeats at rest as a Raft cluster does.</summary>
    public bool SlowsHeartbeats { get; init; }

    public PoolRule Removed { get; init; }

    /// <summary>Chooses all parameters at random. Each run omits about half of the disruptions, because one can hide the races of another.</summary>
    public static ClusterScenario Generate(int seed)
    {
        var dice = new Scheduler(~seed);
        return new ClusterScenario(seed)
        {
            Disruptions = (Disruptions)dice.Random.Next(1, 2 * (int)Disruptions.Sweeps),
            DisruptionInterval = TimeSpan.FromSeconds(dice.Pick(3, 8)),
            DisksPerNode = dice.Pick(1, 2, 2, 3),
            DiskBytes = dice.Pick(4, 64, 64) << 20,
            Code = dice.Pick(Codes),
            SlowRate = dice.Pick(0.1, 0.4),
            FaultRate = dice.Pick(0, 0.02, 0.05),
            FailAfter = TimeSpan.FromSeconds(dice.Pick(5, 5, 900)),
            GracePeriod = TimeSpan.FromSeconds(dice.Pick(0, 0, 4)),
            CopyRate = dice.Pick(0.1, 0.3),
            IndexInterval = TimeSpan.FromSeconds(dice.Pick(1, 1, 10)),
            Rests = true,
            SlowsHeartbeats = dice.Chance(0.5),
        };
    }

    /// <summary>Returns a scenario in which the rule matters.</summary>
    public static ClusterScenario Provoke(PoolRule rule, int seed)
    {
        var usual = new ClusterScenario(seed)
        {
            DisksPerNode = 1,
            SlowRate = 0.6,
            DisruptionInterval = TimeSpan.FromSeconds(4),
            Duration = TimeSpan.FromSeconds(30),
        };
        return usual with
        {
            // This code needs every disk, so that any outage leaves new blobs incomplete.
            Code = rule == PoolRule.QueueingOfIncompleteWrites ? new ErasureCode(3, 2) : new ErasureCode(2, 1),
            Disruptions = rule switch
            {
                PoolRule.DrainFence or PoolRule.RepairBeforeDrain => Disruptions.Drains,
                PoolRule.QueueingOfIncompleteWrites => Disruptions.UnpluggedDisks,
                PoolRule.CheckOfReturningDisks => Disruptions.LostShards,
                PoolRule.RecordOfBlobIds => Disruptions.Kills,
                _ => Disruptions.None,
            },
        };
    }
}
