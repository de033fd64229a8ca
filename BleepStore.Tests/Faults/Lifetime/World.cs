using System.Collections.Concurrent;
using System.Security.Cryptography;
using BleepStore.Tests.S3.Fuzz;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.Logging;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>What a run needs from its host.</summary>
/// <param name="Postgres">The connection string for <see cref="Layout.SharedDatabase"/>.</param>
/// <param name="Patience">The real time after which a wait counts as a hang.</param>
internal sealed record LifetimeOptions(string? Postgres, TimeSpan Patience)
{
    public Costs Costs { get; } = new();

    /// <summary>Ends the runs in progress, which then count as neither passed nor failed.</summary>
    public CancellationToken Interruption { get; init; }
}

/// <summary>A backup, and the state that restoring it brings back.</summary>
/// <param name="RootKey">The operator's saved copy of the root key, or null if the snapshot includes it.</param>
/// <param name="IsPaused">True if the operator had paused replication.</param>
/// <param name="Users">The users that the configuration declared.</param>
internal sealed record Snapshot(
    string Name,
    S3Model Model,
    DateTimeOffset Time,
    byte[]? RootKey,
    bool IsPaused,
    ModelKey[] Users
);

/// <summary>The state of one run. The model outlives every <see cref="Site"/>.</summary>
internal sealed class World : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly List<Site> _sites = [];
    private readonly ILogger _steps;
    private readonly bool _hasRemoteTier;
    private int _names;

    public World(LifetimePlan plan, LifetimeOptions options)
    {
        Plan = plan;
        Options = options;
        Random = new Random(~plan.Seed);
        _hasRemoteTier = plan.Layout == Layout.SharedDatabase || Chance(40);
        _steps = Log.CreateLogger("run");
        Wait = new Waiter(Clock, options, () => _sites.Exists(site => site.HasPeer));
        Client = new Client(this);
    }

    public LifetimePlan Plan { get; }

    public LifetimeOptions Options { get; }

    /// <summary>The generator of the current step.</summary>
    public Random Random { get; set; }

    public LifetimeClock Clock { get; } = new();

    public DateTimeOffset Now => Clock.GetUtcNow();

    public Waiter Wait { get; }

    public Client Client { get; }

    /// <summary>The steps, the commands and the servers' log lines, in order.</summary>
    public TestLog Log { get; } = new();

    /// <summary>The reasons for which servers wanted to end the process.</summary>
    public ConcurrentQueue<string> Exits { get; } = new();

    public Surroundings Outside { get; } = new();

    public S3Model Model { get; set; } = new();

    /// <summary>The site that clients use.</summary>
    public Site Store { get; set; } = null!;

    public Standby? Standby { get; set; }

    public Snapshot? Backup { get; set; }

    /// <summary>Earlier states that a rewind can return to.</summary>
    public List<(DateTimeOffset Time, S3Model Model)> History { get; } = [];

    /// <summary>Former root secrets, and the keys of users that the configuration no longer declares.</summary>
    public List<ModelKey> Revoked { get; } = [];

    public SlowUpload? SlowUpload { get; set; }

    /// <summary>Returns true for a failure that the manual promises during the current outage. Null while nothing is wrong.</summary>
    public Func<Call, int, bool>? Excuses { get; set; }

    public bool IsMidway { get; private set; }

    /// <summary>True after an event for which the manual says that blobs can be left behind.</summary>
    public bool MayHaveOrphans { get; set; }

    /// <summary>Selects the versions that the current event acts on, for the coverage report.</summary>
    public Func<ModelBucket, string, ModelVersion?, bool> Affects { get; set; } = (_, _, _) => true;

    public bool Has(Features features) => Plan.Has(features);

    public bool Chance(int percent) => Random.Next(100) < percent;

    public bool Chance(Features features, int percent) => Chance(percent) && Has(features);

    public T Pick<T>(params IReadOnlyList<T> values) => values[Random.Next(values.Count)];

    public ModelBucket PickBucket() => Pick<ModelBucket>([.. Model.Buckets.Values]);

    public void Note(string text)
    {
        var line = $"{Now:HH:mm:ss.fff} {text}";
        _steps.Log(LogLevel.Information, default, line, null, static (state, _) => state);
    }

    public string NewName(string kind) => $"{kind}{++_names}";

    public string NewPath(string kind) => _directory.Join(NewName(kind));

    public string NewDirectory(string kind) => Directory.CreateDirectory(NewPath(kind)).FullName;

    /// <summary>Runs share one PostgreSQL server, so the name includes the run's directory.</summary>
    public string NewDatabase() => NewName("metadata") + "_" + TestBucket.Md5(FuzzWorld.Utf8(_directory.Path))[..12];

    public string? NewTierLocation()
    {
        if (!Has(Features.Tier))
        {
            return null;
        }

        return _hasRemoteTier ? NewName("tier") + "/" : NewDirectory("tier");
    }

    public async Task StartAsync()
    {
        if (Plan.Layout == Layout.SharedDatabase || (_hasRemoteTier && Has(Features.Tier)))
        {
            await Outside.StartProviderAsync();
        }

        if (Has(Features.Notifications))
        {
            await Outside.StartSinkAsync();
        }

        var first = new SiteSettings(Plan.Layout, "", "")
        {
            InlineThreshold = Plan.IsTour ? 64 : Pick(0, 64, 4096),
            PackThreshold = Plan.IsTour ? 8192 : Pick(0, 8192, 256 << 10),
            GracePeriod = Pick("0", "0", "12m"),
            Users = Has(Features.Users) ? [AccessSteps.DrawDeclaredUser(this)] : [],
        };
        Store = AddSite("store", Relocate(first, Plan.Layout));
        Note($"{Plan.Name}: {Plan.Features}; {Store.Settings}");
        await StartEmptyAsync(Store);
    }

    /// <summary>Returns the same configuration with new, empty places for everything.</summary>
    public SiteSettings Relocate(SiteSettings settings, Layout layout) =>
        settings with
        {
            Layout = layout,
            Home = NewDirectory("data"),
            Database = NewDatabase(),
            Engine = layout == Layout.SharedDatabase ? "postgres" : Pick("sqlite", "sqlite", "local"),
            Disks =
            [
                .. Enumerable.Range(0, layout == Layout.Pool ? Pick(3, 4, 4, 6) : 0).Select(_ => NewDirectory("disk")),
            ],
            BlobPrefix = NewName("blobs") + "/",
            TierLocation = NewTierLocation(),
            BackupTarget = NewPath("backups"),
            BackupPassword = Plan.EncryptsBackups ? "the-backup-password" : null,
            EncryptsByDefault = false,
        };

    public Site AddSite(string role, SiteSettings settings)
    {
        _sites.Add(new Site(this, NewName(role), settings));
        return _sites[^1];
    }

    /// <summary>Starts a new installation. Servers that share a database need a root key from the operator.</summary>
    public async Task StartEmptyAsync(Site site)
    {
        if (site.Settings.Layout == Layout.SharedDatabase)
        {
            var key = RandomNumberGenerator.GetHexString(64, lowercase: true);
            await File.WriteAllTextAsync(site.Settings.RootKeyFile, key, TestContext.Current.CancellationToken);
        }

        await site.StartAsync();
    }

    /// <summary>Lets clients work in the middle of an event. The upload that started before the event ends first.</summary>
    public async Task MidwayAsync()
    {
        await FinishSlowUploadAsync();
        var kinds = StepKinds
            .Requests.Where(kind => kind.IsMidway && Has(kind.Needs))
            .SelectMany(kind => Enumerable.Repeat(kind, kind.Weight))
            .ToList();
        IsMidway = true;
        for (var left = Random.Next(2, 8); left > 0; left--)
        {
            await Pick<StepKind>(kinds).RunAsync(this);
        }

        IsMidway = false;
    }

    public async Task FinishSlowUploadAsync()
    {
        using var upload = SlowUpload;
        SlowUpload = null;
        await (upload?.FinishAsync() ?? Task.CompletedTask);
    }

    /// <summary>Skips more time than servers that share a database tolerate between two heartbeats, so the peer is stopped for it.</summary>
    public async Task PassAsync(TimeSpan span)
    {
        await Store.StopPeerAsync();
        Note($"{span} pass");
        Clock.Advance(span);
    }

    public async ValueTask DisposeAsync()
    {
        SlowUpload?.Dispose();
        Client.Dispose();
        foreach (var site in _sites)
        {
            await site.DisposeAsync();
        }

        await (Standby?.DisposeAsync() ?? ValueTask.CompletedTask);
        await Outside.DisposeAsync();
        _directory.Dispose();
    }
}
