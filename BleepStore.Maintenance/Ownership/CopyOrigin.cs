using System.Text.Json;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Maintenance.Ownership;

/// <summary>How a copy of a store came to be. The numbers are a stored format.</summary>
internal enum CopyCause
{
    Unknown = 0,
    Moved = 1,
    Restored = 2,
    Imported = 3,
    Rebuilt = 4,
}

/// <summary>What a copy knew of its original when it was made (ADR 24). The copy's own work soon overwrites that evidence everywhere else.</summary>
/// <param name="Snapshots">Backup snapshots that this store is known to descend from.</param>
internal sealed record CopyOrigin(CopyCause Cause, string[] Snapshots)
{
    public const string Property = "origin";

    /// <summary>The original's home, if it had recorded one.</summary>
    public string? Home { get; init; }

    /// <summary>The original's copy ID, if it was itself a copy.</summary>
    public string? CopyId { get; init; }

    /// <summary>The directory of the original's embedded database.</summary>
    public string? Directory { get; init; }

    /// <summary>The commit sequence number at the first start of the copy.</summary>
    public long Sequence { get; init; }

    /// <summary>The random numbers of the original's latest server runs, after a conversion, which does not carry them.</summary>
    public ulong[]? BootBases { get; init; }

    /// <summary>The home in which an operator declared that the copy replaces the original. A further copy has another home.</summary>
    public string? ClaimedBy { get; init; }

    /// <summary>The time of that claim. Release 0.5.0 did not record it.</summary>
    public DateTimeOffset? ClaimedAt { get; init; }

    /// <summary>Returns null if the store has never been a copy.</summary>
    public static async ValueTask<CopyOrigin?> FindAsync(IMetadataStore metadata, CancellationToken cancellationToken)
    {
        if (await metadata.FindPropertyAsync(Property, cancellationToken) is { } stored)
        {
            return JsonSerializer.Deserialize(stored, OwnershipJson.Default.CopyOrigin);
        }

        // Release 0.4.0 left only a mark, which is the snapshot's name after a restore.
        return await metadata.FindPropertyAsync(ReplicationProgress.RestoredProperty, cancellationToken) switch
        {
            null => null,
            "copied" => new CopyOrigin(CopyCause.Unknown, []),
            var snapshot => new CopyOrigin(CopyCause.Restored, [snapshot]),
        };
    }

    /// <summary>Replaces the stored origin, unless another server does so at the same time.</summary>
    public async Task SaveAsync(IMetadataStore metadata, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var update = new UpdateProperty
        {
            Time = now,
            Name = Property,
            Expected = await metadata.FindPropertyAsync(Property, cancellationToken),
            Value = JsonSerializer.Serialize(this, OwnershipJson.Default.CopyOrigin),
        };
        await metadata.ExecuteAsync(update, cancellationToken);
    }
}
