using BleepStore.Maintenance.Integrity;

namespace BleepStore.Transfer.Backups;

/// <summary>A snapshot cannot be fully restored because its manifest or one of its metadata files is missing or corrupt.</summary>
internal sealed class BackupCorruptException(string file)
    : IOException(
        $"Backup file {file} is missing or corrupt. Run bleepstore backup verify, then choose an intact snapshot with --snapshot. "
            + "To restore the rest of this snapshot, pass --partial to bleepstore restore."
    )
{
    public Finding Finding { get; } =
        new(FindingKind.RecordInconsistent, ObjectLocation.Unknown, $"{file} is missing or corrupt");
}
