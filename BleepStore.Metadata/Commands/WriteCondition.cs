using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>A precondition on the current object, evaluated inside the transaction.</summary>
/// <param name="IfMatch">The unquoted ETag that the object must have, <c>*</c> for any ETag, or null for no condition.</param>
/// <param name="IfNoneMatch">True if the object must not exist (<c>If-None-Match: *</c>).</param>
internal sealed record WriteCondition(string? IfMatch, bool IfNoneMatch)
{
    /// <summary>No condition.</summary>
    public static readonly WriteCondition None = new(null, IfNoneMatch: false);

    /// <summary>The size that the object must have, or null for no condition. Ignored if the object does not exist.</summary>
    public long? IfSize { get; init; }

    /// <summary>
    /// The modification time that the object must have, or null for no condition. Ignored if the object does not exist. A value in whole
    /// seconds is compared to the second, and any other value to the millisecond.
    /// </summary>
    public DateTimeOffset? IfLastModified { get; init; }

    /// <summary>
    /// The account that must own the object, or null for no condition. Ignored if the object does not exist. Set this when the caller may
    /// overwrite or delete only its own objects.
    /// </summary>
    public string? OnlyOf { get; init; }

    /// <summary>
    /// Evaluates the condition against the current object (null if none). Returns <see cref="WriteStatus.Done"/> if it is met.
    /// </summary>
    public WriteStatus Decide(ObjectRecord? current)
    {
        if (current is null)
        {
            return IfMatch is null ? WriteStatus.Done : WriteStatus.KeyMissing;
        }

        if (OnlyOf is not null && OnlyOf != current.Acl.OwnerId)
        {
            return WriteStatus.NotOwner;
        }

        return
            !IfNoneMatch
            && (IfMatch is null or "*" || IfMatch == current.ETag)
            && (IfSize is null || IfSize == current.Size)
            && (IfLastModified is not { } time || IsSame(time, current.LastModified))
            ? WriteStatus.Done
            : WriteStatus.PreconditionFailed;
    }

    // Stored times have 100 ns precision, but clients see seconds in headers and milliseconds in XML.
    private static bool IsSame(DateTimeOffset requested, DateTimeOffset stored)
    {
        var unit =
            requested.UtcTicks % TimeSpan.TicksPerSecond == 0 ? TimeSpan.TicksPerSecond : TimeSpan.TicksPerMillisecond;
        return stored.UtcTicks - (stored.UtcTicks % unit) == requested.UtcTicks - (requested.UtcTicks % unit);
    }
}
