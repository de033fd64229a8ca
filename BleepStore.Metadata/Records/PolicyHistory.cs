using System.Collections.Immutable;

namespace BleepStore.Metadata.Records;

/// <summary>One version of a managed policy.</summary>
/// <param name="Number">The version number, starting at 1.</param>
/// <param name="Document">The JSON policy document.</param>
/// <param name="CreatedAt">The time the version was created.</param>
internal sealed record PolicyVersion(int Number, string Document, DateTimeOffset CreatedAt);

/// <summary>
/// The versions of a managed policy. The default version's document is stored only in <see cref="IdentityRecord.Document"/>, so
/// authorization does not depend on this record.
/// </summary>
/// <param name="DefaultNumber">The number of the default version, which is the version in effect.</param>
/// <param name="DefaultCreatedAt">The time at which the default version was created.</param>
/// <param name="LastNumber">The highest number assigned so far. Numbers of deleted versions are not reused.</param>
/// <param name="Others">The versions that are not in effect.</param>
internal sealed record PolicyHistory(
    int DefaultNumber,
    DateTimeOffset DefaultCreatedAt,
    int LastNumber,
    ImmutableArray<PolicyVersion> Others
)
{
    /// <summary>Returns a policy's history. A policy that was never edited has only version 1.</summary>
    public static PolicyHistory Of(IdentityRecord policy) => policy.History ?? new(1, policy.CreatedAt, 1, []);

    /// <summary>Returns the version of a policy that is in effect.</summary>
    public static PolicyVersion DefaultOf(IdentityRecord policy)
    {
        var history = Of(policy);
        return new(history.DefaultNumber, policy.Document ?? "", history.DefaultCreatedAt);
    }
}
