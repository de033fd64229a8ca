using System.Diagnostics.CodeAnalysis;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Storage;
using BleepStore.Storage.Tiers;

namespace BleepStore.Maintenance.Tiering;

/// <summary>
/// Proves that a tier's location belongs to this metadata, with an ownership token of its own (ADR 52). A clone or an outdated copy of the
/// metadata can read the tier, but changes nothing there. Thread-safe.
/// </summary>
/// <param name="primary">The ownership of primary storage. Metadata that does not own that storage owns no tier either.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore never allocates a wait handle.")]
[SuppressMessage("Usage", "CA2213", Justification = "The semaphore never allocates a wait handle.")]
internal sealed class TierOwnership(TierDefinition tier, TierConnector connect, IMetadataStore metadata, StorageOwnership primary, TimeProvider time)
    : ITierGuard
{
    private static readonly TimeSpan RenewalAfterWrites = TimeSpan.FromSeconds(5);

    // An exact copy of the metadata passes as the owner until the next renewal.
    private static readonly TimeSpan IdleRenewal = TimeSpan.FromMinutes(1);

    // A running owner renews its token several times within this period.
    private static readonly TimeSpan OwnerSilence = TimeSpan.FromMinutes(5);

    private readonly SemaphoreSlim _gate = new(1);
    private readonly TierWriters _writers = new(metadata, tier.Name, time);
    private volatile Connection? _connection;
    private volatile IObjectStorage? _storage;
    private volatile bool _hasWrites;
    private volatile uint _recordedBoot;
    private (OwnershipToken? Token, long Since)? _renewal;
    private (OwnershipToken? Token, long? ChangedAt) _foreign;

    public IObjectStorage? Storage => _storage;

    public bool IsReadOnly => primary.Settings.IsReadOnly;

    /// <summary>True if blobs were written since the token was last replaced.</summary>
    public bool HasWrites => _hasWrites;

    private bool HasRunningOwner => _foreign.ChangedAt is { } changedAt && time.GetElapsedTime(changedAt) < OwnerSilence;

    private string ClaimCommand => $"bleepstore storage claim --tier {tier.Name}";

    private string Missing => $"{tier.Location} has no owner.json file, although the store has used this tier. Check the mount, the bucket and the prefix. "
        + $"If the tier's data is lost, or only that file, run '{ClaimCommand} --force'.";

    public async ValueTask<TierVerdict> CheckAsync(CancellationToken cancellationToken)
    {
        await _gate.WaitAsync(cancellationToken);
        try
        {
            if ((await FindLocationProblemAsync(acceptsEmpty: false, cancellationToken) ?? FindMismatch()) is { } problem)
            {
                return new TierVerdict(problem, IsOwned: false);
            }

            if (!IsReadOnly)
            {
                await RenewIfDueAsync(_connection!, cancellationToken);
            }

            return FindMismatch() is { } mismatch ? new TierVerdict(mismatch, IsOwned: false) : await CompareServersAsync(cancellationToken);
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Makes this metadata the tier's owner on an operator's request. Returns the reason if that is impossible.</summary>
    /// <param name="acceptsEmpty">True to accept a location without an owner file, even if the metadata references blobs in the tier.</param>
    public async ValueTask<string?> ClaimAsync(bool acceptsEmpty, CancellationToken cancellationToken)
    {
        await _gate.WaitAsync(cancellationToken);
        try
        {
            if (!await primary.VerifyAsync(cancellationToken))
            {
                return "This metadata does not own the primary storage. Run 'bleepstore storage status'.";
            }

            if (await FindLocationProblemAsync(acceptsEmpty, cancellationToken) is { } problem)
            {
                return problem;
            }

            if (HasRunningOwner)
            {
                return $"Another copy of the store has used {tier.Location} within five minutes, and a claim would let this one delete its data. "
                    + "See docs/reference/tiering.md#leave-a-shared-tier.";
            }

            // Another copy of the metadata may reference blobs that these boots wrote.
            var connection = _connection!;
            if (connection.Ownership.Cause is not null)
            {
                foreach (var writer in (await _writers.ListAsync(cancellationToken)).Values)
                {
                    await _writers.RemoveAsync(writer, cancellationToken);
                }

                _recordedBoot = 0;
            }

            await connection.Location.PrepareAsync(metadata.StoreId, cancellationToken);
            return await connection.Ownership.ClaimAsync(cancellationToken) && await connection.Ownership.RenewAsync(cancellationToken)
                ? null
                : "Another database has claimed the tier in the meantime.";
        }
        finally
        {
            _gate.Release();
        }
    }

    public async ValueTask PrepareWriteAsync(BlobId blob, CancellationToken cancellationToken)
    {
        if (primary.Mismatch is not null || _connection is not { } connection)
        {
            throw new StorageUnavailableException($"Tier {tier.Name} is unavailable. Run 'bleepstore storage status'.");
        }

        await connection.Location.PrepareAsync(metadata.StoreId, cancellationToken);
        if (blob.Boot != _recordedBoot)
        {
            await _writers.AddAsync(blob.Node, blob.Boot, cancellationToken);
            _recordedBoot = blob.Boot;
        }

        _hasWrites = true;
    }

    public ValueTask DisposeAsync() => DisconnectAsync();

    /// <summary>Connects and reads the owner file. Returns null if the location is this tier's, or may become it.</summary>
    private async ValueTask<string?> FindLocationProblemAsync(bool acceptsEmpty, CancellationToken cancellationToken)
    {
        var connection = _connection ??= await ConnectAsync(acceptsEmpty || !await HoldsBlobsAsync(cancellationToken), cancellationToken);
        var problem = connection is null ? Missing
            : connection.Location.StoreId is { } other && other != metadata.StoreId
                ? $"{tier.Location} belongs to another store ({other}). Give the tier an empty location."
            : await ReadOwnerAsync(connection.Ownership, acceptsEmpty, cancellationToken);
        if (problem is null)
        {
            _storage = connection!.Location.Storage;
        }
        else
        {
            await DisconnectAsync();
        }

        return problem;
    }

    private async ValueTask<string?> ReadOwnerAsync(StorageOwnership ownership, bool acceptsEmpty, CancellationToken cancellationToken)
    {
        var isOwned = await ownership.VerifyAsync(cancellationToken);
        if (ownership.Marker!.Slot != ownership.Settings.Slot)
        {
            var user = ownership.Marker.Slot.StartsWith("tier ", StringComparison.Ordinal) ? ownership.Marker.Slot : "primary storage";
            return $"{tier.Location} is the location of {user}. Each tier needs its own location, and keeps its name.";
        }

        var token = ownership.Marker.Token;
        _foreign = isOwned ? default : (token, _foreign.Token is null || _foreign.Token == token ? _foreign.ChangedAt : time.GetTimestamp());
        if (token != OwnershipToken.None || acceptsEmpty)
        {
            return null;
        }

        if (await HoldsBlobsAsync(cancellationToken))
        {
            return Missing;
        }

        // An empty tier may get a new location, unless another server could still write to the old one.
        if (!isOwned && !IsReadOnly && primary.Mismatch is null && await IsOnlyUserAsync(cancellationToken))
        {
            await ownership.InitializeAsync(isNewStorage: true, cancellationToken);
        }

        return null;
    }

    private string? FindMismatch()
        => primary.Mismatch is not null ? "This metadata does not own the primary storage, so the tier is only read. Run 'bleepstore storage status'."
            : _connection!.Ownership.Cause is { } cause
                ? $"{cause} The tier is only read. If no other copy of the store needs the data in {tier.Location}, run '{ClaimCommand}'. "
                    + "Otherwise, see docs/reference/tiering.md#leave-a-shared-tier."
            : null;

    private async ValueTask RenewIfDueAsync(Connection connection, CancellationToken cancellationToken)
    {
        await connection.Location.PrepareAsync(metadata.StoreId, cancellationToken);
        var (token, hadWrites) = (connection.Ownership.Marker!.Token, _hasWrites);
        if (_renewal is { } last && token != OwnershipToken.None)
        {
            // A renewal by another server counts too, but not for this server's writes.
            _renewal = last.Token is null ? (token, last.Since) : last.Token == token || hadWrites ? last : (token, time.GetTimestamp());
            if (time.GetElapsedTime(_renewal.Value.Since) < (hadWrites ? RenewalAfterWrites : IdleRenewal))
            {
                return;
            }
        }

        try
        {
            (_hasWrites, _renewal) = (false, null);
            await connection.Ownership.RenewAsync(cancellationToken);
            _renewal = (null, time.GetTimestamp());
        }
        catch (Exception e) when (e is StorageFullException or MetadataFullException && token != OwnershipToken.None)
        {
            // The previous token stays valid, and deletions must be able to free space.
        }
    }

    private async ValueTask<TierVerdict> CompareServersAsync(CancellationToken cancellationToken)
    {
        var servers = metadata.IsShared ? (await metadata.ListServersAsync(cancellationToken)).Servers : [];
        return servers.FirstOrDefault(server => server.Tiers?.Split(' ').Contains(tier.Fingerprint, StringComparer.Ordinal) != true) is { } other
            ? new TierVerdict(
                $"The server {other.Node ?? other.Name} (process {other.ProcessId}) lacks the tier, or has another location for it. "
                    + "Nothing is written to the tier until every server has the same storage.tiers setting.",
                IsOwned: true)
            { IsMissingOnPeer = true }
            : TierVerdict.Usable;
    }

    private async ValueTask<bool> IsOnlyUserAsync(CancellationToken cancellationToken)
    {
        var servers = metadata.IsShared ? (await metadata.ListServersAsync(cancellationToken)).Servers : [];
        return servers.Count(server => $" {server.Tiers}".Contains($" {tier.Name}:", StringComparison.Ordinal)) <= 1;
    }

    private async ValueTask<bool> HoldsBlobsAsync(CancellationToken cancellationToken)
        => (await metadata.ListBackendsAsync(cancellationToken)).Contains(StorageTier.BackendPrefix + tier.Name);

    private async ValueTask<Connection?> ConnectAsync(bool mayCreate, CancellationToken cancellationToken)
    {
        if (await connect(mayCreate && !IsReadOnly && primary.Mismatch is null, cancellationToken) is not { } location)
        {
            return null;
        }

        var settings = new OwnershipSettings(primary.Settings.Database, tier.Location)
        {
            Tier = tier.Name,
            IsRemote = tier.Kind != "local",
            IsReadOnly = IsReadOnly,
            Predecessor = primary.Settings.Predecessor,
        };
        return new Connection(location, new StorageOwnership(metadata, location.OwnerFile, settings, time));
    }

    private async ValueTask DisconnectAsync()
    {
        var connection = _connection;
        (_storage, _connection, _renewal, _foreign) = (null, null, null, default);
        await (connection?.Location.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private sealed record Connection(ITierLocation Location, StorageOwnership Ownership);
}
