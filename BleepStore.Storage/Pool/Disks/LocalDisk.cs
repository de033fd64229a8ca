using System.Collections.Concurrent;
using BleepStore.Storage.Local;
using BleepStore.Storage.Local.Packs;

namespace BleepStore.Storage.Pool.Disks;

/// <summary>
/// A disk of this node. It stores each shard as a blob of <see cref="LocalObjectStorage"/>. When the disk fails and is reopened, this
/// object stays the same and gets a new <see cref="DiskSession"/>.
/// </summary>
internal sealed class LocalDisk(KnownDisk known, LocalDiskSettings settings) : ILocalDisk
{
    private readonly ConcurrentDictionary<BlobId, ShardLock> _locks = new();
    private readonly DamagedLinks _damagedLinks = new(settings.Time);
    private volatile State _state = new(known, Replaces: default, Session: null, "The disk has not responded yet.");

    public DiskId Id { get; } = known.Id;

    public DiskStatus Status
    {
        get
        {
            var (place, replaces, session, problem) = _state;
            problem ??= session!.Health.Problem;
            var writeProblem = problem is null ? session!.Health.WriteProblem : null;
            var availableBytes = problem is null ? session!.AvailableBytes : 0;
            var reserves = problem is null ? session!.Reserves : default;
            return new DiskStatus(settings.Node, place.Path)
            {
                Zone = settings.Zone,
                Device = session?.Device ?? "",
                Mount = session?.Mount,
                Problem = problem,
                WriteProblem = writeProblem,
                IsUnchecked = problem is null && !session!.Generation.IsChecked,
                Errors = Errors.Counts,
                TotalBytes = session?.TotalBytes ?? 0,
                AvailableBytes = availableBytes,
                Reserves = reserves,
                HasLegacyBlobs = place.HasLegacyBlobs,
                Replaces = replaces,
                Generation = session?.Generation.Value ?? 0,
            };
        }
    }

    public bool IsChecked => Session?.Generation.IsChecked == true;

    public bool IsIdle => Session?.Health.IsIdle != false;

    public bool IsWaking => Session?.Health.IsWaking == true;

    public DiskErrorCounter Errors { get; } = new();

    /// <summary>The directory in which the disk was last seen.</summary>
    public KnownDisk Known => _state.Place;

    /// <summary>The open session, or null while the disk is offline.</summary>
    public DiskSession? Session => _state.Session is { Health.Problem: null } session ? session : null;

    public void Attach(DiskIdentity identity, DiskSession session) =>
        _state = new State(
            new KnownDisk(Id, session.Root.Path, identity.HasLegacyBlobs),
            identity.Replaces,
            session,
            Problem: null
        );

    public void MarkChecked(long generation, long recorded)
    {
        if (Session?.Generation is { } current && current.Value == generation)
        {
            current.MarkChecked(recorded);

            // The generation of an idle disk does not advance.
            Session?.Health.RecordUse();
        }
    }

    /// <summary>Updates the reason why the disk is offline. Does nothing if the disk is online.</summary>
    public void Explain(string problem)
    {
        var state = _state;
        if (state.Session is not { Health.Problem: null })
        {
            Interlocked.CompareExchange(ref _state, state with { Problem = problem }, state);
        }
    }

    /// <summary>
    /// Checks that the disk is mounted, and then runs file system calls on the disk's threads. The calls may still be running when this
    /// method throws.
    /// </summary>
    /// <exception cref="StorageUnavailableException">The disk is offline or returned an error.</exception>
    public async ValueTask UseRootAsync(Action<StorageRoot> calls, CancellationToken cancellationToken)
    {
        var session = GetSession();
        await session.RunAsync(
            () =>
            {
                session.Files.RequireMounted();
                calls(session.Root);
            },
            cancellationToken
        );
    }

