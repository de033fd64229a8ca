using System.Runtime.CompilerServices;
using BleepStore.Storage.Local;

namespace BleepStore.Storage.Gateways;

/// <summary>
/// A storage backend that keeps blobs at a storage provider such as S3 or Azure. By default, each blob becomes the provider object
/// <c>{prefix}{blob id}</c>, in the <see cref="FrameLayout"/> format. With <see cref="ObjectNaming.Key"/>, a client's object is instead
/// stored unmodified as <c>{prefix}{bucket}/{key}</c>, so that other programs can read it. This applies only to unencrypted objects that
/// consist of one blob. The provider's version ids distinguish blobs written to the same key. <see cref="ObjectLocator"/> maps a blob to
/// its provider object. <c>{prefix}store.json</c> identifies the store that owns the blobs.
/// </summary>
internal sealed class GatewayObjectStorage : IObjectStorage
{
    // The S3 limit for a single copy request. Other providers allow at least this much.
    private const long MaximumCopy = 5L << 30;

    private static readonly TimeSpan MaxUploadAge = TimeSpan.FromDays(2);

    private readonly IBlobProvider _provider;
    private readonly ProviderCalls _calls;
    private readonly TimeProvider _time;
    private readonly ProviderIdentityFile _identityFile;
    private readonly ProviderOwnerFile _ownerFile;
    private readonly AbandonedUploads _abandoned;

    // Uses the system's clock, because it divides the time of a real link.
    private readonly UplinkQueue _uplink = new(TimeProvider.System);
    private StoreIdentity? _identity;

    private GatewayObjectStorage(
        IBlobProvider provider,
        ProviderTimeouts? timeouts,
        TimeProvider? time,
        ObjectNaming naming
    )
    {
        Naming = naming;
        _time = time ?? TimeProvider.System;
        _provider = provider;
        _calls = new ProviderCalls(provider, timeouts ?? new ProviderTimeouts(), _time);
        _abandoned = new AbandonedUploads(_calls);
        _identityFile = new ProviderIdentityFile(provider, _calls);
        _ownerFile = new ProviderOwnerFile(provider, _calls, isVersioned: naming == ObjectNaming.Key);
    }

    /// <inheritdoc/>
    public string Name => _provider.Name;

    /// <inheritdoc/>
    public bool IsDurable => true;

    /// <inheritdoc/>
    public long? FreeBytes => _provider.FreeBytes;

    /// <summary>The naming scheme for provider objects.</summary>
    public ObjectNaming Naming { get; }

    /// <summary>The id of the store that owns this storage location (32 hex digits), or null if no store owns it yet.</summary>
    public string? StoreId => _identity?.StoreId;

    /// <summary>
    /// The highest boot number recorded in <c>store.json</c>, or 0 if no store owns this location yet. A boot number identifies one run of
    /// a server and increases with every start. Before a server writes any blobs, it raises the recorded number to at least its own.
    /// </summary>
    public uint HighestBoot => _identity?.HighestBoot ?? 0;

    internal IOwnerFile OwnerFile => _ownerFile;

    /// <summary>Returns the finding about a provider that keeps throttling, or null.</summary>
    /// <param name="owner">Whose provider it is, such as "tier cold".</param>
    internal StatusFinding? FindThrottling(string owner) =>
        _calls.History.FindThrottling($"The provider of {owner}, {_provider.Location},");

