using System.Runtime.Intrinsics.X86;
using System.Security.Cryptography;
using BleepStore.S3.Wire.Checksums;
using BleepStore.Tests.Storage;

namespace BleepStore.Tests.S3.Wire.Checksums;

/// <summary>The MD5 of large bodies, which are hashed in batches on other threads, compared with the .NET implementation.</summary>
public sealed class PipelinedMd5Tests
{
    private const int Seed = 20261126;
    private const int Chunks = 64;

    /// <summary>The vector widths that this CPU supports.</summary>
    public static TheoryData<int> Widths =>
        Avx512F.IsSupported ? [1, 8, 16]
        : Avx2.IsSupported ? [1, 8]
        : [1];

    [Theory]
    [Part(Parts.Slow)]
    [MemberData(nameof(Widths))]
    public async Task Concurrent_bodies_in_pieces_of_any_length_hash_correctly_however_few_chunks_are_free(int lanes)
    {
        foreach (var (processors, chunks) in new[] { (1, 256), (4, 256), (2, 9), (2, 0) })
        {
            var batcher = Create(lanes, processors, chunks);
            foreach (var bodies in new[] { 1, 2, 7, 24 })
            {
                await Task.WhenAll(Enumerable.Range(0, bodies).Select(body => HashAsync(batcher, Seed + body)));
                batcher.FreeChunks.ShouldBe(chunks);
            }
        }
    }

    [Theory]
    [MemberData(nameof(Widths))]
    public async Task A_body_neither_waits_for_stalled_bodies_nor_exceeds_its_backlog(int lanes)
    {
        var batcher = Create(lanes, processors: 1, Chunks);
        var (start, piece) = (TestBytes.Make(PipelinedMd5.DirectBytes + 1), TestBytes.Make(Md5Batcher.ChunkBytes));
        var stalled = await StartAsync(batcher, count: 4, start);
        using var digest = new PipelinedMd5(batcher);
        using var expected = IncrementalHash.CreateHash(HashAlgorithmName.MD5);

        for (var i = 0; i < Chunks; i++)
        {
            await digest.AppendAsync(piece);
            expected.AppendData(piece);
            batcher.FreeChunks.ShouldBeGreaterThan(Chunks - stalled.Length - Md5Batcher.MaxBacklog);
        }

        (await digest.FinishAsync()).ShouldBe(expected.GetHashAndReset());
    }

    [Theory]
    [MemberData(nameof(Widths))]
    public async Task Chunks_accumulate_until_all_lanes_are_filled(int lanes)
    {
        var batcher = Create(lanes, processors: 1, Chunks);
        var data = TestBytes.Make(PipelinedMd5.DirectBytes + Md5Batcher.ChunkBytes);
        var digests = await StartAsync(batcher, lanes, data[..^1]);

        foreach (var digest in digests)
        {
            batcher.FreeChunks.ShouldBe(Chunks - lanes);
            await digest.AppendAsync(data.AsMemory(^1));
        }

        await TestTimeout.UntilAsync(() => batcher.FreeChunks == Chunks);
        foreach (var digest in digests)
        {
            (await digest.FinishAsync()).ShouldBe(MD5.HashData(data));
        }
    }

    [Theory]
    [MemberData(nameof(Widths))]
    public async Task An_abandoned_body_frees_its_chunks_while_other_bodies_are_stalled(int lanes)
    {
        var batcher = Create(lanes, processors: 1, Chunks);
        var digests = await StartAsync(batcher, count: 4, new byte[PipelinedMd5.DirectBytes + 1]);
        await digests[0].AppendAsync(new byte[5 * Md5Batcher.ChunkBytes]);

        digests[0].Dispose();
        digests[0].Dispose();

        await TestTimeout.UntilAsync(() => batcher.FreeChunks == Chunks - 3);
        await Should.ThrowAsync<ObjectDisposedException>(() =>
            digests[0].AppendAsync(new byte[Md5Batcher.ChunkBytes]).AsTask()
        );
        batcher.FreeChunks.ShouldBe(Chunks - 3);
    }

    private static Md5Batcher Create(int lanes, int processors, int chunks) =>
        lanes switch
        {
            16 => Md5Batcher.Create<SixteenLanes>(processors, chunks),
            8 => Md5Batcher.Create<EightLanes>(processors, chunks),
            _ => Md5Batcher.Create<OneLane>(processors, chunks),
        };

    private static async Task<PipelinedMd5[]> StartAsync(Md5Batcher batcher, int count, byte[] data)
    {
        var digests = Enumerable.Range(0, count).Select(_ => new PipelinedMd5(batcher)).ToArray();
        await Task.WhenAll(digests.Select(digest => digest.AppendAsync(data).AsTask()));
        return digests;
    }

    // The buffer is reused for each piece, as in an upload.
    private static async Task HashAsync(Md5Batcher batcher, int seed)
    {
        var random = new Random(seed);
        using var digest = new PipelinedMd5(batcher);
        using var expected = IncrementalHash.CreateHash(HashAlgorithmName.MD5);
        var (source, buffer) = (new byte[300_000], new byte[200_000]);
        random.NextBytes(source);
        for (var pieces = random.Next(1, 50); pieces > 0; pieces--)
        {
            await Task.Yield();
            var length = random.Next(4) switch
            {
                0 => random.Next(200),
                1 => 64 * random.Next(1000),
                2 => 65_536,
                _ => random.Next(buffer.Length),
            };
            source.AsSpan(random.Next(source.Length - length), length).CopyTo(buffer);
            expected.AppendData(buffer, 0, length);
            await digest.AppendAsync(buffer.AsMemory(0, length));
        }

        (await digest.FinishAsync()).ShouldBe(expected.GetHashAndReset(), FormattableString.Invariant($"seed {seed}"));
    }
}
