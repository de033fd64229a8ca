using System.Runtime.InteropServices;
using BleepStore.Storage.Gateways;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>The buffers that hold an upload's part.</summary>
public sealed class PartTests
{
    private const int Frame = FrameLayout.FrameSize;

    [Theory]
    [InlineData(1, 1)]
    [InlineData(Frame, 1)]
    [InlineData((4 * Frame) + 1, 4)]
    [InlineData((23 * Frame) + 5, 9)]
    [InlineData(BlobUpload.DefaultPartSize, 12)]
    public async Task A_part_keeps_its_bytes_in_few_buffers_and_wastes_less_than_a_frame(int length, int buffers)
    {
        var bytes = SeededBytes.Create(length, seed: 1);
        await using var part = Part.Of(bytes);

        var read = new byte[length];
        await part.ReadExactlyAsync(read, TestContext.Current.CancellationToken);

        read.AsSpan().SequenceEqual(bytes).ShouldBeTrue();
        part.Frames.Sum(frame => frame.Length).ShouldBe(length);
        var arrays = part.Frames.Select(ArrayOf).Distinct().ToList();
        arrays.Count.ShouldBe(buffers);
        arrays.Sum(array => array.Length).ShouldBeLessThan(length + Frame);
    }

    private static byte[] ArrayOf(ReadOnlyMemory<byte> frame)
    {
        MemoryMarshal.TryGetArray(frame, out var segment).ShouldBeTrue();
        return segment.Array.ShouldNotBeNull();
    }
}
