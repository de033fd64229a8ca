using System.Collections.Immutable;
using System.Runtime.CompilerServices;

namespace BleepStore.Storage.Tiers;

/// <summary>
/// One tier (ADR 52). It connects on demand, so an outage never delays startup. Whatever the latest check does not allow fails with
/// <see cref="StorageUnavailableException"/>. Thread-safe.
/// </summary>
internal sealed class StorageTier(TierDefinition definition, ITierGuard guard, TimeProvider time) : IObjectStorage
{
    /// <summary>Precedes the tier's name in <see cref="StoredBlob.Backend"/>.</summary>
    public const string BackendPrefix = "tier:";

    // A provider's retries take up to a minute, which is longer than clients wait.
    private static readonly TimeSpan OutageReadLimit = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan UncheckedReadLimit = TimeSpan.FromSeconds(15);

    private readonly TierChecks _checks = new(guard, time);

    public TierDefinition Definition => definition;

    public ITierGuard Guard => guard;

    /// <summary>The tier's name. Unlike in other backends, it differs from <see cref="Backend"/>.</summary>
    public string Name => definition.Name;

    /// <summary>The <see cref="StoredBlob.Backend"/> of the tier's blobs.</summary>
    public string Backend { get; } = BackendPrefix + definition.Name;

    public ImmutableArray<string> Classes => definition.Classes;

    public string Kind => definition.Kind;

    public string Location => definition.Location;

    /// <summary>What the latest check found wrong, or null if the tier is fully usable.</summary>
    public string? Problem => _checks.Verdict.Problem;

    /// <summary>True if the latest check proved that the location belongs to this metadata.</summary>
    public bool IsOwned => _checks.Verdict.IsOwned;

    /// <summary>True if the latest check found the tier at its location, owned or not. A failed read then concerns only that blob.</summary>
    public bool IsReadable => _checks.Verdict is { IsOwned: true } or { IsForeign: true };

    /// <inheritdoc cref="TierVerdict.IsFull"/>
    public bool IsFull => _checks.Verdict.IsFull;

    /// <inheritdoc cref="TierVerdict.IsHeldBack"/>
    public bool IsHeldBack => _checks.Verdict.IsHeldBack;

    /// <inheritdoc cref="TierVerdict.IsLeftToOriginal"/>
    public bool IsLeftToOriginal => _checks.Verdict.IsLeftToOriginal;

    /// <summary>True while another server of the store lacks the tier, such as during the rolling restart that adds it.</summary>
    public bool IsMissingOnPeer => _checks.Verdict.IsMissingOnPeer;

    public ArchivedBlobs Archived { get; } = new();

    public bool IsDurable => true;

    public long? FreeBytes
    {
        get
        {
            try
            {
                return guard.Storage?.FreeBytes;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return null;
            }
        }
    }

    /// <summary>Returns the name of the tier that a <see cref="StoredBlob.Backend"/> value refers to, or null for primary storage.</summary>
    public static string? NameIn(string backend) =>
        backend.StartsWith(BackendPrefix, StringComparison.Ordinal) ? backend[BackendPrefix.Length..] : null;

    /// <summary>Updates <see cref="Problem"/> by a check that begins after this call. Concurrent callers share one. Throws only if canceled.</summary>
    public Task CheckAsync(CancellationToken cancellationToken) => _checks.StartAsync().WaitAsync(cancellationToken);

    /// <summary>Checks again that blobs may be deleted. Fails at once during a known outage, so that it delays no other deletions.</summary>
    /// <exception cref="StorageUnavailableException">Nothing may be deleted.</exception>
    public async ValueTask VerifyOwnershipAsync(CancellationToken cancellationToken)
    {
        if (IsOwned || _checks.IsUnchecked)
        {
            guard.PrepareDeletion();
            await CheckAsync(cancellationToken);
        }

        _ = RequireChangeable(IsOwned);
    }

    /// <summary>Checks that the tier is still ours, even if the latest check found an outage.</summary>
    /// <exception cref="StorageUnavailableException">It may not be.</exception>
    public async ValueTask ConfirmOwnershipAsync(CancellationToken cancellationToken)
    {
        await CheckAsync(cancellationToken);
        await _checks.WaitOutOutageAsync(cancellationToken);
        if (!IsOwned)
        {
            throw Unavailable();
        }
    }

    public async ValueTask<StoredBlob> WriteAsync(
        BlobAddress address,
        Stream content,
        long? length,
        CancellationToken cancellationToken
    )
    {
        var storage = await PrepareWriteAsync(address.Id, cancellationToken);
        var interruptions = BackgroundCopy.Current?.Interruptions;
        try
        {
            var blob = await storage.WriteAsync(address, content, length, cancellationToken);
            if (interruptions != BackgroundCopy.Current?.Interruptions)
            {
                // Another copy of the store may have claimed the tier during the outage, and would delete this blob as an orphan.
                await ConfirmOwnershipAsync(cancellationToken);
            }

            return blob with
            {
                Backend = Backend,
            };
        }
        catch (Exception e)
            when (e
                    is StorageUnavailableException
                        or DirectoryNotFoundException
                        or FileNotFoundException
                        or UnauthorizedAccessException
                        or ObjectDisposedException
            )
        {
            // Other errors can come from the content, which is not the tier's fault.
            throw OnFailed(e);
        }
    }

    public async ValueTask<Stream?> OpenAsync(
        StoredBlob blob,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        var isUnchecked = _checks.IsUnchecked;
        var verdict = _checks.Verdict;
        if (BackgroundCopy.Current is not null || (!verdict.IsUnreachable && !isUnchecked))
        {
            return await OpenBlobAsync(blob, offset, length, cancellationToken);
        }

        using var limit = new CancellationTokenSource(
            verdict.IsUnreachable ? OutageReadLimit : UncheckedReadLimit,
            time
        );
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        try
        {
            return await OpenBlobAsync(blob, offset, length, linked.Token);
        }
        catch (OperationCanceledException)
            when (limit.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new StorageUnavailableException($"Tier {Name} is unavailable. {verdict.Problem}")
            {
                IsTierOutage = true,
            };
        }
    }

