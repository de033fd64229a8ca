using System.Text;
using BleepStore.Common;
using BleepStore.Storage;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// A file beside a SQLite database that lets an interrupted full restore continue. Its first line identifies the restore, and each other
/// line records a step that is durable. Only the process that has locked the database may change it.
/// </summary>
internal sealed class RestoreJournal
{
    private const string Suffix = ".restore-progress";
    private const string TiersLine = "tiers ";
    private const string RowsLine = "rows";
    private const string LineEnd = ";";

    private readonly Lock _lock = new();
    private readonly string _path;
    private readonly string _plan;
    private readonly bool _hasRepeatableRows;

    /// <summary>Names the journal without reading it.</summary>
    /// <param name="plan">The snapshot's name, a space, and a value that differs if the restore would write anything else, or elsewhere.</param>
    /// <param name="hasRepeatableRows">False if each run generates other rows, so that no run can add to those of another.</param>
    public RestoreJournal(string database, string plan, bool hasRepeatableRows)
    {
        _path = database + Suffix;
        _plan = plan;
        _hasRepeatableRows = hasRepeatableRows;
    }

    /// <summary>True if this run continues an earlier one.</summary>
    public bool IsResumed { get; private set; }

    /// <summary>The tiers that receive their data, or null until they are chosen.</summary>
    public IReadOnlyList<string>? Tiers { get; private set; }

    public bool HasAllRows { get; private set; }

    /// <summary>The blobs that earlier runs have stored, and whose locations they have committed.</summary>
    public BlobIdSet Stored { get; } = new();

    /// <summary>Returns true if a restore to a database has begun and not finished.</summary>
    public static bool ExistsFor(string database) => File.Exists(database + Suffix);

    /// <summary>Returns true if the file describes the same restore.</summary>
    public bool CanResume() =>
        File.Exists(_path)
        && ReadLines().FirstOrDefault() == _plan
        && (_hasRepeatableRows || ReadLines().Contains(RowsLine));

    /// <summary>Returns the snapshot that the file describes, or null if there is no file.</summary>
    public string? FindSnapshot() => File.Exists(_path) ? ReadLines().FirstOrDefault()?.Split(' ')[0] : null;

    public void Start() => DurableFile.Write(_path, _plan + LineEnd);

    public void Resume()
    {
        IsResumed = true;
        foreach (var line in ReadLines().Skip(1))
        {
            HasAllRows |= line == RowsLine;
            if (line.StartsWith(TiersLine, StringComparison.Ordinal))
            {
                Tiers = line[TiersLine.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
            }
            else if (BlobId.TryParse(line.TrimStart('-'), out var id))
            {
                _ = line.StartsWith('-') ? Stored.Remove(id) : Stored.Add(id);
            }
        }
    }

    public void RecordTiers(IEnumerable<string> names) => Append([TiersLine + string.Join(' ', names)], mustSync: true);

    public void RecordRows() => Append([RowsLine], mustSync: true);

    /// <summary>Records stored blobs. If a power loss discards the lines, the blobs are only downloaded again.</summary>
    public void RecordBlobs(IEnumerable<BlobId> blobs) => Append(blobs.Select(id => id.ToString()), mustSync: false);

    /// <summary>Withdraws a recorded blob before it is written again.</summary>
    public void Forget(BlobId blob)
    {
        if (Stored.Remove(blob))
        {
            Append([$"-{blob}"], mustSync: true);
        }
    }

    public void Delete() => File.Delete(_path);

    // A crash can cut a line short.
    private IEnumerable<string> ReadLines() =>
        File.ReadLines(_path)
            .Where(line => line.EndsWith(LineEnd, StringComparison.Ordinal))
            .Select(line => line[..^LineEnd.Length]);

    private void Append(IEnumerable<string> lines, bool mustSync)
    {
        var bytes = Encoding.UTF8.GetBytes(string.Concat(lines.Select(line => $"\n{line}{LineEnd}")));
        lock (_lock)
        {
            using var file = new FileStream(_path, FileMode.Append, FileAccess.Write);
            file.Write(bytes);
            if (mustSync)
            {
                DurableFile.Sync(file);
            }
        }
    }
}
