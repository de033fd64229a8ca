namespace BleepStore.Transfer.Backups.Salvage;

/// <summary>Words the note about damaged metadata files that a restore has met, even if their copies made up for them.</summary>
internal static class BypassedFiles
{
    public static string? Describe(BackupRepository repository) =>
        repository.Mirrors.Damaged.Min(StringComparer.Ordinal) is { } first
            ? $"the target has damaged files, such as {first}; run 'bleepstore backup verify'"
            : null;
}