    /// <summary>Opens the backend and reads <c>store.json</c>. Takes ownership of the provider.</summary>
    /// <exception cref="StorageUnavailableException">The provider is unreachable or rejected the request.</exception>
    /// <exception cref="InvalidDataException">
    /// <c>store.json</c> is corrupt or from a newer release, or <see cref="ObjectNaming.Key"/> is used while versioning is disabled at the
    /// provider.
    /// </exception>
    internal static async ValueTask<GatewayObjectStorage> OpenAsync(
        IBlobProvider provider,
        CancellationToken cancellationToken,
        ProviderTimeouts? timeouts = null,
        TimeProvider? time = null,
        ObjectNaming naming = ObjectNaming.Id
    )
    {
        var storage = new GatewayObjectStorage(provider, timeouts, time, naming);
        try
        {
            if (
                naming == ObjectNaming.Key
                && !await storage._calls.RunAsync(provider.IsVersioningEnabledAsync, cancellationToken)
            )
            {
                throw new InvalidDataException(
                    $"Naming objects by key requires versioning on {provider.Location}. "
                        + "Without versioning, a PUT would overwrite the existing object even if BleepStore then rejects the PUT. "
                        + "Enable versioning, or name objects by id."
                );
            }

            storage._identity = await storage._identityFile.ReadAsync(cancellationToken);
            return storage;
        }
        catch
        {
            await storage.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Durably records in <c>store.json</c> that this store owns the location, along with the boot number of this server run. Call this
    /// before writing blobs.
    /// </summary>
    /// <param name="storeId">The permanent store id: 16 random bytes as 32 lowercase hex digits.</param>
    /// <param name="boot">Must exceed <see cref="HighestBoot"/> so that blob ids are not reused.</param>
    /// <exception cref="ForeignStoreException">The location belongs to another store. Nothing was changed.</exception>
    public async ValueTask ClaimAsync(string storeId, uint boot, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(boot, HighestBoot);
        if (StoreId is { } owner && owner != storeId)
        {
            throw new ForeignStoreException(_provider.Location, owner, storeId);
        }

        var existing = await _identityFile.ClaimAsync(storeId, boot, cancellationToken);
        _identity =
            existing.StoreId == storeId
                ? existing
                : throw new ForeignStoreException(_provider.Location, existing.StoreId, storeId);
    }

    /// <inheritdoc/>
    public async ValueTask<StoredBlob> WriteAsync(
        BlobAddress address,
        Stream content,
        long? length,
        CancellationToken cancellationToken
    )
    {
        cancellationToken.ThrowIfCancellationRequested();
        var target = TargetOf(address) with { IsReadBack = address.IsReadBack };
        BlobEncoder encoder = target.Blob is null ? new FramedEncoder(address.Id) : new PlainEncoder();
        var upload = new BlobUpload(_provider, _calls, target, encoder, length)
        {
            Uplink = _calls.Timeouts.IsMonitored && BackgroundCopy.Current is null ? _uplink : null,
            Abandoned = _abandoned,
        };
        var written = await upload.RunAsync(content, cancellationToken);
        _ = _abandoned.RetryAsync();
        return Describe(address.Id, written.Length, written.Object, encoder.Format);
    }

    /// <inheritdoc/>
    public async ValueTask<Stream?> OpenAsync(
        StoredBlob blob,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, blob.Length - offset);
        var locator = ObjectLocator.Of(blob);
        if (length > 0)
        {
            return await ProviderReadStream.OpenAsync(
                _provider,
                _calls,
                blob,
                locator,
                offset,
                length,
                cancellationToken
            );
        }

        var expected = locator.Format.StoredLength(blob.Length);
        if (await FindLengthAsync(locator.Object, cancellationToken) is not { } stored)
        {
            return null;
        }

        return stored == expected
            ? Stream.Null
            : throw new BlobCorruptException(blob.Id, $"its object has {stored} bytes instead of {expected}");
    }

    /// <inheritdoc/>
    /// <remarks>
    /// When a whole blob is copied, the provider makes the copy and BleepStore does not verify the checksums. Any corruption is copied too,
    /// and is detected when the copy is read.
    /// </remarks>
    public async ValueTask<StoredBlob> CopyAsync(
        StoredBlob source,
        long offset,
        long length,
        BlobAddress address,
        CancellationToken cancellationToken
    )
    {
        if (offset == 0 && length == source.Length && FrameLayout.StoredLength(length) <= MaximumCopy)
        {
            return await CopyWholeAsync(source, address, cancellationToken);
        }

        await using var content = await OpenAsync(source, offset, length, cancellationToken) ?? throw NotFound(source);
        return await WriteAsync(address, content, length, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask DeleteAsync(StoredBlob blob, CancellationToken cancellationToken)
    {
        try
        {
            await _calls.RunAsync(
                token => _provider.DeleteAsync(ObjectLocator.Of(blob).Object, token),
                cancellationToken,
                mayRetry: _ownerFile.ConfirmAsync
            );
        }
        catch (ProviderFaultException e) when (e.Kind == FaultKind.NotFound) { }
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<StoredBlob> ListAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string? next = null;
        while (Naming == ObjectNaming.Key)
        {
            var page = await _calls.RunAsync(
                token => _provider.ListVersionsAsync(next, token),
                cancellationToken,
                limit: _calls.Timeouts.Copy
            );
            foreach (var (name, found) in page.Objects)
            {
                if (BlobId.TryParse(name.Name, out var id))
                {
                    yield return new StoredBlob(
                        id,
                        Name,
                        new ObjectLocator(name, new FramedFormat(id)).ToText(id),
                        FrameLayout.LengthOf(found.Length),
                        found.Length
                    );
                }
                else if (found.Blob is { } blob)
                {
                    yield return new StoredBlob(
                        blob,
                        Name,
                        new ObjectLocator(name, new PlainFormat(default)).ToText(blob),
                        found.Length,
                        found.Length
                    );
                }
            }

            next = page.Next;
            if (next is null)
            {
                yield break;
            }
        }

        do
        {
            var page = await _calls.RunAsync(token => _provider.ListAsync(next, token), cancellationToken);
            foreach (var (name, stored) in page.Objects)
            {
                if (BlobId.TryParse(name, out var id))
                {
                    yield return new StoredBlob(id, Name, "", FrameLayout.LengthOf(stored), stored);
                }
            }

            next = page.Next;
        } while (next is not null);
    }

    /// <inheritdoc/>
    /// <remarks>Waits before cleaning up, because requests from a killed process can reach the provider after the restart.</remarks>
    public async ValueTask RemoveUnfinishedAsync(uint node, uint boot, CancellationToken cancellationToken)
    {
        if (boot <= 1)
        {
            return;
        }

        // A blob id shows which server run started an upload. With ObjectNaming.Key, an upload may be named after the client's S3 key
        // instead. Such an upload counts as abandoned when it is older than MaxUploadAge.
        var cutoff = _time.GetUtcNow() - MaxUploadAge;
        await _calls.WaitForInFlightRequestsAsync(cancellationToken);
        string? next = null;
        do
        {
            next = await _calls.RunAsync(
                token => _provider.AbortUploadsAsync(IsDead, next, token),
                cancellationToken,
                limit: _calls.Timeouts.Copy
            );
        } while (next is not null);

        bool IsDead(string name, DateTimeOffset? initiated) =>
            BlobId.TryParse(name, out var id)
                ? id.Node == node && id.Boot < boot
                : Naming == ObjectNaming.Key && initiated < cutoff;
    }

    /// <inheritdoc/>
    public async ValueTask CheckHealthAsync(CancellationToken cancellationToken)
    {
        using var scope = RequestScope.Begin(priority: RequestPriority.Control);
        try
        {
            await _calls.RunAsync(
                token => _provider.FindAsync(ProviderIdentityFile.Name, token),
                cancellationToken,
                attempts: 1
            );
        }
        catch (StorageUnavailableException e) when (e.IsThrottled && _calls.History.IsAccepting)
        {
            // Clients' requests are retried, so they still succeed.
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _provider.DisposeAsync();

    private static FileNotFoundException NotFound(StoredBlob blob) => new($"Blob {blob.Id} does not exist.");

    /// <summary>
    /// Chooses the name of a blob at the provider: the client's S3 key if possible with <see cref="ObjectNaming.Key"/>, and otherwise the
    /// blob id. A write to an S3 key turns any existing object with that name into a noncurrent version.
    /// </summary>
    private NewObject TargetOf(BlobAddress address) =>
        Naming == ObjectNaming.Key && KeyNames.Of(address) is { } name && _provider.CanStore(name)
            ? new NewObject(name, MustBeNew: false, address.Id)
            : new NewObject(address.Id.ToString());

    // The provider's version id is recorded only with ObjectNaming.Key. With ObjectNaming.Id, each blob has a unique name, which is enough
    // to delete it.
    private StoredBlob Describe(BlobId id, long length, ObjectName written, BlobFormat form)
    {
        if (written.Name != id.ToString() && written.Version is "" or "null")
        {
            // The provider kept no version, so the next write to this key would destroy this blob's data.
            var reason =
                $"{written.Name} was stored without a version. Naming objects by key requires versioning to stay enabled.";
            throw _calls.ToException(new ProviderFault(FaultKind.Rejected, reason), attempts: 1, cause: null);
        }

        var locator = new ObjectLocator(Naming == ObjectNaming.Key ? written : new ObjectName(written.Name), form);
        return new(id, Name, locator.ToText(id), length, form.StoredLength(length));
    }

    private async Task<StoredBlob> CopyWholeAsync(
        StoredBlob source,
        BlobAddress address,
        CancellationToken cancellationToken
    )
    {
        // The copy keeps the source's format. Only a copy in PlainFormat (unmodified data) can be named after the client's S3 key. Data
        // with embedded checksums is named after its blob id, because other programs cannot read that format.
        var locator = ObjectLocator.Of(source);
        var target = locator.Format is PlainFormat ? TargetOf(address) : new NewObject(address.Id.ToString());
        try
        {
            var version = await _calls.RunAsync(
                token => _provider.CopyAsync(locator.Object, target, token),
                cancellationToken,
                limit: _calls.Timeouts.Copy
            );
            return Describe(address.Id, source.Length, new ObjectName(target.Name, version), locator.Format);
        }
        catch (ProviderFaultException e) when (e.Kind == FaultKind.NotFound)
        {
            throw NotFound(source);
        }
    }

    private async Task<long?> FindLengthAsync(ObjectName name, CancellationToken cancellationToken)
    {
        try
        {
            var found = await _calls.ForOpening.RunAsync(token => _provider.FindAsync(name, token), cancellationToken);
            return found.Length;
        }
        catch (ProviderFaultException e) when (e.Kind == FaultKind.NotFound)
        {
            return null;
        }
    }
}
