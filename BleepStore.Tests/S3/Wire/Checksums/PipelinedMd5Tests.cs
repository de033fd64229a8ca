using System.Security.Cryptography;
using BleepStore.S3.Wire.Checksums;

namespace BleepStore.Tests.S3.Wire.Checksums;

/// <summary>The MD5 of a large body that is hashed on a second thread.</summary>
public sealed class PipelinedMd5Tests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task The_hash_is_right_when_the_buffer_is_reused_and_other_bodies_come_and_go(int seed)
    {
        var random = new Random(seed);
        var batches = Md5Batcher.Create<OneLane>(TimeProvider.System, processors: 2);
        using var expected = IncrementalHash.CreateHash(HashAlgorithmName.MD5);
        using var digest = new PipelinedMd5(batches);
        var buffer = new byte[200_000];
        for (var i = 0; i < 40; i++)
        {
            using var other = new Md5Digest(batches);
            if (random.Next(8) == 0)
                other.Begin();
            var piece = buffer.AsMemory(0, random.Next(2) == 0 ? random.Next(100) : random.Next(buffer.Length));
            random.NextBytes(piece.Span);
            expected.AppendData(piece.Span);
            await digest.AppendAsync(piece);
            buffer.AsSpan().Clear();
        }

        (await digest.FinishAsync()).ShouldBe(expected.GetHashAndReset());
    }

    [Fact]
    public async Task An_abandoned_body_releases_its_processor()
    {
        var batches = Md5Batcher.Create<OneLane>(TimeProvider.System, processors: 2);
        using var other = new Md5Digest(batches);
        using (var digest = new PipelinedMd5(batches))
        {
            await digest.AppendAsync(new byte[2 * PipelinedMd5.DirectBytes]);
            other.Begin();
            batches.HasSpareProcessor.ShouldBeFalse();
        }

        batches.HasSpareProcessor.ShouldBeTrue();
    }
}
