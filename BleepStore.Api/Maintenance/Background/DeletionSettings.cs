namespace BleepStore.Api.Maintenance.Background;

/// <summary>How long unneeded blobs are kept.</summary>
/// <param name="Quarantine">The time between finding an orphan and deleting it.</param>
/// <param name="GracePeriod">The minimum time between deleting or overwriting an object and deleting its blobs.</param>
internal sealed record DeletionSettings(TimeSpan Quarantine, TimeSpan GracePeriod)
{
    public static readonly DeletionSettings Default = new(TimeSpan.FromDays(7), TimeSpan.Zero);
}
