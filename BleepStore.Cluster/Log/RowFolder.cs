using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Files;

namespace BleepStore.Cluster.Log;

/// <summary>
/// The directory of replica files, named <c>rows-{number}.db</c>. The highest number is current, so one rename replaces the replica atomically.
/// </summary>
internal sealed class RowFolder(string path)
{
    private const string Begin = "rows-";
    private const string End = ".db";

    /// <summary>The current replica file, or null.</summary>
    public string? Latest => FindNumbers().FirstOrDefault() is > 0 and var number ? PathOf(number) : null;

    /// <summary>The path for the first replica file.</summary>
    public string First => PathOf(1);

    /// <summary>
    /// True from <see cref="Recover"/> until the log has been restarted. During that time, the local replica takes precedence over the log and other
    /// nodes.
    /// </summary>
    public bool IsRecovering => File.Exists(Mark);

    /// <summary>True if the replica has rows or cannot be read.</summary>
    public bool HasRows
    {
        get
        {
            try
            {
                return Directory.Exists(path) && Latest is { } file && RowFile.HasRows(file);
            }
            catch (IOException)
            {
                return true;
            }
        }
    }

    private string Mark => Path.Join(path, "recovering");

    /// <summary>Makes the local replica authoritative at the next startup.</summary>
    /// <exception cref="MetadataUnavailableException">The server is running.</exception>
    public void Recover()
    {
        using var _ = DirectoryLock.Acquire(path);
        File.WriteAllText(Mark, "");
        FileCalls.SyncDirectory(path);
    }

    public void EndRecovery() => File.Delete(Mark);

    /// <summary>Writes a snapshot transfer to a temporary file and returns its path.</summary>
    public async Task<string> ReceiveAsync(RowTransfer rows, CancellationToken cancellationToken)
    {
        var arriving = Path.Join(path, "arriving");
        await RowFile.CreateAsync(arriving, rows, cancellationToken);
        return arriving;
    }

    /// <summary>Makes a received file current and deletes the previous files, which must be closed.</summary>
    public void Adopt(string arrived)
    {
        var former = FindNumbers().ToArray();
        File.Move(arrived, PathOf(former.FirstOrDefault() + 1));
        FileCalls.SyncDirectory(path);
        foreach (var number in former)
        {
            RowFile.Delete(PathOf(number));
        }
    }

    private string PathOf(int number) => Path.Join(path, string.Create(CultureInfo.InvariantCulture, $"{Begin}{number}{End}"));

    /// <summary>Lists the file numbers, highest first.</summary>
    private IEnumerable<int> FindNumbers()
        => Directory.EnumerateFiles(path, Begin + "*" + End)
            .Select(file => int.TryParse(Path.GetFileNameWithoutExtension(file).AsSpan(Begin.Length), CultureInfo.InvariantCulture, out var number) ? number : 0)
            .Where(number => number > 0)
            .OrderDescending();
}
