using System.Buffers;
using System.Runtime.CompilerServices;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>
/// Encrypts the files of a target that has a password, and passes on those of any other (ADR 120). Names, and files without content, stay
/// as they are. It owns the target that it wraps.
/// </summary>
/// <param name="ask">See <see cref="TargetKey"/>.</param>
internal sealed class EncryptableTarget(IBackupTarget target, string? password, Func<string>? ask = null)
    : IBackupTarget
{
    public string Name => target.Name;

    public string? Folder => target.Folder;

    public TransferLine Line => target.Line;

    public TargetKey Key { get; } = new(target, password, ask);

    public ILockableFiles? Locks => target.Locks;

    public int BlockBytes => Key.HasPassword ? FileCipher.PlainFrameBytes : target.BlockBytes;

    public void GuardChanges(Func<CancellationToken, Task>? check) => target.GuardChanges(check);

    public (string Bucket, string Key)? ObjectOf(string name) => target.ObjectOf(name);

    public ValueTask RemoveUnfinishedAsync(Func<string, bool> isOwn, CancellationToken cancellationToken) =>
        target.RemoveUnfinishedAsync(isOwn, cancellationToken);

    public async ValueTask WriteAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
    {
        if (content.IsEmpty || await FindCipherAsync(name, mustExist: true, cancellationToken) is not { } cipher)
        {
            await target.WriteAsync(name, content, cancellationToken);
            return;
        }

        var length = FileCipher.StoredLength(content.Length);
        using var stored = MemoryPool<byte>.Shared.Rent(length);
        cipher.Encrypt(name, content.Span, stored.Memory.Span[..length]);
        await target.WriteAsync(name, stored.Memory[..length], cancellationToken);
    }

    public async ValueTask<int?> ReadAsync(
        string name,
        long offset,
        Memory<byte> buffer,
        CancellationToken cancellationToken
    )
    {
        if (await FindCipherAsync(name, mustExist: false, cancellationToken) is not { } cipher)
        {
            // A target with a password has no files before it has a key, and nothing unauthenticated may pass as one.
            var isUnused = Key.HasPassword && !IsCoordination(name);
            return isUnused ? null : await target.ReadAsync(name, offset, buffer, cancellationToken);
        }

        var first = offset / FileCipher.PlainFrameBytes;
        var last = (offset + buffer.Length - 1) / FileCipher.PlainFrameBytes;
        var length = (int)(last - first + 1) * FileCipher.FrameBytes;
        using var stored = MemoryPool<byte>.Shared.Rent(length);
        var frames = stored.Memory[..length];
        return await target.ReadAsync(name, first * FileCipher.FrameBytes, frames, cancellationToken) is { } read
            ? cipher.Decrypt(name, offset, frames.Span[..read], buffer.Span)
            : null;
    }

    public async IAsyncEnumerable<BackupFile> ListAsync(
        string folder,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await foreach (var file in target.ListAsync(folder, cancellationToken))
        {
            var isPlain = await FindCipherAsync(file.Name, mustExist: false, cancellationToken) is null;
            yield return isPlain ? file : file with { Length = FileCipher.PlainLength(file.Length) };
        }
    }

    public ValueTask DeleteAsync(string name, CancellationToken cancellationToken) =>
        target.DeleteAsync(name, cancellationToken);

    public ValueTask DeleteGuardedAsync(
        string name,
        Func<CancellationToken, Task> check,
        CancellationToken cancellationToken
    ) => target.DeleteGuardedAsync(name, check, cancellationToken);

    public ValueTask DisposeAsync()
    {
        Key.Dispose();
        return target.DisposeAsync();
    }

    // These files hold at most a time, and are needed before the key can be created.
    private static bool IsCoordination(string name) =>
        name.StartsWith(BackupLayout.Locks + "/", StringComparison.Ordinal)
        || name.StartsWith(BackupLayout.Probes + "/", StringComparison.Ordinal);

    private async ValueTask<FileCipher?> FindCipherAsync(
        string name,
        bool mustExist,
        CancellationToken cancellationToken
    )
    {
        if (IsCoordination(name))
        {
            return null;
        }

        return mustExist && Key.HasPassword
            ? await Key.RequireCipherAsync(cancellationToken)
            : await Key.FindCipherAsync(cancellationToken);
    }
}
