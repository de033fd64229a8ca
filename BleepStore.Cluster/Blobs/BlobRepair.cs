using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using BleepStore.Cluster.Peers;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Storage;
using BleepStore.Storage.Local;

namespace BleepStore.Cluster.Blobs;

/// <summary>Fetches missing replicas from peers and deletes surplus ones. Repair passes are numbered so that callers can wait for one to complete.</summary>
#pragma warning disable CA1001 // The semaphore allocates no wait handle, and disposing it would leave waiters blocked forever.
internal sealed class BlobRepair(ClusterPeer self, LocalObjectStorage local, BlobReceiver receiver, Func<ImmutableArray<PeerClient>> findPeers, Action<string> logMessage)
#pragma warning restore CA1001
{
    private const int MaxConcurrentPulls = 8;

    // Passes repeat while a node is unavailable, and their cost grows with the store. Wait this multiple of a pass's duration before retrying.
    private const int RetryDelayFactor = 10;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RecheckDelay = TimeSpan.FromMinutes(1);

    private readonly SemaphoreSlim _passSignal = new(1);
    private long _requestedPass;
    private long _completedPass;

    /// <summary>
    /// The number of the last pass that left no replicas to fetch. A pass covers all blobs that existed when the pass was requested.
    /// </summary>
    public long CompletedPass => Interlocked.Read(ref _completedPass);

    /// <summary>The number of referenced blobs that every node reported as absent in the last pass.</summary>
    public int LostBlobs { get; private set; }

    /// <summary>The ID of a node being removed, whose replicas move to the remaining nodes, or an empty string.</summary>
    public string LeavingNodeId { get; set; } = "";

    /// <summary>Requests a repair pass and returns its number.</summary>
    public long RequestPass()
    {
        var pass = Interlocked.Increment(ref _requestedPass);
        if (_passSignal.CurrentCount == 0)
        {
            _passSignal.Release();
        }

        return pass;
    }

    /// <summary>Runs a pass at startup and on each request, and retries incomplete passes.</summary>
    public async Task RunAsync(IMetadataStore metadata, CancellationToken cancellationToken)
    {
        var lastLogged = "";
        var delay = Timeout.InfiniteTimeSpan;
        while (!cancellationToken.IsCancellationRequested)
        {
            await _passSignal.WaitAsync(delay, cancellationToken);
            var (pass, startedAt) = (Interlocked.Read(ref _requestedPass), Stopwatch.GetTimestamp());
            var (error, hasExtra) = ("", false);
            try
            {
                var (pulled, missing, extra) = await RunPassAsync(metadata, cancellationToken);
                hasExtra = extra > 0;
                if (pulled > 0)
                {
                    logMessage($"Repair fetched {pulled} missing blobs from other nodes");
                }

                if (missing > 0)
                {
                    error = $"{missing} blobs were not found on any reachable node";
                }
                else
                {
                    Interlocked.Exchange(ref _completedPass, pass);
                }
            }
            catch (IOException e)
            {
                error = e.Message;
            }

            if (error.Length > 0 && error != lastLogged)
            {
                logMessage($"Blob repair is incomplete and will be retried: {error}");
            }

            lastLogged = error;
            var elapsed = Stopwatch.GetElapsedTime(startedAt);
            delay = error.Length > 0 ? RetryDelay + (elapsed * RetryDelayFactor) : hasExtra || LostBlobs > 0 ? RecheckDelay + (elapsed * RetryDelayFactor) : Timeout.InfiniteTimeSpan;
            await Task.Delay(elapsed, cancellationToken);
        }
    }

    /// <summary>Runs one pass. Returns the number of replicas fetched, still missing, and surplus but not yet safe to delete.</summary>
    private async Task<(int Pulled, int Missing, int Extra)> RunPassAsync(IMetadataStore metadata, CancellationToken cancellationToken)
    {
        var present = new BlobIdSet();
        await foreach (var blob in local.ListAsync(cancellationToken))
        {
            present.Add(blob.Id);
        }

        var (pulled, missing, extra, lost) = (0, 0, 0, 0);
        var garbage = new GarbageIndex(metadata);
        UInt128? after = null;
        ImmutableArray<ClusterPeer> nodes = [self, .. findPeers().Select(peer => peer.Peer).Where(peer => peer.Id != LeavingNodeId)];
        while (await metadata.ListBlobOwnersAsync(after, limit: 1000, cancellationToken) is { IsEmpty: false } owners)
        {
            var absent = new ConcurrentBag<BlobOwner>();
            var notPulled = new ConcurrentBag<BlobOwner>();
            await Parallel.ForEachAsync(
                owners.Where(owner => owner.Backend == local.Name && present.Contains(new BlobId(owner.BlobId)) != BlobPlacement.IsAssignedTo(new BlobId(owner.BlobId), self.Id, nodes)),
                new ParallelOptions { MaxDegreeOfParallelism = MaxConcurrentPulls, CancellationToken = cancellationToken },
                async (owner, token) =>
                {
                    var id = new BlobId(owner.BlobId);
                    if (present.Contains(id))
                    {
                        Interlocked.Add(ref extra, await TryDropAsync(id, token) ? 0 : 1);
                    }
                    else if (await TryPullAsync(id, token) is { } isNew)
                    {
                        Interlocked.Add(ref pulled, isNew ? 1 : 0);
                        if (!isNew)
                        {
                            notPulled.Add(owner);
                        }
                    }
                    else
                    {
                        absent.Add(owner);
                    }
                });
            foreach (var owner in absent)
            {
                // While a node is unavailable, deleted blobs keep their owner rows (the metadata rows that map a blob to its object or
                // part). Do not count those blobs as missing.
                missing += await garbage.ContainsAsync(owner, cancellationToken) ? 0 : 1;
            }

            foreach (var owner in notPulled)
            {
                var isLost = await local.FindLengthAsync(new BlobId(owner.BlobId), cancellationToken) is null
                    && !await garbage.ContainsAsync(owner, cancellationToken)
                    && await metadata.FindBlobOwnerAsync(owner.BlobId, cancellationToken) is not null;
                lost += isLost ? 1 : 0;
            }

            after = owners[^1].BlobId;
        }

        LostBlobs = lost;
        return (pulled, missing, extra);
    }

    /// <summary>Deletes a surplus replica once all assigned nodes have the blob. Returns false if that cannot be confirmed.</summary>
    private async Task<bool> TryDropAsync(BlobId id, CancellationToken cancellationToken)
    {
        if (LeavingNodeId.Length > 0)
        {
            // Keep surplus replicas while a node is being removed. Another pass runs after the node is removed.
            return true;
        }

        try
        {
            // The blob is not assigned to this node, so ranking only the peers gives the same placement.
            var assignedPeers = BlobPlacement.Rank(id, findPeers(), static peer => peer.Peer)[..BlobPlacement.ReplicaCount];
            var lengths = await Task.WhenAll(assignedPeers.Select(peer => peer.FindLengthAsync(id, cancellationToken)));
            if (!lengths.All(length => length is not null))
            {
                return false;
            }

            await local.DeleteAsync(new StoredBlob(id, local.Name, "", lengths[0]!.Value, StoredLength: 0), cancellationToken);
            return true;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    /// <summary>Fetches a blob from a peer. Returns true if it was fetched, false if there is nothing to fetch, or null if an unreachable peer may have it.</summary>
    private async Task<bool?> TryPullAsync(BlobId id, CancellationToken cancellationToken)
    {
        if (await local.FindLengthAsync(id, cancellationToken) is not null)
        {
            // The blob was written since the pass began.
            return false;
        }

        // If every peer responds and none has the blob, it was either deleted or lost.
        bool? isNew = false;
        foreach (var peer in BlobPlacement.Rank(id, findPeers(), static peer => peer.Peer))
        {
            try
            {
                if (await peer.FindLengthAsync(id, cancellationToken) is { } length
                    && await peer.OpenAsync(new StoredBlob(id, local.Name, "", length, StoredLength: 0), 0, length, ignoreCooldown: false, cancellationToken) is { } content)
                {
                    await using (content)
                    {
                        return await receiver.WriteAsync(id, content, length, cancellationToken);
                    }
                }
            }
            catch (Exception e) when (e is HttpRequestException || (e is IOException and not StorageFullException))
            {
                isNew = null;
            }
        }

        return isNew;
    }
}