    public async ValueTask<string> WriteAsync(
        BlobId shard,
        Stream content,
        long? length,
        bool isRepair,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (isRepair)
        {
            await WaitForLockAsync(shard, cancellationToken);
        }

        var session = GetClaimedSession();
        session.Health.BeginWrite();
        var locator =
            length <= settings.Packs.Threshold
                ? await TryAppendAsync(session, shard, content, length.Value, isRepair, cancellationToken)
                : null;
        if (locator is null)
        {
            await new DiskFileWrite(session, shard, length, settings.CrashPoints).WriteAsync(
                content,
                isRepair,
                cancellationToken
            );
        }

        session.Generation.OnWritten();
        if (isRepair)
        {
            session.Health.Errors.OnRewritten(shard);
        }

        return locator ?? "";
    }

    public async ValueTask<Stream?> OpenAsync(
        Shard shard,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, shard.Length - offset);
        cancellationToken.ThrowIfCancellationRequested();
        var session = GetSession();
        session.Health.RecordUse();
        return await DiskReadStream.OpenAsync(session, ToBlob(shard), offset, length, _damagedLinks, cancellationToken);
    }

    public async ValueTask<ShardState> VerifyAsync(Shard shard, CancellationToken cancellationToken)
    {
        using var uncached = UncachedReads.Require();
        return await ReadToEndAsync(shard, cancellationToken);
    }

    public async ValueTask<bool> TryLinkAsync(Shard source, BlobId link, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var session = GetClaimedSession();
        var size = BlobLayout.InBlocks(BlobLayout.StoredLength(source.Length));
        var isLinked = false;
        await session.AdmitAsync(size, SpaceClaim.Write, cancellationToken);
        try
        {
            // A canceled wait would let the caller's deletion overtake the link.
            await session.RunAsync(Link, CancellationToken.None);
        }
        finally
        {
            session.Space.Settle(size);
        }

        // Verify the link, because a repair can replace the source at any time.
        if (!isLinked || await ReadToEndAsync(source with { Id = link }, cancellationToken) != ShardState.Intact)
        {
            return false;
        }

        await session.WaitAsync(SyncAsync(), cancellationToken);
        session.Generation.OnWritten();
        return true;

        void Link()
        {
            session.Files.RequireMounted();
            isLinked = source.Locator.Length == 0 && session.Storage.Shared.TryLink(source.Id, link);
            if (isLinked)
            {
                settings.CrashPoints.Hit(BlobCrashPoints.Linked);
            }
        }

        async Task SyncAsync() => await session.Storage.SyncLinkAsync(link);
    }

    public async ValueTask<IReadOnlyList<Shard>> ListLinksAsync(Shard shard, CancellationToken cancellationToken)
    {
        var session = GetSession();
        var links = new List<BlobId>();
        await session.RunAsync(() => links.AddRange(session.Storage.Shared.ListLinks(shard.Id)), cancellationToken);
        return [.. links.Select(id => new Shard(id, "", shard.Length))];
    }

    public IReadOnlyList<Shard> TakeDamagedLinks() => _damagedLinks.Take();

    public async ValueTask DeleteAsync(Shard shard, CancellationToken cancellationToken)
    {
        var session = GetWritableSession();
        if (session.Root.IsReadOnly)
        {
            throw new StorageUnavailableException($"Disk {Known.Path} is not open for writing.");
        }

        // Check the mount before and after the deletion. The first check detects a different disk mounted at this path. That disk may hold
        // its own replica of the blob, which must not be deleted. The second check detects an unmount during the deletion, which would make
        // the file look already deleted.
        await session.RunAsync(session.Files.RequireMounted, cancellationToken);
        await session.WaitAsync(RemoveAsync(), cancellationToken);
        await session.RunAsync(session.Files.RequireMounted, cancellationToken);

        async Task RemoveAsync() => await session.Storage.DeleteAsync(ToBlob(shard), cancellationToken);
    }

    public IAsyncEnumerable<Shard> ListAsync(CancellationToken cancellationToken) =>
        DiskListing.ListAsync(GetSession, withLengths: true, cancellationToken);

    public IAsyncEnumerable<Shard> ListNamesAsync(CancellationToken cancellationToken) =>
        DiskListing.ListAsync(GetSession, withLengths: false, cancellationToken);

    public async ValueTask<IDisposable> LockAsync(BlobId shard, CancellationToken cancellationToken)
    {
        var held = new ShardLock(_locks, shard);
        while (!_locks.TryAdd(shard, held))
        {
            await WaitForLockAsync(shard, cancellationToken);
        }

        return held;
    }

    private static StoredBlob ToBlob(Shard shard) =>
        new(
            shard.Id,
            LocalObjectStorage.BackendName,
            shard.Locator,
            shard.Length,
            BlobLayout.StoredLength(shard.Length)
        );

    private static async ValueTask<string?> TryAppendAsync(
        DiskSession session,
        BlobId shard,
        Stream content,
        long length,
        bool isRepair,
        CancellationToken cancellationToken
    )
    {
        var packs = session.Storage.Packs;
        var size = PackLayout.EntryLength(length);
        await session.AdmitAsync(size, isRepair ? SpaceClaim.Rebuild : SpaceClaim.Write, cancellationToken);
        try
        {
            if (await packs.TryBufferAsync(shard, content, length, cancellationToken) is not { } append)
            {
                return null;
            }

            append.MayExist = isRepair;
            var appended = packs.AppendAsync(append, cancellationToken);
            await session.WaitAsync(appended, cancellationToken);
            return (await appended).Locator;
        }
        finally
        {
            session.Space.Settle(size);
        }
    }

    private static async ValueTask CloseUnlinkedPackAsync(
        DiskSession session,
        Shard shard,
        CancellationToken cancellationToken
    )
    {
        Pack? unlinked = null;
        await session.RunAsync(() => unlinked = session.Storage.Packs.FindUnlinked(ToBlob(shard)), cancellationToken);
        if (unlinked is not null)
        {
            await session.WaitAsync(CloseAsync(), cancellationToken);
        }

        async Task CloseAsync() => await session.Storage.Packs.CloseAsync(unlinked);
    }

    private async ValueTask<ShardState> ReadToEndAsync(Shard shard, CancellationToken cancellationToken)
    {
        await WaitForLockAsync(shard.Id, cancellationToken);
        var session = GetSession();
        try
        {
            if (shard.Locator.Length > 0)
            {
                await CloseUnlinkedPackAsync(session, shard, cancellationToken);
            }

            await using var content = await DiskReadStream.OpenAsync(
                session,
                ToBlob(shard),
                0,
                shard.Length,
                _damagedLinks,
                cancellationToken
            );
            if (content is null)
            {
                return ShardState.Missing;
            }

            await content.SkipToEndAsync(cancellationToken);
            return ShardState.Intact;
        }
        catch (BlobCorruptException)
        {
            return ShardState.Corrupt;
        }
    }

    private DiskSession GetSession() =>
        Session ?? throw new StorageUnavailableException($"Disk {Known.Path} is offline. {Status.Problem}");

    private DiskSession GetWritableSession() =>
        GetSession() is var session && session.Health.WriteProblem is { } problem
            ? throw new StorageUnavailableException($"Disk {Known.Path} is read-only. {problem}")
            : session;

    private DiskSession GetClaimedSession() =>
        GetWritableSession() is { Root.Boot: not null } session
            ? session
            : throw new StorageUnavailableException($"Disk {Known.Path} is not open for writing.");

    private Task WaitForLockAsync(BlobId shard, CancellationToken cancellationToken) =>
        _locks.TryGetValue(shard, out var held) ? held.Task.WaitAsync(cancellationToken) : Task.CompletedTask;

    /// <summary>The fields that change together when the disk is opened or lost.</summary>
    /// <param name="Problem">
    /// The reason why the disk is offline. If null, the session's health determines whether the disk is online.
    /// </param>
    private sealed record State(KnownDisk Place, DiskId Replaces, DiskSession? Session, string? Problem);

    private sealed class ShardLock(ConcurrentDictionary<BlobId, ShardLock> locks, BlobId shard)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously),
            IDisposable
    {
        public void Dispose()
        {
            locks.TryRemove(KeyValuePair.Create(shard, this));
            TrySetResult();
        }
    }
}
