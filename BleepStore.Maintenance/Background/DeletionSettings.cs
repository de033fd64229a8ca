namespace BleepStore.Maintenance.Background;

/// <summary>How long unneeded blobs are kept.</summary>
/// <param name="Quarantine">The time between finding an orphan (a blob that the metadata does not reference) and deleting it.</param>
/// <param name="GracePeriod">The minimum time that an object's blobs are kept after the object is deleted or overwritten.</param>
internal sealed record DeletionSettings(TimeSpan Quarantine, TimeSpan GracePeriod)
{
    public static readonly DeletionSettings Default = new(TimeSpan.FromDays(7), TimeSpan.Zero);

    /// <summary>
    /// How often to look for blobs to delete. A longer grace period gives a longer interval, which saves database requests.
    /// </summary>
    public TimeSpan CollectionInterval => TimeSpan.FromSeconds(Math.Clamp(GracePeriod.TotalSeconds / 60, 1, 60));
}
