namespace BleepStore.Metadata.Records;

/// <summary>
/// Chooses the targets of an event while its command is applied. The engine calls it on its commit path, possibly several times for one
/// command, so it must be fast and must not block.
/// </summary>
internal interface IEventRouter
{
    /// <summary>Returns the intent with the bucket's present targets and rules, or null if it has none.</summary>
    EventIntent? Route(EventIntent intent, BucketRecord bucket);

    /// <summary>Notes that a row was written for a target. The transaction can still fail.</summary>
    void OnQueued(string target);
}
