using System.Security.Cryptography;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>Opens, creates and rewraps the master key of one target. It rejects a target whose kind does not match the password. Thread-safe.</summary>
/// <param name="target">The target as the provider sees it.</param>
/// <param name="password">Null for a target that is expected to be unencrypted.</param>
/// <param name="ask">Asks for the password if the target turns out to need one. Null outside a terminal.</param>
internal sealed class TargetKey(IBackupTarget target, string? password, Func<string>? ask) : IDisposable
{
    private static readonly string[] ContentFolders =
    [
        BackupLayout.Snapshots,
        BackupLayout.Metadata,
        BackupLayout.Packs,
    ];

    private readonly SemaphoreSlim _turn = new(1);
    private string? _password = password;
    private volatile State? _state;

    /// <summary>True if the target is encrypted, or will be by its first backup.</summary>
    public bool HasPassword => _password is not null;

    /// <summary>The copies of the key file that are missing or corrupt, or that an interrupted change left with another password.</summary>
    public IReadOnlyList<string> DamagedFiles => _state?.Damaged ?? [];

    /// <summary>Returns the target's cipher. Returns null if the target is unencrypted or unused.</summary>
    /// <exception cref="BackupTargetException">The password is missing, wrong or needless, or the key is lost.</exception>
    public async ValueTask<FileCipher?> FindCipherAsync(CancellationToken cancellationToken)
    {
        if (_state is { } known)
        {
            return known.Cipher;
        }

        await _turn.WaitAsync(cancellationToken);
        try
        {
            _state ??= await ReadAsync(cancellationToken);
            return _state?.Cipher;
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Gives an unused target with a password its key, and repairs the copies of an existing one. Requires the target's lock.</summary>
    /// <returns>The copies that were replaced.</returns>
    public async Task<IReadOnlyList<string>> PrepareAsync(CancellationToken cancellationToken)
    {
        // Another process may have used the target before this one took the lock.
        if (await ReadAsync(cancellationToken) is not { } state)
        {
            await WriteAsync(RandomNumberGenerator.GetBytes(DataKey.SizeBytes), _password!, cancellationToken);
            return [];
        }

        foreach (var name in state.Damaged)
        {
            await target.WriteAsync(name, state.File, cancellationToken);
        }

        _state = state with { Damaged = [] };
        return state.Damaged;
    }

    /// <summary>Wraps the master key with another password. After an interruption, either one works. Requires the target's lock.</summary>
    /// <exception cref="BackupTargetException">The target is not encrypted.</exception>
    public async Task ChangePasswordAsync(string next, CancellationToken cancellationToken)
    {
        // With only one intact copy, a failed write could lose the key.
        _state = null;
        var cipher = await RequireCipherAsync(cancellationToken);
        await PrepareAsync(cancellationToken);
        await WriteAsync(cipher.MasterKey, next, cancellationToken);
    }

    /// <summary>Like <see cref="FindCipherAsync"/>, for a target that must be encrypted.</summary>
    public async ValueTask<FileCipher> RequireCipherAsync(CancellationToken cancellationToken) =>
        await FindCipherAsync(cancellationToken)
        ?? throw new BackupTargetException(
            $"{target.Name} has no encrypted backups. To encrypt backups, make one to a new folder or prefix with a password."
        );

    public void Dispose() => _turn.Dispose();

    private async Task WriteAsync(byte[] masterKey, string wrapper, CancellationToken cancellationToken)
    {
        var file = await MasterKeyFile.WrapAsync(masterKey, wrapper);
        foreach (var name in MasterKeyFile.Names)
        {
            await target.WriteAsync(name, file, cancellationToken);
        }

        _password = wrapper;
        _state = new State(new FileCipher(masterKey), file, Damaged: []);
    }

    // Returns null for an unused target that has a password, and whose key another process may create at any time.
    private async Task<State?> ReadAsync(CancellationToken cancellationToken)
    {
        var hasKey = await target
            .ListAsync(MasterKeyFile.Folder, cancellationToken)
            .AnyAsync(file => MasterKeyFile.Names.Contains(file.Name, StringComparer.Ordinal), cancellationToken);
        if (hasKey)
        {
            return await UnlockAsync(cancellationToken);
        }

        if (_password is null)
        {
            return new State(Cipher: null, File: [], Damaged: []);
        }

        return await IsUsedAsync(cancellationToken)
            ? throw new BackupTargetException(
                $"A password is set, but {target.Name} is not encrypted, or has lost its '{MasterKeyFile.Folder}' folder. "
                    + "To encrypt backups, use a new folder or prefix. To use an unencrypted target, remove the password or pass --no-password."
            )
            : null;
    }

    private async Task<State> UnlockAsync(CancellationToken cancellationToken)
    {
        var copies = await Task.WhenAll(
            MasterKeyFile.Names.Select(name => MasterKeyFile.FindAsync(target, name, cancellationToken))
        );
        if (Array.TrueForAll(copies, copy => copy is null))
        {
            throw new BackupTargetException(
                $"Both key files in {target.Name}/{MasterKeyFile.Folder} are missing or corrupt, so no password opens the target. "
                    + "Put back an earlier version of either file."
            );
        }

        _password ??= ask?.Invoke()
            ?? throw new BackupTargetException(
                $"{target.Name} is encrypted. Pass --password-file or --ask-password, or set backup.password (BLEEPSTORE__BACKUP__PASSWORD)."
            );
        foreach (var file in copies.OfType<byte[]>())
        {
            if (await MasterKeyFile.UnwrapAsync(file, _password) is { } masterKey)
            {
                var damaged = MasterKeyFile.Names.Where((_, index) => !file.AsSpan().SequenceEqual(copies[index]));
                return new State(new FileCipher(masterKey), file, [.. damaged]);
            }
        }

        throw new BackupTargetException($"The password for {target.Name} is wrong. Nothing was changed.");
    }

    private async Task<bool> IsUsedAsync(CancellationToken cancellationToken)
    {
        var repository = new BackupRepository(target);
        foreach (var folder in ContentFolders)
        {
            if (await repository.ListMirroredAsync(folder, cancellationToken).AnyAsync(cancellationToken))
            {
                return true;
            }
        }

        return await repository.ReadAllAsync(BackupLayout.IdentityFile, cancellationToken) is not null;
    }

    /// <summary>What the key files say.</summary>
    /// <param name="Cipher">Null if the target is unencrypted.</param>
    private sealed record State(FileCipher? Cipher, byte[] File, string[] Damaged);
}
