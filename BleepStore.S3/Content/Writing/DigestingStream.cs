using BleepStore.S3.Wire.Checksums;
using BleepStore.Storage;

namespace BleepStore.S3.Content.Writing;

/// <summary>Computes the MD5 and checksum of data as it is read. Used for server-side copies.</summary>
internal sealed class DigestingStream(Stream source, ChecksumAlgorithm algorithm) : ReadOnlyStream
{
    private readonly PipelinedMd5 _md5 = new(Md5Batcher.Shared);
    private readonly RunningChecksum _checksum = RunningChecksum.Create(algorithm);

    /// <summary>Returns the MD5 of all bytes read. Call it only once, after the last read.</summary>
    public ValueTask<byte[]> FinishMd5Async() => _md5.FinishAsync();

    /// <summary>Returns the checksum of all bytes read. Call it only once, after the last read.</summary>
    public byte[] FinishChecksum() => _checksum.Finish();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var count = await source.ReadAsync(buffer, cancellationToken);
        _checksum.Append(buffer.Span[..count]);
        await _md5.AppendAsync(buffer[..count]);
        return count;
    }

    /// <summary>Disposes the source asynchronously, which some streams require to release their resources.</summary>
    public override async ValueTask DisposeAsync()
    {
        await source.DisposeAsync();
        await base.DisposeAsync();
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _md5.Dispose();
            _checksum.Dispose();
            source.Dispose();
        }

        base.Dispose(disposing);
    }
}
