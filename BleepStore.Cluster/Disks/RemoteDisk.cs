using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.CompilerServices;
using BleepStore.Cluster.Peers;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Cluster.Disks;

/// <summary>A disk of another node, accessed through the peer API.</summary>
internal sealed class RemoteDisk(DiskId id, PeerLink link, DiskStatus status) : IRemoteDisk
{
    // The timeout for verifying a shard assumes that the peer reads at least this fast.
    private const long VerifiedBytesPerSecond = 1 << 20;

    // The timeout for a repair assumes that the peer rebuilds each of its concurrent jobs at least this fast.
    private const long RepairedBytesPerSecond = 256 << 10;

    // More boots would make the URL too long.
    private const int MaxBootsPerQuery = 100;

    private readonly WriteWindow _window = new();

    // The windows use the system's clock, because they divide the time of a real link.
    private readonly TransferWindow _writes = new(TimeProvider.System);
    private readonly TransferWindow _reads = new(TimeProvider.System);
    private volatile DiskStatus _status = status;

    public DiskId Id => id;

    public DiskStatus Status
    {
        get => _status;
        set => _status = value;
    }

    public NodePace Pace => link.Pace;

    /// <inheritdoc cref="TransferWindow.IsCongested"/>
    public bool IsCongested => _writes.IsCongested || _reads.IsCongested;

    public bool RunsRepairs => link.Report?.RunsRepairs == true;

    public bool RunsSearches => link.Report?.RunsSearches == true;

    public async ValueTask<string> WriteAsync(
        BlobId shard,
        Stream content,
        long? length,
        bool isRepair,
        CancellationToken cancellationToken
    )
    {
        using var call = await BeginAsync(cancellationToken);
        using var body = new ShardContent(shard, content, length, call, _writes);
        await body.FillAsync(cancellationToken);

        // A streamed write may wait for its client, and a repair for other work, so neither may hold a place in the window.
        var window = body.HasEnded && !isRepair ? _window : null;
        if (window is not null)
        {
            await body.WaitInQueueAsync(window.EnterAsync(cancellationToken));
        }

        try
        {
            var path = $"{DiskProtocol.Root}/{id}/{shard}{(isRepair ? "?repair" : "")}";
            await body.WaitForTurnAsync(cancellationToken);
            var response = await call.SendAsync(HttpMethod.Put, path, body, PeerCall.StallTimeout, cancellationToken);
            var locator = GetResult(response, shard);
            body.OnStored(DiskProtocol.ReadDiskTime(response));
            return locator;
        }
        catch (StorageUnavailableException) when (body.SourceError is { } error)
        {
            error.Throw();
            throw;
        }
        finally
        {
            window?.Exit();
        }
    }

    public async ValueTask<Stream?> OpenAsync(
        Shard shard,
        long offset,
        long length,
        CancellationToken cancellationToken
    ) => await OpenRangeAsync(shard, offset, length, cancellationToken);

    [SuppressMessage("Reliability", "CA2000", Justification = "Returned, or disposed in the finally block.")]
    public async ValueTask<Stream?> OpenForRepairAsync(
        Shard shard,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        RepairStream? stream = new(this, link.Repairs, shard, offset, offset + length);
        try
        {
            if (!await stream.TryOpenAsync(cancellationToken))
            {
                return null;
            }

            var opened = stream;
            stream = null;
            return opened;
        }
        finally
        {
            if (stream is not null)
            {
                await stream.DisposeAsync();
            }
        }
    }

