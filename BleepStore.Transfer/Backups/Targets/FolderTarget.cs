using System.IO.Enumeration;
using System.Runtime.CompilerServices;
using BleepStore.Common;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>
/// A backup target in a local folder. Files are written under a temporary name, synced and renamed, so a partial file is never visible. A
/// failed fsync fails the backup but does not stop the server.
/// </summary>
internal sealed class FolderTarget : IBackupTarget, IFatalErrors
{
    private const string TemporarySuffix = ".unfinished";
    private const int MinSliceBytes = 16 << 10;
    private const int SlicesPerSecond = 4;

    private readonly PhysicalFileSystem _files;
    private readonly string _root;

    /// <summary>Opens the target. The folder is created by the first write.</summary>
    public FolderTarget(string path)
    {
        _root = Path.GetFullPath(path);
        _files = new PhysicalFileSystem(this);
    }

    public string Name => _root;

    public string Folder => _root;

    public TransferLine Line { get; init; } = new(TransferLimits.Command, TimeProvider.System);

    private long SliceBytes =>
        Line.BytesPerSecond == 0 ? long.MaxValue : Math.Max(MinSliceBytes, Line.BytesPerSecond / SlicesPerSecond);

    public ValueTask RemoveUnfinishedAsync(Func<string, bool> isOwn, CancellationToken cancellationToken) =>
        Guard("cleaned up", _root, () =>
        {
            foreach (var file in Directory.Exists(_root) ? ListUnfinished().AsEnumerable() : [])
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (
                    isOwn(
                        Path.GetRelativePath(_root, file)[..^TemporarySuffix.Length]
                            .Replace(Path.DirectorySeparatorChar, '/')
                    )
                )
                {
                    File.Delete(file);
                }
            }

            return ValueTask.CompletedTask;
        });

    public async ValueTask WriteAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var path = PathOf(name);
        var temporary = path + TemporarySuffix;
        try
        {
            var directory = Path.GetDirectoryName(path)!;
            _files.CreateDirectory(directory);
            // An interrupted write may have left this file behind.
            _files.Delete(temporary);
            try
            {
                await WriteSlicesAsync(temporary, content, cancellationToken);
                _files.Replace(temporary, path);
            }
            catch
            {
                _files.Delete(temporary);
                throw;
            }

            using var names = _files.OpenDirectory(directory);
            names.Sync();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw ToException("written", path, e);
        }
    }

    public async ValueTask<int?> ReadAsync(
        string name,
        long offset,
        Memory<byte> buffer,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        var path = PathOf(name);
        try
        {
            using var file = Open(path);
            return file is null ? null : await ReadSlicesAsync(file, offset, buffer, cancellationToken);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            var message = $"{path} cannot be read: {e.Message}";
            throw DamageRule.IsDamage(e, () => Read(), () => CanReadOtherThan(name))
                ? new MediaErrorException(message, e)
                : new BackupTargetException(message, e);
        }

        int? Read()
        {
            using var file = Open(path);
            return file?.Read(buffer.Span, offset);
        }
    }

    public async IAsyncEnumerable<BackupFile> ListAsync(
        string folder,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await Task.CompletedTask;
        foreach (var file in List(folder))
        {
            cancellationToken.ThrowIfCancellationRequested();
            yield return file;
        }
    }

    public ValueTask DeleteAsync(string name, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var path = PathOf(name);
        return Guard("deleted", path, () =>
        {
            var directory = Path.GetDirectoryName(path)!;
            if (!StrictPath.Exists(directory) || !_files.Delete(path))
            {
                return ValueTask.CompletedTask;
            }

            using (var names = _files.OpenDirectory(directory))
            {
                names.Sync();
            }

            // Never delete a top-level folder, because another process may be about to write to it.
            if (name.AsSpan().Count('/') > 1 && !_files.List(directory).Any())
            {
                Directory.Delete(directory);
            }

            return ValueTask.CompletedTask;
        });
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>Keeps the process running after a failed fsync. The write then throws, which fails only the backup.</summary>
    void IFatalErrors.End(Exception exception) { }

    // Each slice is synced, because a network file system would otherwise send the whole file in one burst.
    private async Task WriteSlicesAsync(string path, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
    {
        using var file = _files.CreateFile(path, content.Length);
        var written = 0;
        do
        {
            var count = (int)Math.Min(SliceBytes, content.Length - written);
            await Line.MeterAsync(count, cancellationToken);
            file.Write(content.Span.Slice(written, count), written);
            file.Sync();
            written += count;
        } while (written < content.Length);
    }

    private async ValueTask<int> ReadSlicesAsync(
        IStorageFile file,
        long offset,
        Memory<byte> buffer,
        CancellationToken cancellationToken
    )
    {
        var total = 0;
        int count;
        do
        {
            var slice = buffer.Slice(total, (int)Math.Min(SliceBytes, buffer.Length - total));
            count = file.Read(slice.Span, offset + total);
            await Line.MeterAsync(count, cancellationToken);
            total += count;
        } while (count == SliceBytes);

        return total;
    }

    private IStorageFile? Open(string path) =>
        StrictPath.Exists(Path.GetDirectoryName(path)!) ? _files.OpenFile(path, writable: false) : null;

    private IEnumerable<BackupFile> List(string folder)
    {
        var directory = PathOf(folder);
        if (!Guard("listed", directory, () => StrictPath.Exists(directory)))
        {
            yield break;
        }

        var entries = Guard("listed", directory, () =>
            _files.List(directory).OrderBy(entry => entry.Name, StringComparer.Ordinal).ToList()
        );
        foreach (var entry in entries)
        {
            var name = $"{folder}/{entry.Name}";
            if (entry.Kind == FileKind.Directory)
            {
                foreach (var file in List(name))
                {
                    yield return file;
                }
            }
            else if (entry.Kind == FileKind.File && !entry.Name.EndsWith(TemporarySuffix, StringComparison.Ordinal))
            {
                var written = Guard("listed", directory, () => File.GetLastWriteTimeUtc(PathOf(name)));
                yield return new BackupFile(name, entry.Length, $"{written.Ticks}");
            }
        }
    }

    // A file system can keep a tiny file with its cached metadata, so such a file tests the device only if there is no other.
    private bool CanReadOtherThan(string name)
    {
        const int tinyBytes = 4096;
        const int filesPerFolder = 4;
        string[] folders = [BackupLayout.Packs, BackupLayout.Metadata, BackupLayout.Snapshots];
        return (FindOthers(tinyBytes) ?? FindOthers(0) ?? []).Exists(file => DamageRule.CanRead(PathOf(file.Name)));

        List<BackupFile>? FindOthers(int largerThan)
        {
            var others = folders
                .SelectMany(folder =>
                    List(folder).Where(file => file.Name != name && file.Length > largerThan).Take(filesPerFolder)
                )
                .ToList();
            return others.Count > 0 ? others : null;
        }
    }

    private FileSystemEnumerable<string> ListUnfinished()
    {
        var search = new EnumerationOptions
        {
            RecurseSubdirectories = true,
            MaxRecursionDepth = 3,
            AttributesToSkip = FileAttributes.None,
        };
        return new FileSystemEnumerable<string>(_root, static (ref FileSystemEntry entry) => entry.ToFullPath(), search)
        {
            ShouldRecursePredicate = static (ref FileSystemEntry entry) => !SymbolicLink.IsAt(ref entry),
            ShouldIncludePredicate = static (ref FileSystemEntry entry) =>
                entry.FileName.EndsWith(TemporarySuffix, StringComparison.Ordinal)
                && !entry.IsDirectory
                && !SymbolicLink.IsAt(ref entry),
        };
    }

    private string PathOf(string name) => Path.Join(_root, name);

    private static T Guard<T>(string action, string path, Func<T> work)
    {
        try
        {
            return work();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw ToException(action, path, e);
        }
    }

    private static BackupTargetException ToException(string action, string path, Exception e)
    {
        var message = $"{path} cannot be {action}: {e.Message}";
        var isFull = e is StorageFullException || (e is IOException error && DurableFile.IsFull(error));
        return isFull ? BackupTargetException.Full(message, e) : new BackupTargetException(message, e);
    }
}
