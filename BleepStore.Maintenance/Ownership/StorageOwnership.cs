using System.Diagnostics.CodeAnalysis;
using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.S3.Rules.Clones;
using BleepStore.Storage;

namespace BleepStore.Maintenance.Ownership;

/// <summary>
/// Verifies that this metadata database is the current owner of the storage backend. Blobs may be deleted only while that is true (ADR 24).
/// The storage's owner file (<c>owner.json</c>) contains a token. The metadata contains a list of accepted tokens, called the ledger. The
/// metadata owns the storage if the token is in the ledger. Thread-safe.
/// </summary>
/// <param name="file">The owner file; null if the metadata or the object data is kept only in memory.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore never allocates a wait handle.")]
internal sealed class StorageOwnership(
    IMetadataStore metadata,
    IOwnerFile? file,
    OwnershipSettings settings,
    TimeProvider time
)
{
    private const int TokenHistory = 32;

    private readonly OwnershipLedger _ledger = new(metadata, time, settings.Tier);
    private readonly GatewayHold? _hold = settings is { IsRemote: true, Tier: null } ? new(metadata, time) : null;
    private readonly SemaphoreSlim _gate = new(1);
    private volatile OwnershipMismatch? _mismatch;
    private CloneGuard? _clones;

    public OwnershipSettings Settings => settings;

    /// <summary>The copies of the metadata on the storage, or null if it cannot have any.</summary>
    public IMetadataHistory? History { get; init; }

    /// <summary>Decides whether the store is the original. Meaningful only for primary storage.</summary>
    public CloneGuard Clones =>
        LazyInitializer.EnsureInitialized(ref _clones, () =>
            new CloneGuard(metadata, settings.Home, () => Mismatch, time)
            {
                SharesStorage = settings.IsRemote,
                HoldsGateway = () => _hold?.IsActive == true,
            }
        );

    /// <summary>The state of the renewals as of the last check.</summary>
    public RenewalTurns Turns { get; } = new(time);

    public bool IsTracked => file is not null;

    /// <summary>The owner file as the last check read it.</summary>
    public OwnerMarker? Marker { get; private set; }

    /// <summary>Tells whether the owner of unclaimed storage at a provider is running.</summary>
    public OwnerWatch Watch { get; } = new(time);

    /// <summary>What the last check found wrong, or null.</summary>
    public OwnershipMismatch? Finding => _mismatch;

    /// <summary>The cause and remedy if the last check failed; otherwise null.</summary>
    public string? Mismatch => _mismatch is { } found ? Describe(found) : null;

    // Only this process can change the owner file of storage that it has locked. A mismatch is read again, because an operator may cure it.
    private OwnerMarker? UnchangedMarker => settings.IsRemote || _mismatch is not null ? null : Marker;

    /// <summary>Creates an instance that skips all checks. Use it for in-memory stores, which cannot be stale or copied.</summary>
    public static StorageOwnership Untracked(IMetadataStore metadata) =>
        new(
            metadata,
            file: null,
            new OwnershipSettings(new DatabaseIdentity(Id: null, Path: null), "memory"),
            TimeProvider.System
        );

    /// <summary>
    /// Sets up the ledger for storage that has no owner file yet. Call this before the metadata records the current boot (server run).
    /// Afterward, the metadata always has the newest boot, so <see cref="OwnershipSettings.HasUnknownBoots"/> can no longer reveal outdated
    /// metadata.
    /// </summary>
    /// <param name="isNewStorage">True if the storage is empty and this store may initialize it.</param>
    public ValueTask<bool> InitializeAsync(bool isNewStorage, CancellationToken cancellationToken) =>
        ExclusivelyAsync(
            async () =>
            {
                var marker = await ReadMarkerAsync(cancellationToken);
                if (marker.Token == OwnershipToken.None)
                {
                    await _ledger.UpdateAsync(
                        slots =>
                            slots[marker.Slot] = isNewStorage
                                ? new LedgerSlot([.. TokensOf(slots, marker).Prepend(marker.Token).Distinct()])
                                : slots.GetValueOrDefault(marker.Slot) ?? new LedgerSlot(TokensOf(slots, marker)),
                        cancellationToken
                    );
                }

                return await CheckAsync(cancellationToken) is not null;
            },
            cancellationToken
        );

    /// <summary>Reads the owner file and the ledger, and returns true if blobs may be deleted now.</summary>
    public ValueTask<bool> VerifyAsync(CancellationToken cancellationToken) =>
        ExclusivelyAsync(async () => await CheckAsync(cancellationToken) is not null, cancellationToken);

    /// <summary>Like <see cref="VerifyAsync"/>, but does not wake a local disk whose token matched at the last check. Allows no deletion.</summary>
    public ValueTask<bool> ReviewAsync(CancellationToken cancellationToken) =>
        ExclusivelyAsync(
            async () => await CheckAsync(UnchangedMarker, cancellationToken) is not null,
            cancellationToken
        );

    /// <summary>
    /// Replaces the token, which makes every existing copy of the metadata stale. If the metadata does not own the storage, keeps the
    /// token and returns false. At a provider, a renewal that fails or must wait for its turn is left to <see cref="FinishRenewalAsync"/>.
    /// </summary>
    public ValueTask<bool> RenewAsync(CancellationToken cancellationToken) =>
        ExclusivelyAsync(
            async () =>
            {
                if (await CheckAsync(cancellationToken) is not { } marker)
                {
                    return false;
                }

                if (settings.IsRemote)
                {
                    Turns.Request();
                }

                return await AdvanceInTurnAsync(marker, cancellationToken);
            },
            cancellationToken
        );

    /// <summary>Like <see cref="ReviewAsync"/>, but also retries a pending renewal, unless another server has made it unnecessary.</summary>
    public ValueTask<bool> FinishRenewalAsync(CancellationToken cancellationToken) =>
        ExclusivelyAsync(
            async () =>
            {
                if (await CheckAsync(UnchangedMarker, cancellationToken) is not { } marker)
                {
                    return false;
                }

                return !Turns.IsPending || await AdvanceInTurnAsync(marker, cancellationToken);
            },
            cancellationToken
        );

    /// <summary>Makes this metadata the owner on an operator's request. Returns false if another database took over in the meantime.</summary>
    public ValueTask<bool> ClaimAsync(CancellationToken cancellationToken) =>
        ExclusivelyAsync(
            async () =>
            {
                if (await CheckAsync(cancellationToken) is not null)
                {
                    return true;
                }

                if (settings.Tier is not null)
                {
                    await ReplaceForeignTokenAsync(cancellationToken);
                    return await CheckAsync(cancellationToken) is not null;
                }

                await (History?.KeepAsync(cancellationToken) ?? ValueTask.CompletedTask);

                // Earlier boots (server runs) may have written blobs that only another copy of the metadata references. Those blobs look
                // unreferenced to this database, but must not be deleted. Mark every known boot as swept (already cleaned up), so that the
                // search for unreferenced blobs skips them.
                foreach (
                    var boot in (await metadata.ListBootsAsync(node: 0, cancellationToken)).Where(boot => !boot.Swept)
                )
                {
                    await metadata.ExecuteAsync(
                        new MarkBootSwept
                        {
                            Time = time.GetUtcNow(),
                            Node = boot.Node,
                            Boot = boot.Boot,
                        },
                        cancellationToken
                    );
                }

                if (_hold is { IsActive: true })
                {
                    await _hold.SetAsync(isActive: false, cancellationToken);
                }

                var marker = await ReadMarkerAsync(cancellationToken);
                await _ledger.UpdateAsync(
                    slots =>
                    {
                        foreach (var (name, slot) in slots.ToArray())
                        {
                            slots[name] = slot.Conflict is { } found ? new LedgerSlot([found]) : slot;
                        }

                        slots[marker.Slot] = new LedgerSlot([marker.Token]);
                    },
                    cancellationToken
                );
                await AdvanceAsync(marker, expected: null, cancellationToken);
                return await CheckAsync(cancellationToken) is not null;
            },
            cancellationToken
        );

    /// <summary>Leaves gateway storage to the original until an operator claims it. Does nothing for other storage.</summary>
    public ValueTask<bool> HoldGatewayAsync(CancellationToken cancellationToken) =>
        ExclusivelyAsync(
            async () =>
            {
                if (_hold is null)
                {
                    return false;
                }

                await _hold.SetAsync(isActive: true, cancellationToken);
                return await CheckAsync(cancellationToken) is null;
            },
            cancellationToken
        );

    /// <summary>Gives the storage a token that the metadata does not accept, so that nothing is deleted until an operator claims it.</summary>
    public ValueTask<bool> DisownAsync(CancellationToken cancellationToken) =>
        ExclusivelyAsync(
            async () =>
            {
                var marker = await ReadMarkerAsync(cancellationToken);
                var newest = TokensOf(await _ledger.ReadAsync(cancellationToken), marker)
                    .Append(marker.Token)
                    .Max(token => token.Generation);
                var next = OwnershipToken.Create(newest + 1);

                // A database that was moved with the current token has lost nothing.
                await CheckAsync(cancellationToken);
                if (marker.Database != settings.Database && _mismatch is null or { Kind: MismatchKind.Unclaimed })
                {
                    next = next.AsHandover();
                }

                await file!.WriteAsync((marker with { Token = next }).ToBytes(), cancellationToken);
                return await CheckAsync(cancellationToken) is not null;
            },
            cancellationToken
        );

    private ValueTask<OwnerMarker?> CheckAsync(CancellationToken cancellationToken) =>
        CheckAsync(known: null, cancellationToken);

    /// <summary>Updates <see cref="Mismatch"/>. Returns the owner file's contents, or null on a mismatch.</summary>
    /// <param name="known">The owner file's contents, or null to read them. They are read in any case before a mismatch is reported.</param>
    private async ValueTask<OwnerMarker?> CheckAsync(OwnerMarker? known, CancellationToken cancellationToken)
    {
        // A renewal writes the ledger first and the owner file second. Read the owner file first, so that a concurrent renewal does not
        // look like a mismatch.
        var marker = known ?? await ReadMarkerAsync(cancellationToken);
        var slots = await _ledger.ReadAsync(cancellationToken);
        var mismatch = settings.FindMismatch(marker, TokensOf(slots, marker));
        var latest = mismatch is null ? marker : await ReadMarkerAsync(cancellationToken);
        if (latest != marker)
        {
            // The owner file has changed, so another server replaced the token during this check. Compare again before reporting a mismatch.
            marker = latest;
            slots = await _ledger.ReadAsync(cancellationToken);
            mismatch = settings.FindMismatch(marker, TokensOf(slots, marker));
        }

        if (mismatch is not null && settings.Tier is null && file!.WasUnmounted)
        {
            mismatch = new(MismatchKind.Unmounted, "The storage directory was unmounted or replaced.");
        }

        if (await IsHeldAsync(cancellationToken))
        {
            mismatch ??= new(
                MismatchKind.Unclaimed,
                "The metadata is a copy, and the original may still use the storage."
            );
        }

        Marker = marker;
        Turns.Observe(marker.Token, TokensOf(slots, marker).LastOrDefault());
        mismatch = Combine(mismatch, slots.Where(slot => slot.Key != marker.Slot));
        _mismatch = mismatch;
        var hasOtherOwner = mismatch?.Kind == MismatchKind.Unclaimed && !marker.Token.IsHandover();
        Watch.Observe(settings.IsRemote && hasOtherOwner ? marker.Token : null);
        if (
            settings is { ReplicaOf: not null, IsReadOnly: false }
            && slots.GetValueOrDefault(marker.Slot)?.Conflict != ConflictIn(slots)
        )
        {
            await _ledger.UpdateAsync(
                current => current[marker.Slot] = new LedgerSlot(TokensOf(current, marker), ConflictIn(current)),
                cancellationToken
            );
        }

        return _mismatch is null ? marker : null;

        OwnershipToken? ConflictIn(Dictionary<string, LedgerSlot> ledger) =>
            settings.Accepts(marker.Token, TokensOf(ledger, marker)) ? null : marker.Token;
    }

    private async ValueTask<bool> IsHeldAsync(CancellationToken cancellationToken)
    {
        if (_hold is null)
        {
            return false;
        }

        return await _hold.ReadAsync(cancellationToken) || Clones.IsUnrecordedCopy;
    }

    // Any proof that the metadata is outdated takes precedence over a mere change of owner.
    private OwnershipMismatch? Combine(OwnershipMismatch? own, IEnumerable<KeyValuePair<string, LedgerSlot>> otherNodes)
    {
        var found = new List<OwnershipMismatch?> { own };
        if (History?.IsNewer == true)
        {
            found.Add(new(MismatchKind.OutdatedMetadata, "The metadata is older than its log."));
        }

        foreach (var (node, slot) in otherNodes.Where(entry => entry.Value.Conflict is not null))
        {
            found.Add(
                slot.Conflict!.IsHandover()
                    ? new(
                        MismatchKind.Unclaimed,
                        $"The storage of another cluster node ({node}) belongs to another database."
                    )
                    : new(
                        MismatchKind.OutdatedMetadata,
                        $"The metadata is older than the storage of another cluster node ({node})."
                    )
            );
        }

        return found.OfType<OwnershipMismatch>().MinBy(mismatch => mismatch.Kind == MismatchKind.Unclaimed);
    }

    private string Describe(OwnershipMismatch found)
    {
        if (found.Kind == MismatchKind.Unmounted)
        {
            return $"{found.Cause} Nothing is deleted from storage until it is back.";
        }

        var advice = History?.Advice is { } text ? text + " " : "";
        var command = found.Kind == MismatchKind.Unclaimed ? "storage claim --all" : "storage claim";
        return $"{found.Cause} {advice}Nothing is deleted from storage. Reconnect the matching metadata and storage, "
            + $"or run 'bleepstore {command}' if you want to keep this metadata.";
    }

    // The ledger never accepts the token that is replaced, so a claim whose write fails leaves the tier with its owner.
    private async ValueTask ReplaceForeignTokenAsync(CancellationToken cancellationToken)
    {
        Invariant.Check(
            settings.Tier is not null,
            "Only a tier may be claimed without keeping the blobs of earlier boots."
        );
        var marker = await ReadMarkerAsync(cancellationToken);
        var next = OwnershipToken.Create(marker.Token.Generation + 1);
        await _ledger.UpdateAsync(
            slots => slots[marker.Slot] = new LedgerSlot([.. TokensOf(slots, marker).TakeLast(TokenHistory), next]),
            cancellationToken
        );
        await file!.WriteAsync(
            new OwnerMarker(marker.Slot, next, settings.Database, settings.Storage).ToBytes(),
            cancellationToken
        );

        // Another server may already have renewed the new token.
        await _ledger.UpdateAsync(
            slots =>
                slots[marker.Slot] = new LedgerSlot([
                    .. TokensOf(slots, marker).SkipWhile(token => token != next).DefaultIfEmpty(next),
                ]),
            cancellationToken
        );
    }

    private async ValueTask<bool> AdvanceInTurnAsync(OwnerMarker marker, CancellationToken cancellationToken)
    {
        // An owner file that is missing or names a previous database cannot wait.
        var canWait =
            settings.IsRemote
            && metadata.IsShared
            && marker.Token != OwnershipToken.None
            && marker.Database == settings.Database;
        var takesTurns = canWait && (await metadata.ListServersAsync(cancellationToken)).Servers.Length > 1;
        if (!takesTurns)
        {
            return await AdvanceAsync(marker, expected: null, cancellationToken);
        }

        if (Turns.IsFree)
        {
            await AdvanceAsync(marker, Turns.Newest, cancellationToken);
        }

        return true;
    }

    /// <summary>Replaces the token. The ledger accepts both tokens in the meantime, so a crash at any point causes no mismatch.</summary>
    /// <param name="expected">If set, nothing happens unless this is still the ledger's newest token.</param>
    private async ValueTask<bool> AdvanceAsync(
        OwnerMarker marker,
        OwnershipToken? expected,
        CancellationToken cancellationToken
    )
    {
        Invariant.Check(_gate.CurrentCount == 0, "A server must replace only one ownership token at a time.");
        var next = OwnershipToken.None;
        await _ledger.UpdateAsync(
            slots =>
            {
                // Check the token again, because the database may have been rolled back since the last check.
                var tokens = TokensOf(slots, marker);
                var mayAdvance = settings.Accepts(marker.Token, tokens) && (expected is null || expected == tokens[^1]);
                next = mayAdvance ? OwnershipToken.Create(tokens[^1].Generation + 1) : OwnershipToken.None;
                if (mayAdvance)
                {
                    var kept = tokens.Where(token =>
                        token == marker.Token || token.Generation >= next.Generation - TokenHistory
                    );
                    slots[marker.Slot] = new LedgerSlot([.. kept, next]);
                }
            },
            cancellationToken
        );
        if (next == OwnershipToken.None)
        {
            return false;
        }

        Turns.Observe(marker.Token, next);
        var renewed = new OwnerMarker(marker.Slot, next, settings.Database, settings.Storage);
        await file!.WriteAsync(renewed.ToBytes(), cancellationToken);
        Marker = renewed;
        Turns.Observe(next, next);
        await _ledger.UpdateAsync(
            slots =>
                slots[marker.Slot] = new LedgerSlot([
                    .. TokensOf(slots, marker).Where(token => token == next || MayReturn(token)),
                ]),
            cancellationToken
        );
        return true;

        // A write that timed out can still reach a provider. Each token is sent once, so one that was seen there and replaced cannot return.
        // A tier drops that token, which reveals an outdated copy of its bucket.
        bool MayReturn(OwnershipToken token) =>
            settings.IsRemote && token.Generation > 0 && (settings.Tier is null || token != marker.Token);
    }

    private OwnershipToken[] TokensOf(Dictionary<string, LedgerSlot> slots, OwnerMarker marker) =>
        slots.GetValueOrDefault(marker.Slot)?.Tokens ?? (settings.HasUnknownBoots ? [] : [OwnershipToken.None]);

    private async ValueTask<OwnerMarker> ReadMarkerAsync(CancellationToken cancellationToken)
    {
        var absent = new OwnerMarker(settings.Slot, Token: OwnershipToken.None, settings.Database, settings.Storage);
        return await file!.ReadAsync(cancellationToken) is not { } content
            ? absent
            : OwnerMarker.TryParse(content) ?? absent with { Token = OwnerMarker.Unreadable };
    }

    private async ValueTask<bool> ExclusivelyAsync(Func<ValueTask<bool>> operation, CancellationToken cancellationToken)
    {
        if (file is null)
        {
            return true;
        }

        await _gate.WaitAsync(cancellationToken);
        try
        {
            return await operation();
        }
        finally
        {
            _gate.Release();
        }
    }
}
