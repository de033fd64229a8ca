using System.Collections.Immutable;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage;

namespace BleepStore.Provisioning.RootKeys;

/// <summary>
/// Rotates the root key while the server runs. The root key encrypts stored secrets. A rotation writes the new key to its own file,
/// re-encrypts every secret, and then replaces the key file. The previous key is kept until the next startup, because a request in flight
/// can still store a secret that it encrypted with that key. After a crash at any step, the next startup has every key it needs and
/// finishes the rotation.
/// </summary>
internal sealed class RootKeyRotation(
    IMetadataStore metadata,
    RootKey rootKey,
    string? path,
    ICrashPoints crashPoints,
    TimeProvider time
) : IDisposable
{
    private const int PageSize = 1000;

    private readonly SemaphoreSlim _rotationLock = new(initialCount: 1);
    private readonly SharedKeyGuard _guard = new(metadata, time);

    /// <summary>The key file, or null if the key comes from the environment or the store is in memory.</summary>
    public string? Path { get; } = path;

    /// <summary>
    /// Runs after the new key's file is written and before the key encrypts anything. It throws <see cref="RootKeyException"/> to abandon
    /// the rotation.
    /// </summary>
    public Func<CancellationToken, Task>? BeforeUse { get; set; }

    public static RootKeyRotation Of(
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        IMetadataStore metadata,
        RootKey rootKey
    ) =>
        new(
            metadata,
            rootKey,
            RootKeyFile.PathOf(options, environment, metadata),
            environment.CrashPoints,
            environment.Time
        );

    /// <summary>
    /// Replaces the root key with a new one and returns the number of secrets that were re-encrypted. Setting <paramref name="force"/>
    /// allows the rotation even if stopped servers still have the old key.
    /// </summary>
    /// <exception cref="RootKeyException">The key does not come from a file, another server needs the key, or the files cannot be changed.</exception>
    public async Task<int> RotateAsync(bool force, CancellationToken cancellationToken)
    {
        if (Path is null)
        {
            throw new RootKeyException(
                $"The root key was not rotated because it is not stored in a file. "
                    + $"Either the key comes from {EncryptionOptions.RootKeyVariable} or cluster.secret, or the store is in memory."
            );
        }

        await _rotationLock.WaitAsync(cancellationToken);
        try
        {
            await _guard.EnsureExclusiveAsync(force, cancellationToken);
            RootKeyFile.RequireReplaceable(Path);

            // This rotation overwrites the .previous key file that the last rotation left. First re-encrypt any secret that still uses the
            // key in that file.
            var rewrapped = await RewrapAllAsync(cancellationToken);
            var next = RootKeyFile.OpenNext(Path);
            crashPoints.Hit("root-key.written");
            if (next.Id != rootKey.Id)
            {
                await BeginAsync(Path, next, force, cancellationToken);
                rewrapped += await RewrapAllAsync(cancellationToken);
            }

            await PromoteAsync(Path, cancellationToken);
            return rewrapped;
        }
        finally
        {
            _rotationLock.Release();
        }
    }

    /// <summary>
    /// Finishes an interrupted rotation. Also re-encrypts the stored secrets if <c>cluster.secret</c> has changed, because the root key can
    /// be derived from that setting. Call this before serving requests.
    /// </summary>
    /// <exception cref="RootKeyException">The files cannot be changed, or another server is rotating the key.</exception>
    public async Task FinishAsync(CancellationToken cancellationToken)
    {
        if (Path is not null)
        {
            RootKeyFile.RemoveRetiredNext(Path);
        }

        await _guard.JoinAsync(rootKey, Path, cancellationToken);
        if (rootKey.PreviousIds.Any())
        {
            await RewrapAllAsync(cancellationToken);
        }

        if (Path is null || !(RootKeyFile.IsRotating(Path) || RootKeyFile.HasPrevious(Path)))
        {
            return;
        }

        if (RootKeyFile.IsRotating(Path))
        {
            await PromoteAsync(Path, cancellationToken);
        }

        RootKeyFile.RemovePrevious(Path);
    }

    public void Dispose() => _rotationLock.Dispose();

    private async Task BeginAsync(string path, RootKey next, bool force, CancellationToken cancellationToken)
    {
        await _guard.AcquireAsync(next, cancellationToken);
        try
        {
            await _guard.EnsureExclusiveAsync(force, cancellationToken);
            await (BeforeUse?.Invoke(cancellationToken) ?? Task.CompletedTask);
        }
        catch (RootKeyException)
        {
            // Another server has just started, or the key could not be saved. It can be deleted, because it has not encrypted anything yet.
            await _guard.ReleaseAsync(cancellationToken);
            RootKeyFile.RemoveNext(path);
            throw;
        }

        rootKey.RotateTo(next);
    }

    private async Task PromoteAsync(string path, CancellationToken cancellationToken)
    {
        await _guard.ReleaseAsync(cancellationToken);
        crashPoints.Hit("root-key.rewrapped");
        RootKeyFile.Promote(path);
        crashPoints.Hit("root-key.promoted");
    }

    /// <summary>Re-encrypts the secrets and store keys that an earlier root key wraps, and returns their number.</summary>
    public async Task<int> RewrapAllAsync(CancellationToken cancellationToken)
    {
        var count = 0;
        for (string? after = null; ; )
        {
            var page = await metadata.Batches().ReadCredentialsAsync(after, PageSize, cancellationToken);
            var old = page
                .Records.Where(row => !rootKey.IsWrappedByCurrentKey(row.WrappedSecret.Span))
                .ToImmutableArray();
            count += old.Length;

            // Update the rows concurrently so that the metadata store can batch the writes. A row that has changed since it was read is
            // skipped.
            await Task.WhenAll(old.Select(row => RewrapAsync(row, cancellationToken)));
            crashPoints.Hit("root-key.page");
            if (!page.IsFull)
            {
                return count + await RewrapStoreKeysAsync(cancellationToken);
            }

            after = page.Records[^1].AccessKey;
        }
    }

    private async Task<int> RewrapStoreKeysAsync(CancellationToken cancellationToken)
    {
        var count = 0;
        foreach (var row in await metadata.ListStoreKeysAsync(cancellationToken))
        {
            if (StoreKeys.IsStoreKey(row) && !rootKey.IsWrappedByCurrentKey(row.WrappedKey.Span))
            {
                var context = StoreKeys.ContextOf(row.Id);
                var wrapped = rootKey.Wrap(rootKey.Unwrap(row.WrappedKey.Span, context), context);
                await metadata.ExecuteAsync(
                    new RewrapStoreKey
                    {
                        Time = time.GetUtcNow(),
                        Before = row,
                        WrappedKey = wrapped,
                    },
                    cancellationToken
                );
                count++;
            }
        }

        return count;
    }

    private async Task RewrapAsync(CredentialRecord row, CancellationToken cancellationToken)
    {
        var context = StoreCredentialLookup.ContextOf(row.AccessKey);
        var secret = rootKey.Unwrap(row.WrappedSecret.Span, context);
        var rewrap = new RewrapCredential
        {
            Time = time.GetUtcNow(),
            AccessKey = row.AccessKey,
            Before = row.WrappedSecret,
            After = rootKey.Wrap(secret, context),
        };
        await metadata.ExecuteAsync(rewrap, cancellationToken);
    }
}
