using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Replication;

namespace BleepStore.S3.Rules.Clones;

/// <summary>
/// Decides whether this store is the original or a copy of it (ADR 24). Whatever overwrites or deletes data outside the store asks it. A move
/// cannot be told from a copy, so it counts as one until an operator confirms it. Thread-safe.
/// </summary>
/// <param name="findMismatch">Returns why the metadata does not own its primary storage, or null if it does.</param>
internal sealed class CloneGuard(
    IMetadataStore metadata,
    ReplicationHome home,
    Func<string?> findMismatch,
    TimeProvider time
)
{
    /// <summary>The store property that holds the home of the last start, after <see cref="First"/> or <see cref="Later"/>.</summary>
    public const string Property = "home";

    private const string First = "first ";
    private const string Later = "later ";

    private volatile bool _isUnrecordedCopy;
    private volatile bool _hasOwnedStorage;

    /// <summary>Identifies the database that this process opened.</summary>
    public ReplicationHome Home => home;

    /// <summary>Why the metadata does not own its primary storage, or null if it does.</summary>
    public string? Mismatch => findMismatch();

    /// <summary>True if another running copy could take over the primary storage, as at a cloud provider.</summary>
    public bool SharesStorage { get; init; }

    /// <summary>Returns true if the store is a copy that leaves its gateway storage to the original. Its backups have their own timeline.</summary>
    public Func<bool> HoldsGateway { get; init; } = static () => false;

    /// <summary>True if this is a copy, but startup has failed to record that in the metadata.</summary>
    public bool IsUnrecordedCopy => _isUnrecordedCopy;

    /// <summary>Returns true if another copy has taken over the primary storage while this server was running.</summary>
    public bool IsDisplaced()
    {
        if (Mismatch is null)
        {
            _hasOwnedStorage = true;
            return false;
        }

        return SharesStorage && _hasOwnedStorage;
    }

    /// <summary>Returns true if this store may start to write to a place that it has not used before.</summary>
    public async ValueTask<bool> IsOriginalAsync(CancellationToken cancellationToken)
    {
        if (Mismatch is not null || _isUnrecordedCopy)
        {
            return false;
        }

        return await metadata.FindPropertyAsync(ReplicationProgress.RestoredProperty, cancellationToken) is null;
    }

    /// <summary>Returns the <see cref="ReplicationProgress.Home"/> of a new destination. In a copy, that value makes it start paused.</summary>
    public async ValueTask<string> GetNewDestinationHomeAsync(CancellationToken cancellationToken) =>
        await IsOriginalAsync(cancellationToken) ? home.Value : "";

    /// <summary>Returns the home of the last start, or null if none was recorded.</summary>
    public static async ValueTask<string?> FindRecordedHomeAsync(
        IMetadataStore metadata,
        CancellationToken cancellationToken
    ) => HomeIn(await metadata.FindPropertyAsync(Property, cancellationToken));

    /// <summary>Returns a name that tells this copy from the original and from other copies, or null in the store's first home.</summary>
    public ValueTask<string?> FindCopyIdAsync(CancellationToken cancellationToken) =>
        FindCopyIdAsync(home.Value, cancellationToken);

    /// <summary>Returns the copy ID that the metadata would have in a given home.</summary>
    public async ValueTask<string?> FindCopyIdAsync(string inHome, CancellationToken cancellationToken) =>
        await metadata.FindPropertyAsync(Property, cancellationToken) is { } stored && stored != First + inHome
            ? Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(inHome)), 0, 8)
            : null;

    /// <summary>Compares the home with that of the last start, and marks a copy. Call it before anything writes outside the store.</summary>
    /// <param name="isCopy">Decides, given a different previous home. That home is null if none was recorded.</param>
    /// <param name="onCopied">Withdraws the rights that the copy has inherited. It runs again if the server crashes before the home is recorded.</param>
    public async Task RecordStartAsync(
        Func<string?, ValueTask<bool>> isCopy,
        Func<string?, ValueTask> onCopied,
        CancellationToken cancellationToken
    )
    {
        _hasOwnedStorage = Mismatch is null;
        var stored = await metadata.FindPropertyAsync(Property, cancellationToken);
        var previous = HomeIn(stored);
        if (previous == home.Value)
        {
            return;
        }

        if (await isCopy(previous))
        {
            _isUnrecordedCopy = true;
            await onCopied(previous);
            _hasOwnedStorage = Mismatch is null;
            await UpdateAsync(ReplicationProgress.RestoredProperty, expected: null, "copied", cancellationToken);
        }

        await UpdateAsync(Property, stored, (stored is null ? First : Later) + home.Value, cancellationToken);
        _isUnrecordedCopy = false;
    }

    /// <summary>Marks a copy that has the same home as its original. Call it before anything writes outside the store.</summary>
    /// <param name="onCopied">Withdraws the rights that the copy has inherited.</param>
    public async Task MarkCopyAsync(Func<Task> onCopied, CancellationToken cancellationToken)
    {
        _isUnrecordedCopy = true;
        await onCopied();
        await UpdateAsync(ReplicationProgress.RestoredProperty, expected: null, "copied", cancellationToken);
        await UpdateAsync(Property, First + home.Value, Later + home.Value, cancellationToken);
        _isUnrecordedCopy = false;
    }

    /// <summary>Records an operator's statement that this store has replaced the original.</summary>
    public async Task ConfirmAsync(CancellationToken cancellationToken)
    {
        if (await metadata.FindPropertyAsync(ReplicationProgress.RestoredProperty, cancellationToken) is { } mark)
        {
            await UpdateAsync(ReplicationProgress.RestoredProperty, mark, value: null, cancellationToken);
        }
    }

    private static string? HomeIn(string? stored) => stored?[(stored.IndexOf(' ', StringComparison.Ordinal) + 1)..];

    // If the property has another value, another server has made the change.
    private async Task UpdateAsync(string name, string? expected, string? value, CancellationToken cancellationToken) =>
        await metadata.ExecuteAsync(
            new UpdateProperty
            {
                Time = time.GetUtcNow(),
                Name = name,
                Expected = expected,
                Value = value,
            },
            cancellationToken
        );
}