    public async ValueTask<StoredBlob> CopyAsync(
        StoredBlob source,
        long offset,
        long length,
        BlobAddress address,
        CancellationToken cancellationToken
    )
    {
        var storage = await PrepareWriteAsync(address.Id, cancellationToken);
        try
        {
            return await storage.CopyAsync(source, offset, length, address, cancellationToken) with
            {
                Backend = Backend,
            };
        }
        catch (FileNotFoundException)
        {
            await ConfirmAbsenceAsync(cancellationToken);
            throw;
        }
        catch (StorageUnavailableException e) when (e.IsArchived)
        {
            Archived.Add(source);
            throw;
        }
        catch (Exception e) when (IsOutage(e))
        {
            throw OnFailed(e);
        }
    }

    public async ValueTask DeleteAsync(StoredBlob blob, CancellationToken cancellationToken)
    {
        await CheckOnceAsync(cancellationToken);
        if (_checks.Allowance is { } allowance && !guard.IsReadOnly)
        {
            await allowance.TakeAsync(() => IsOwned && _checks.Allowance == allowance, CheckAsync, cancellationToken);
        }

        var storage = RequireChangeable(IsOwned);
        try
        {
            await storage.DeleteAsync(blob, cancellationToken);
        }
        catch (Exception e) when (IsOutage(e))
        {
            throw OnFailed(e);
        }
    }

    public async IAsyncEnumerable<StoredBlob> ListAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var blob in (await ConnectAsync(cancellationToken)).ListAsync(cancellationToken))
        {
            yield return blob with
            {
                Backend = Backend,
            };
        }

        // An unmounted disk looks empty.
        await ConfirmOwnershipAsync(cancellationToken);
    }

    public async ValueTask RemoveUnfinishedAsync(uint node, uint boot, CancellationToken cancellationToken)
    {
        await VerifyOwnershipAsync(cancellationToken);
        await RequireChangeable(IsOwned).RemoveUnfinishedAsync(node, boot, cancellationToken);
    }

    public async ValueTask CheckHealthAsync(CancellationToken cancellationToken)
    {
        await CheckAsync(cancellationToken);
        if (Problem is not null)
        {
            throw Unavailable();
        }
    }

    public ValueTask DisposeAsync() => _checks.DisposeAsync();

    // A connection is closed when its location turns out to be the wrong one, even if it is in use.
    private static bool IsOutage(Exception e) =>
        e
            is UnauthorizedAccessException
                or ObjectDisposedException
                or (IOException and not (BlobCorruptException or StorageFullException));

    private async ValueTask<Stream?> OpenBlobAsync(
        StoredBlob blob,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        var storage = await ConnectAsync(cancellationToken);
        try
        {
            if (await storage.OpenAsync(blob, offset, length, cancellationToken) is { } content)
            {
                return content;
            }
        }
        catch (StorageUnavailableException e) when (e.IsArchived)
        {
            Archived.Add(blob);
            throw;
        }
        catch (Exception e) when (IsOutage(e))
        {
            throw OnFailed(e);
        }

        await ConfirmAbsenceAsync(cancellationToken);
        return null;
    }

    private Task CheckOnceAsync(CancellationToken cancellationToken) =>
        _checks.IsUnchecked ? CheckAsync(cancellationToken) : Task.CompletedTask;

    // Reads go to the provider even during a known outage, so that they succeed as soon as it ends.
    private async ValueTask<IObjectStorage> ConnectAsync(CancellationToken cancellationToken)
    {
        if (guard.Storage is null)
        {
            await CheckAsync(cancellationToken);
        }

        return guard.Storage ?? throw Unavailable();
    }

    private async ValueTask<IObjectStorage> PrepareWriteAsync(BlobId blob, CancellationToken cancellationToken)
    {
        await CheckOnceAsync(cancellationToken);
        await _checks.WaitOutOutageAsync(cancellationToken);
        if (_checks.Verdict is { IsFull: true } full)
        {
            throw new StorageFullException($"Tier {Name} is full. {full.Problem}");
        }

        var storage = RequireChangeable(Problem is null);
        await guard.PrepareWriteAsync(blob, cancellationToken);
        return storage;
    }

    // An unmounted disk and a deleted bucket look like missing blobs.
    private async ValueTask ConfirmAbsenceAsync(CancellationToken cancellationToken)
    {
        await CheckAsync(cancellationToken);
        if (_checks.Verdict.IsForeign)
        {
            throw new StorageUnavailableException(
                $"The data is missing from tier {Name}, which this metadata does not own. Its owner may have deleted it, or the location is outdated."
            );
        }

        if (!IsOwned)
        {
            throw Unavailable();
        }
    }

    private IObjectStorage RequireChangeable(bool isAllowed) =>
        guard.IsReadOnly ? throw new StorageUnavailableException($"Tier {Name} is open only for reading.")
        : isAllowed && guard.Storage is { } storage ? storage
        : throw Unavailable();

    private StorageUnavailableException Unavailable() => new($"Tier {Name} is unavailable. {Problem}");

    // One failed blob proves no outage, so a check decides.
    private StorageUnavailableException OnFailed(Exception error)
    {
        _ = IsReadable ? _checks.StartAsync() : null;
        return error as StorageUnavailableException
            ?? new($"Tier {Name} is unavailable. {error.Message}", isThrottled: false, error);
    }
}
