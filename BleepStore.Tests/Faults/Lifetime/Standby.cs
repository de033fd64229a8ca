using System.Text.Json.Nodes;
using BleepStore.Tests.S3.Fuzz;
using BleepStore.Tests.Storage.Gateways;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>A second site that the store replicates to, as the failover runbook sets it up.</summary>
internal sealed class Standby(World world, Site site) : IAsyncDisposable
{
    private static readonly string[] Prefixes = ["doc/", LifecycleModel.Cooling];

    // The model replaces a version's record whenever the version changes.
    private readonly HashSet<ModelVersion> _compared = new(ReferenceEqualityComparer.Instance);
    private ModelKey? _replicator;

    public Site Site => site;

    public FaultProxy Link { get; } = new(site.Server.Endpoint);

    /// <summary>True if the standby has changes that a restore of the store has lost.</summary>
    public bool IsAhead { get; set; }

    /// <summary>True from the operator's pause until the operator resumes.</summary>
    public bool IsPaused { get; set; }

    private IEnumerable<ModelBucket> Buckets => world.Model.Buckets.Values.Where(IsSource);

    /// <summary>The keys that expire are not replicated, because their expiration would not be.</summary>
    public static bool Replicates(ModelBucket bucket, string key) =>
        bucket.Settings.ContainsKey("replication")
        && Array.Exists(Prefixes, prefix => key.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Returns what a standby holds of a bucket.</summary>
    public static ModelBucket ReplicaOf(ModelBucket bucket)
    {
        var replica = bucket.CopyAs(bucket.Name);
        replica.Uploads.Clear();
        replica.Change(
            (key, version) =>
                Replicates(bucket, key) && version.Encryption != ModelEncryption.Customer
                    ? version with
                    {
                        Class = ModelVersion.Standard,
                        RestoredUntil = default,
                    }
                    : null
        );
        return replica;
    }

    /// <summary>Starts an empty standby in place of the current one, and fills it.</summary>
    public static async Task CreateAsync(World world)
    {
        await (world.Standby?.Site.DisposeAsync() ?? ValueTask.CompletedTask);
        await (world.Standby?.DisposeAsync() ?? ValueTask.CompletedTask);
        var site = world.AddSite("standby", world.Relocate(world.Store.Settings, world.Plan.StandbyLayout));
        await world.StartEmptyAsync(site);
        var standby = world.Standby = new Standby(world, site);
        foreach (var bucket in standby.Buckets)
        {
            await BucketRequests.CreateAtAsync(world, site, bucket);
        }

        await standby.ConnectAsync();
    }

    /// <summary>Defines the target at the store, and sends what the standby lacks.</summary>
    public async Task ConnectAsync()
    {
        await RotateKeyAsync();
        foreach (var bucket in Buckets)
        {
            if (bucket.Settings.ContainsKey("replication"))
            {
                await ResyncAsync(bucket);
                continue;
            }

            var rules = Prefixes.Select(
                (prefix, index) =>
                    $"""
                        <Rule><ID>rule{index}</ID><Priority>{index}</Priority><Status>Enabled</Status><Filter><Prefix>{prefix}</Prefix></Filter>
                        <DeleteMarkerReplication><Status>Enabled</Status></DeleteMarkerReplication><DeleteReplication><Status>Enabled</Status></DeleteReplication>
                        <SourceSelectionCriteria><ReplicaModifications><Status>Enabled</Status></ReplicaModifications></SourceSelectionCriteria>
                        <Destination><Bucket>arn:bleepstore:replication::peer:{bucket.Name}</Bucket></Destination></Rule>
                        """
            );
            var document =
                $"<ReplicationConfiguration><Role>arn:aws:iam::123456789012:role/unused</Role>{string.Concat(rules)}</ReplicationConfiguration>";
            await BucketRequests.SetAsync(
                world,
                bucket,
                "replication",
                new ModelSetting(document, $"peer:{bucket.Name}")
            );
            await world.Store.RunAsync("replication", "backfill", bucket.Name, "--replicas", "--wait");
        }

        await VerifyAsync();
    }

    /// <summary>Gives the store a new key for the standby, and then revokes the old one.</summary>
    public async Task RotateKeyAsync()
    {
        var old = _replicator;
        _replicator = await AccessSteps.CreateUserAsync(world, site);
        var file = world.NewPath("secret");
        await File.WriteAllTextAsync(file, _replicator.Secret, TestContext.Current.CancellationToken);
        string[] replace = Buckets.Any(bucket => bucket.Settings.ContainsKey("replication")) ? ["--replace"] : [];
        await world.Store.RunAsync([
            "replication",
            "target",
            "add",
            "peer",
            Link.Endpoint.ToString(),
            "--remote-access-key",
            _replicator.AccessKey,
            "--remote-secret-file",
            file,
            .. replace,
        ]);
        if (old is not null)
        {
            await site.RunAsync("user", "key", "delete", old.AccessKey);
        }
    }

    public static async Task<JsonNode[]> ReadStatusAsync(Site source) =>
        [
            .. (await source.RunAsync("replication", "status", "--json")).Json["destinations"]!
                .AsArray()
                .OfType<JsonNode>(),
        ];

    public Task AwaitAsync() => world.Store.RunAsync("replication", "status", "--wait", "--json");

    public Task PauseAsync()
    {
        IsPaused = true;
        return world.Store.RunAsync("replication", "pause");
    }

    public async Task ResumeAsync()
    {
        await ComparePauseAsync();
        await world.Store.RunAsync("replication", "resume");
        IsPaused = false;
    }

    public async Task ComparePauseAsync()
    {
        foreach (var destination in await ReadStatusAsync(world.Store))
        {
            BrokenClaimException.Require(
                ((string?)destination["state"] == "paused") == IsPaused,
                IsPaused ? "an operator's pause lasts" : "a healthy store has no paused replication",
                destination.ToJsonString()
            );
        }
    }

    /// <summary>
    /// Waits for the backlog, and sometimes pauses or cuts the link and builds a new backlog for a successor to inherit. That one has no
    /// permanent deletions, because backups and exports omit them. The claim of the successor ends the interruption.
    /// </summary>
    public async Task PrepareHandOverAsync()
    {
        await AwaitAsync();
        if (world.Chance(70))
        {
            if (world.Chance(50))
            {
                await PauseAsync();
            }
            else
            {
                world.Note("the standby is unreachable");
                Link.Mode = ProviderFaultMode.Away;
            }

            var bucket = world.Model.Buckets[BucketRequests.Versioned];
            await ObjectRequests.PutAsync(world, bucket, "doc/a", Versions.Draw(world, bucket));
            await ObjectRequests.DeleteAsync(world, bucket, "doc/a/b");
            await (world.Has(Features.Tags) ? ObjectRequests.TagAsync(world) : Task.CompletedTask);
        }
    }

    /// <summary>Checks that everything has arrived when <c>replication status --wait</c> says so.</summary>
    public async Task CompareAsync()
    {
        await AwaitAsync();
        await CompareNowAsync(world.Model);
        await world.Wait.UntilAsync("the replication status agrees with the standby", FindFalseStatusAsync);
    }

    public async Task CompareNowAsync(S3Model model)
    {
        var comparison = new Comparison(world, site);
        foreach (var bucket in model.Buckets.Values.Where(IsSource))
        {
            var replica = ReplicaOf(bucket);
            BrokenClaimException.RequireNone(
                await comparison.FindListingDifferenceAsync(replica),
                "the standby has the replicated versions"
            );
            foreach (var (key, version) in replica.Versions.Where(entry => !entry.Version.IsMarker).ToList())
            {
                if (_compared.Add(bucket.Version(key, version.Id)!))
                {
                    await comparison.CompareVersionAsync(replica, key, version);
                }
            }
        }
    }

    /// <summary>Checks that the product's own comparison finds exactly the versions that cannot be replicated.</summary>
    public async Task VerifyAsync()
    {
        await AwaitAsync();
        foreach (var bucket in Buckets)
        {
            await world.Store.ExpectAsync(
                HasLeftOut(bucket) ? 1 : 0,
                "replication",
                "verify",
                bucket.Name,
                "--replicas",
                "--read-data"
            );
        }
    }

    public Task ResyncAsync(ModelBucket bucket) =>
        world.Store.ExpectAsync(HasLeftOut(bucket) ? 1 : 0, "replication", "resync", bucket.Name, "--replicas");

    /// <summary>Follows "Recover later writes" in the move guide, for an operator who needs none of them.</summary>
    public async Task AcceptLossAsync()
    {
        foreach (var bucket in Buckets)
        {
            await world.Store.TryAsync(["replication", "verify", bucket.Name]);
            await world.Store.TryAsync(["replication", "resync", bucket.Name]);
        }

        await AwaitAsync();
    }

    public ValueTask DisposeAsync() => Link.DisposeAsync();

    private static bool IsSource(ModelBucket bucket) =>
        bucket.Name is BucketRequests.Versioned or BucketRequests.Locked;

    private static bool HasLeftOut(ModelBucket bucket) =>
        bucket.Versions.Any(entry =>
            Replicates(bucket, entry.Key) && entry.Version.Encryption == ModelEncryption.Customer
        );

    private async Task<string?> FindFalseStatusAsync()
    {
        foreach (var status in await ReadStatusAsync(world.Store))
        {
            var bucket = world.Model.Buckets[(string)status["bucket"]!];
            var differing = bucket.Keys.Keys.Count(key =>
                Replicates(bucket, key) && bucket.Current(key)?.Encryption == ModelEncryption.Customer
            );
            var isUpToDate = (bool)status["is_up_to_date"]!;
            BrokenClaimException.Require(
                !isUpToDate || differing == 0,
                "no key differs at a destination that is up to date",
                status.ToJsonString()
            );
            if (
                (string?)status["state"] != "active"
                || (long)status["differing"]! != differing
                || (differing == 0 && !isUpToDate)
            )
            {
                return $"{differing} keys differ: {status.ToJsonString()}";
            }
        }

        return null;
    }
}