    /// <inheritdoc cref="OpenAsync"/>
    public async ValueTask<RangeStream?> OpenRangeAsync(
        Shard shard,
        long offset,
        long length,
        CancellationToken cancellationToken
    )
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, shard.Length - offset);
        var transfer = _reads.Open(length);
        try
        {
            if (await RequestRangeAsync(shard, offset, length, transfer, cancellationToken) is not { } call)
            {
                return null;
            }

            var stream = new RangeStream(this, shard, call, transfer, offset, offset + length);
            transfer = null;
            return stream;
        }
        finally
        {
            transfer?.Dispose();
        }
    }

    public async ValueTask<ShardState> VerifyAsync(Shard shard, CancellationToken cancellationToken)
    {
        using var call = await BeginAsync(cancellationToken);
        var timeout = PeerCall.StallTimeout + TimeSpan.FromSeconds(shard.Length / VerifiedBytesPerSecond);
        var result = GetResult(
            await call.SendAsync(
                HttpMethod.Post,
                DiskProtocol.PathOf(id, shard),
                content: null,
                timeout,
                cancellationToken
            ),
            shard.Id
        );
        return Enum.TryParse<ShardState>(result, out var state)
            ? state
            : throw new StorageUnavailableException($"Node {link.Peer.Id} sent an invalid verification result.");
    }

    public async ValueTask<bool> TryLinkAsync(Shard source, BlobId link, CancellationToken cancellationToken)
    {
        using var call = await BeginAsync(cancellationToken);
        var path = DiskProtocol.PathOf(id, source, link);
        var timeout = PeerCall.StallTimeout + TimeSpan.FromSeconds(source.Length / VerifiedBytesPerSecond);
        var result = GetResult(
            await call.SendAsync(HttpMethod.Post, path, content: null, timeout, cancellationToken),
            source.Id
        );
        return bool.TryParse(result, out var isLinked) && isLinked;
    }

    public async ValueTask DeleteAsync(Shard shard, CancellationToken cancellationToken)
    {
        using var call = await BeginAsync(cancellationToken);
        GetResult(
            await call.SendAsync(
                HttpMethod.Delete,
                DiskProtocol.PathOf(id, shard),
                content: null,
                PeerCall.StallTimeout,
                cancellationToken
            ),
            shard.Id
        );
    }

    public async ValueTask DeleteManyAsync(IReadOnlyList<Shard> shards, CancellationToken cancellationToken)
    {
        using var call = await BeginAsync(cancellationToken);
        using var list = new StringContent(string.Concat(shards.Select(DiskProtocol.Write)));
        var path = $"{DiskProtocol.Root}/{id}/{DiskProtocol.Deletions}";
        GetResult(await call.SendAsync(HttpMethod.Post, path, list, PeerCall.StallTimeout, cancellationToken), default);
    }

    public async ValueTask<bool> RunAsync(RepairJob job, CancellationToken cancellationToken)
    {
        using var call = await BeginAsync(cancellationToken);
        var timeout = PeerCall.StallTimeout + TimeSpan.FromSeconds(job.Blob.Length / RepairedBytesPerSecond);
        var result = GetResult(
            await call.SendAsync(HttpMethod.Post, DiskProtocol.PathOf(job), content: null, timeout, cancellationToken),
            job.Blob.Id
        );
        return bool.TryParse(result, out var isDone)
            ? isDone
            : throw new StorageUnavailableException($"Node {link.Peer.Id} sent an invalid repair result.");
    }

    public async Task SearchAsync(IReadOnlyList<DiskId> disks, CancellationToken cancellationToken)
    {
        var lines = ReadLinesAsync(
            HttpMethod.Post,
            $"/{DiskProtocol.Searches}?disks={string.Join(',', disks)}",
            cancellationToken
        );
        var result = await lines.LastOrDefaultAsync(cancellationToken);
        if (result != DiskProtocol.SearchDone)
        {
            throw new StorageUnavailableException(
                $"Node {link.Peer.Id} failed to check its disks: {result ?? "The response is incomplete."}"
            );
        }
    }

    public IAsyncEnumerable<Shard> ListAsync(CancellationToken cancellationToken) =>
        ReadLinesAsync(HttpMethod.Get, "", cancellationToken).Select(line => DiskProtocol.Read(line));

    public IAsyncEnumerable<Shard> ListBootsAsync(IReadOnlySet<uint> boots, CancellationToken cancellationToken) =>
        ReadLinesAsync(
                HttpMethod.Get,
                boots.Count > MaxBootsPerQuery ? "" : $"?{DiskProtocol.Boots}={string.Join(',', boots)}",
                cancellationToken
            )
            .Select(line => DiskProtocol.Read(line))
            .Where(shard => boots.Contains(shard.Blob.Boot));

    /// <summary>Sends a request about this disk, and returns the lines of the response that are not empty.</summary>
    private async IAsyncEnumerable<string> ReadLinesAsync(
        HttpMethod method,
        string suffix,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using var call = await BeginAsync(cancellationToken);
        GetResult(
            await call.SendAsync(
                method,
                $"{DiskProtocol.Root}/{id}{suffix}",
                content: null,
                PeerCall.StallTimeout,
                cancellationToken
            ),
            default
        );
        using var reader = new StreamReader(call.OpenBody());
        while (await reader.ReadLineAsync(cancellationToken) is { } line)
        {
            JobState.Current?.ReportProgress();
            if (line.Length > 0)
            {
                yield return line;
            }
        }
    }

    private async ValueTask<PeerCall> BeginAsync(CancellationToken cancellationToken) =>
        new(link, await link.ConnectAsync(cancellationToken));

    /// <summary>
    /// Requests a byte range of a shard. Returns the call from which to read the bytes, or null if the disk does not hold the shard.
    /// </summary>
    private async ValueTask<PeerCall?> RequestRangeAsync(
        Shard shard,
        long offset,
        long length,
        TransferWindow.Transfer transfer,
        CancellationToken cancellationToken
    )
    {
        await transfer.BeginStepAsync(cancellationToken);
        PeerCall? call = await BeginAsync(cancellationToken);
        try
        {
            var path = string.Create(
                CultureInfo.InvariantCulture,
                $"{DiskProtocol.PathOf(id, shard)}&offset={offset}&length={length}"
            );
            var response = await call.SendAsync(
                HttpMethod.Get,
                path,
                content: null,
                PeerCall.StallTimeout,
                cancellationToken
            );
            if (response.StatusCode == DiskProtocol.Missing)
            {
                return null;
            }

            GetResult(response, shard.Id);
            transfer.OnResponse(bytes: 0, DiskProtocol.ReadDiskTime(response));
            var result = call;
            call = null;
            return result;
        }
        finally
        {
            call?.Dispose();
        }
    }

    /// <summary>Returns the result of a successful response, or throws the error that the peer's disk threw.</summary>
    private string GetResult(HttpResponseMessage response, BlobId shard)
    {
        var result = DiskProtocol.ReadResult(response);
        if (!response.IsSuccessStatusCode)
        {
            link.Schedule.OnTrouble();
        }

        return response.StatusCode switch
        {
            _ when response.IsSuccessStatusCode => result,
            DiskProtocol.Corrupt => throw new BlobCorruptException(
                shard,
                $"{result} (disk {id} of node {link.Peer.Id})"
            ),
            DiskProtocol.Full => throw new StorageFullException($"Disk {id} of node {link.Peer.Id} is full: {result}"),
            _ => throw new StorageUnavailableException(
                $"Disk {id} of node {link.Peer.Id} is unavailable: {(result.Length > 0 ? result : response.ReasonPhrase)}"
            ),
        };
    }

    /// <summary>
    /// Reads a byte range of a shard. If the response ends early, the stream requests the rest of the range. The peer then either sends the
    /// remaining bytes or returns the error that ended the first response.
    /// </summary>
    internal sealed class RangeStream(
        RemoteDisk disk,
        Shard shard,
        PeerCall first,
        TransferWindow.Transfer transfer,
        long start,
        long end
    ) : ReadOnlyStream
    {
        // The duration of a short read says nothing about the link's speed.
        private readonly NodePace? _pace = end - start >= DiskProtocol.ChunkSize ? disk.Pace : null;
        private PeerCall _call = first;
        private long _position = start;

        /// <inheritdoc cref="PeerCall.DiskTime"/>
        public TimeSpan DiskTime => _call.DiskTime;

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer,
            CancellationToken cancellationToken = default
        )
        {
            if (_position == end || buffer.IsEmpty)
            {
                return 0;
            }

            await transfer.BeginStepAsync(cancellationToken);
            var started = Stopwatch.GetTimestamp();
            int count;
            try
            {
                count = await _call.ReadAsync(buffer, cancellationToken);
            }
            catch (StorageUnavailableException) when (!_call.IsAborted)
            {
                var next = await disk.RequestRangeAsync(shard, _position, end - _position, transfer, cancellationToken)
                    ?? throw new StorageUnavailableException(
                        $"Shard {shard.Id} was deleted from disk {disk.Id} while it was being read."
                    );
                _call.Dispose();
                _call = next;
                count = await _call.ReadAsync(buffer, cancellationToken);
            }

            transfer.EndStep(count);
            _pace?.OnRead(count, Stopwatch.GetElapsedTime(started));
            _position += count;
            return count > 0
                ? count
                : throw new StorageUnavailableException(
                    $"Disk {disk.Id} sent an incomplete range of shard {shard.Id}."
                );
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                _call.Dispose();
                transfer.Dispose();
            }

            base.Dispose(disposing);
        }
    }
}
