using System.Runtime.CompilerServices;
using BleepStore.Transfer.Backups.Targets;
using BleepStore.Transfer.Remote;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>An in-memory backup target with fault injection.</summary>
internal sealed class InterruptedTarget : IBackupTarget
{
    private readonly SortedDictionary<string, byte[]> _files = new(StringComparer.Ordinal);
    private int _writesLeft = int.MaxValue;

    public string Name => "memory";

    public TransferLine Line { get; } = new(TransferLimits.Command, TimeProvider.System);

    public IReadOnlyDictionary<string, byte[]> Files => _files;

    /// <summary>Called with the file name before each write.</summary>
    public Func<string, Task>? Writing { get; set; }

    /// <summary>Called with the file name and offset before each read.</summary>
    public Func<string, long, Task>? Reading { get; set; }

    /// <summary>Called before each listing.</summary>
    public Action? Listing { get; set; }

    /// <summary>Reads that include one of these bytes fail with a media error, until the file is replaced.</summary>
    public Dictionary<string, long> BadBytes { get; } = [];

    /// <summary>Fails every write and delete after the given number.</summary>
    public void FailAfter(int writes) => _writesLeft = writes;

    public async ValueTask WriteAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
    {
        await (Writing?.Invoke(name) ?? Task.CompletedTask);
        lock (_files)
        {
            Spend();
            BadBytes.Remove(name);
            _files[name] = content.ToArray();
        }
    }

    public async ValueTask<int?> ReadAsync(
        string name,
        long offset,
        Memory<byte> buffer,
        CancellationToken cancellationToken
    )
    {
        await (Reading?.Invoke(name, offset) ?? Task.CompletedTask);
        lock (_files)
        {
            if (!_files.TryGetValue(name, out var content))
            {
                return null;
            }

            var count = (int)Math.Min(buffer.Length, content.Length - offset);
            if (BadBytes.TryGetValue(name, out var bad) && bad >= offset && bad < offset + count)
            {
                throw new MediaErrorException("Injected media error.");
            }

            content.AsMemory((int)offset, count).CopyTo(buffer);
            return count;
        }
    }

    public async IAsyncEnumerable<BackupFile> ListAsync(
        string folder,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        Listing?.Invoke();
        await Task.Yield();
        BackupFile[] files;
        lock (_files)
        {
            files =
            [
                .. _files
                    .Where(file => file.Key.StartsWith(folder + "/", StringComparison.Ordinal))
                    .Select(file => new BackupFile(
                        file.Key,
                        file.Value.Length,
                        $"{RuntimeHelpers.GetHashCode(file.Value)}"
                    )),
            ];
        }

        foreach (var file in files)
        {
            cancellationToken.ThrowIfCancellationRequested();
            yield return file;
        }
    }

    public ValueTask DeleteAsync(string name, CancellationToken cancellationToken)
    {
        lock (_files)
        {
            Spend();
            _files.Remove(name);
        }

        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private void Spend()
    {
        if (_writesLeft-- <= 0)
        {
            throw new BackupTargetException("Injected failure.");
        }
    }
}
