using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Deletes processed garbage rows (entries in the garbage collection queue) and the metadata of the data they refer to. Callers pass at most 1,000
/// items in each list.
/// </summary>
internal sealed record CollectGarbage : MetadataCommand<bool>
{
    /// <summary>The garbage rows that have been processed.</summary>
    public ImmutableArray<(long Sequence, int Ordinal)> Rows { get; init; } = [];

    /// <summary>Blobs that were deleted.</summary>
    public ImmutableArray<UInt128> Blobs { get; init; } = [];

    /// <summary>The upload parts whose blobs were deleted.</summary>
    public ImmutableArray<(string UploadId, int PartNumber)> Parts { get; init; } = [];

    /// <summary>
    /// For each blob of <see cref="Parts"/>, the locator (storage address) that the caller deleted. If the part now records a different
    /// locator, the blob was moved in the meantime and still exists, so this command queues the blob for deletion again. Null if the
    /// storage backend never moves blobs.
    /// </summary>
    internal ImmutableDictionary<UInt128, string>? DeletedLocators { get; init; }

    /// <summary>The ids of the uploads whose manifests (part lists) must be deleted.</summary>
    public ImmutableArray<string> Manifests { get; init; } = [];

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override int SizeBytes => 64 * (Rows.Length + Blobs.Length + Parts.Length + Manifests.Length);

    /// <inheritdoc/>
    public override bool IsLarge => Rows.Length + Blobs.Length + Parts.Length + Manifests.Length >= ManyRows;

    /// <inheritdoc/>
    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        foreach (var blob in Blobs)
        {
            rows.BlobOwner(blob);
        }
    }

    // Delete the garbage rows last so that interrupted work is retried.

    /// <inheritdoc/>
    internal override CommandParts<bool>? Split(int rows)
    {
        if (Rows.Length + (2 * Blobs.Length) + Parts.Length <= rows)
        {
            return null;
        }

        var chunkSize = Math.Max(1, rows / 2);
        return new CommandParts<bool>(
            [
                .. Blobs.Chunk(chunkSize).Select(blobs => new CollectGarbage { Time = Time, Blobs = [.. blobs] }),
                .. Parts
                    .Chunk(chunkSize)
                    .Select(parts => new CollectGarbage
                    {
                        Time = Time,
                        Parts = [.. parts],
                        DeletedLocators = DeletedLocators,
                    }),
                .. Manifests.Select(manifest => new CollectGarbage { Time = Time, Manifests = [manifest] }),
                .. Rows.Chunk(chunkSize).Select(positions => new CollectGarbage { Time = Time, Rows = [.. positions] }),
            ],
            _ => true
        );
    }

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        foreach (var blob in Blobs)
        {
            if (transaction.FindBlobOwner(blob) is { } owner)
            {
                transaction.RemoveOwner(blob, owner.Backend);
            }
            else
            {
                transaction.DeleteInlineBody(blob);
            }
        }

        foreach (var (uploadId, partNumber) in Parts)
        {
            RequeueRelocated(transaction, uploadId, partNumber);
            transaction.DeletePart(uploadId, partNumber);
        }

        foreach (var uploadId in Manifests)
        {
            transaction.DeleteManifest(uploadId);
        }

        foreach (var (sequence, ordinal) in Rows)
        {
            transaction.DeleteGarbage(sequence, ordinal);
        }

        return true;
    }

    private void RequeueRelocated(IMetadataTransaction transaction, string uploadId, int partNumber)
    {
        if (DeletedLocators is null)
        {
            return;
        }

        foreach (var segment in transaction.FindPart(uploadId, partNumber)?.Segments ?? [])
        {
            if (DeletedLocators.TryGetValue(segment.BlobId, out var deleted) && deleted != segment.Locator)
            {
                transaction.AddGarbage(GarbageKind.Segment, segment);
            }
        }
    }
}

/// <summary>
/// Queues up to <see cref="Limit"/> open uploads of a deleted bucket for garbage collection and returns the count. When the count is 0, the
/// bucket's own entry in the garbage collection queue can be deleted.
/// </summary>
internal sealed record ExpandDeletedBucket : MetadataCommand<int>
{
    /// <summary>Uploads per command.</summary>
    public const int Limit = 1000;

    public required long BucketId { get; init; }

