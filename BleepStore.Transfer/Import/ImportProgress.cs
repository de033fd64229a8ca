using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Transfer.Import;

/// <summary>The kinds of results that an import counts.</summary>
internal enum ImportCount
{
    Copied,
    Bytes,
    Present,
    Updated,
    Removed,

    /// <summary>Versions that were deleted at the source and still exist in the target.</summary>
    DeletedAtSource,

    /// <summary>Imported versions that a user later overwrote or deleted in the target.</summary>
    KeptLocal,
    Compared,

    /// <summary>Copied versions whose data could not be compared with an ETag or checksum.</summary>
    Unverified,

    /// <summary>Versions that only one side has, because lifecycle rules made them due for deletion.</summary>
    Expired,

    /// <summary>Problems of any kind. If this count is not zero, the command fails.</summary>
    Failed,
}

/// <summary>Counts the results of an import. Prints each finding immediately instead of keeping it in memory.</summary>
internal sealed class ImportProgress(TextWriter writer)
{
    private const int MaxLineLength = 4096;

    private readonly long[] _counts = new long[(int)ImportCount.Failed + 1];
    private readonly Lock _writing = new();

    public long this[ImportCount count] => Interlocked.Read(ref _counts[(int)count]);

    /// <summary>Formats the name of a version for a finding.</summary>
    public static string Subject(string bucket, string key, string versionId) =>
        versionId == "null" ? $"{bucket}/{key}" : $"{bucket}/{key} (version {versionId})";

    public void Add(ImportCount count, long amount = 1) => Interlocked.Add(ref _counts[(int)count], amount);

    /// <summary>Reports a version or bucket that is missing from the target.</summary>
    public void NotCopied(string subject, string reason) => Report(ImportCount.Failed, "not copied", subject, reason);

    /// <summary>Reports an object property or bucket setting that could not be copied from the source.</summary>
    public void NotPreserved(string subject, string reason) =>
        Report(ImportCount.Failed, "not preserved", subject, reason);

    /// <summary>Reports weaker protection, which fails the command unless the operator has accepted it.</summary>
    public void ReportDifference(bool isAccepted, string kind, string subject, string reason) =>
        Report(isAccepted ? null : ImportCount.Failed, isAccepted ? "accepted" : kind, subject, reason);

    /// <summary>Prints a finding, and counts it unless <paramref name="count"/> is null.</summary>
    public void Report(ImportCount? count, string kind, string subject, string reason)
    {
        if (count is { } counted)
        {
            Add(counted);
        }

        WriteLine(
            $"bleepstore: {kind}: {LogText.Escape(subject, MaxLineLength)}: {LogText.Escape(reason.Replace('"', '\''), MaxLineLength)}"
        );
    }

    public void WriteLine(string line)
    {
        lock (_writing)
        {
            writer.WriteLine(line);
        }
    }
}
