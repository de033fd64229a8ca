using System.Globalization;
using System.Text;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;

namespace BleepStore.Storage.Pool;

/// <summary>
/// A counter on a disk that increases while the disk receives shards. Cluster nodes record it in the metadata. A disk whose counter is
/// lower than the recorded value has been restored from a snapshot, and lacks shards whose writes it had acknowledged.
/// </summary>
internal sealed class DiskGeneration
{
    public const string FileName = "generation";

    private const int FileLength = 17;

    // The counter keeps increasing for a few probes (periodic health checks) after a write. If a snapshot of the disk is taken, the counter
    // then usually exceeds the snapshot's value before the next shard arrives.
    private const int ProbesAfterWrite = 5;

    private readonly StorageRoot _root;
    private readonly string _path;
    private long _value;
    private long _floor = -1;
    private int _dueProbes;

    /// <summary>Reads the counter. A missing or corrupt file counts as 0. Blocks the calling thread.</summary>
    public DiskGeneration(StorageRoot root)
    {
        (_root, _path) = (root, Path.Join(root.Path, FileName));
        using var file = root.FileSystem.OpenFile(_path, writable: false);
        Span<byte> text = stackalloc byte[FileLength - 1];
        _value = file?.Read(text, 0) == text.Length && long.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value) ? Math.Max(0, value) : 0;
    }

    /// <summary>The durable value.</summary>
    public long Value => Volatile.Read(ref _value);

    /// <inheritdoc cref="ILocalDisk.IsChecked"/>
    public bool IsChecked => Volatile.Read(ref _floor) >= 0;

    /// <summary>
    /// Lets the counter increase, starting above <paramref name="recorded"/>. The counter does not change before this call. If the process
    /// crashes while it checks a restored disk, the next start therefore still detects the restore.
    /// </summary>
    public void MarkChecked(long recorded)
    {
        // A snapshot from an earlier server start may hold a value that was never recorded. The boot number increases with every server
        // start, so it keeps all new values above that value.
        Volatile.Write(ref _floor, Math.Max(recorded, (long)(_root.Boot ?? 0) << 32));
        OnWritten();
    }

    public void OnWritten() => Volatile.Write(ref _dueProbes, ProbesAfterWrite);

    /// <summary>Durably increases the counter if the disk has recently received a shard. Blocks the calling thread.</summary>
    /// <param name="temporaryPath">Returns an unused path on the disk.</param>
    public void Advance(Func<string> temporaryPath)
    {
        if (!IsChecked || Volatile.Read(ref _dueProbes) == 0)
        {
            return;
        }

        Interlocked.Decrement(ref _dueProbes);
        var next = Math.Max(Value, Volatile.Read(ref _floor)) + 1;
        try
        {
            // Overwriting in place needs one sync and no free space.
            using var file = _root.FileSystem.OpenFile(_path, writable: true) ?? Create(temporaryPath());
            file.Write(Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{next:x16}\n")), 0);
            file.Sync();
            Volatile.Write(ref _value, next);
        }
        catch (StorageFullException)
        {
            // A full disk receives no shards.
        }
    }

    // Create the file in a subdirectory, and then move it. If the disk was just unmounted, this fails instead of creating the file in the
    // empty mount point.
    private IStorageFile Create(string temporaryPath)
    {
        var files = _root.FileSystem;
        files.CreateFile(temporaryPath, preallocateBytes: 0).Dispose();
        files.Replace(temporaryPath, _path);
        using var directory = files.OpenDirectory(_root.Path);
        directory.Sync();
        return files.OpenFile(_path, writable: true) ?? throw new FileNotFoundException($"{_path} was deleted.");
    }
}