    /// <summary>The maximum number of uploads for this command.</summary>
    internal int MaxUploads { get; init; } = Limit;

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override int SizeBytes => 64 * 1024;

    /// <inheritdoc/>
    public override bool IsLarge => true;

    // Instead of splitting the work, return a single command with a lower limit. No work is lost, because the caller repeats the command
    // until its result is 0.

    /// <inheritdoc/>
    internal override CommandParts<int>? Split(int rows) =>
        Math.Max(1, rows / 4) is var limit && limit >= MaxUploads
            ? null
            : new CommandParts<int>([this with { MaxUploads = limit }], counts => counts[0]);

    /// <inheritdoc/>
    public override int Apply(IMetadataTransaction transaction)
    {
        var uploads = transaction.ListUploads(BucketId, MaxUploads);
        foreach (var upload in uploads)
        {
            transaction.DeleteUpload(upload);
            transaction.AddGarbage(GarbageKind.Upload, uploadId: upload.UploadId);
        }

        return uploads.Count;
    }
}

/// <summary>Inserts or replaces an account.</summary>
internal sealed record PutAccount : MetadataCommand<bool>
{
    public required AccountRecord Account { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        transaction.PutAccount(Account);
        return true;
    }
}

/// <summary>Inserts or replaces an access key. Returns false if <see cref="OnlyIfAbsent"/> is set and the key exists.</summary>
internal sealed record PutCredential : MetadataCommand<bool>
{
    public required CredentialRecord Credential { get; init; }

    public bool OnlyIfAbsent { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        var before = transaction.FindCredential(Credential.AccessKey);
        if (OnlyIfAbsent && before is not null)
        {
            return false;
        }

        if (
            before is not null
            && (before.AccountId, AccessKeyOwners.OwnerOf(before))
                != (Credential.AccountId, AccessKeyOwners.OwnerOf(Credential))
        )
        {
            AccessKeyOwners.Remove(transaction, before);
        }

        transaction.PutCredential(Credential);
        AccessKeyOwners.Add(transaction, Credential, Time);
        return true;
    }
}

/// <summary>Deletes an access key. Returns false if it does not exist.</summary>
internal sealed record DeleteCredential : MetadataCommand<bool>
{
    public required string AccessKey { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindCredential(AccessKey) is not { } credential)
        {
            return false;
        }

        transaction.DeleteCredential(AccessKey);
        AccessKeyOwners.Remove(transaction, credential);
        return true;
    }
}

/// <summary>
/// Registers a node startup and returns its boot number, which identifies this run of the server. The number is higher than every boot
/// number recorded for this node in the metadata or the storage backend.
/// </summary>
internal sealed record StartBoot : MetadataCommand<uint>
{
    public required uint Node { get; init; }

    /// <summary>The highest boot number recorded in the storage backend, or 0 if the storage is new.</summary>
    public required uint RootHighestBoot { get; init; }

    /// <summary>
    /// The server's first heartbeat, or null if the store is not shared. The command fills in the heartbeat's boot number.
    /// </summary>
    public ServerRecord? Server { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override uint Apply(IMetadataTransaction transaction)
    {
        var previous = transaction.HighestBoot(Node);
        var boot = Math.Max(previous, RootHighestBoot) + 1;
        transaction.PutBoot(new BootRecord(Node, boot, Swept: false));
        if (Node == 0)
        {
            transaction.ContinueIndexTerm(previous, boot);
        }

        if (Server is not null)
        {
            // An earlier server of the same cluster node has stopped, so its leadership and its readers need not be waited for.
            foreach (
                var earlier in Server.Node is null
                    ? []
                    : transaction.ListServers().Where(server => server.Node == Server.Node)
            )
            {
                transaction.DeleteServer(earlier.Boot);
            }

            // Add this server to the list of running servers in the same transaction. Otherwise, another server could see the boot record
            // without a list entry and conclude that this server had stopped. That server could then delete blobs that this server has
            // written but not yet linked to an object.
            transaction.PutServer(Server with { Boot = boot });
        }

        return boot;
    }
}

/// <summary>Records that the unreferenced blobs left by one run of a server have been cleaned up.</summary>
internal sealed record MarkBootSwept : MetadataCommand<bool>
{
    public required uint Node { get; init; }

    public required uint Boot { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        transaction.PutBoot(new BootRecord(Node, Boot, Swept: true));
        return true;
    }
}
