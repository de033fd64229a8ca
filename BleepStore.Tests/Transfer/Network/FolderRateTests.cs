using BleepStore.Transfer.Backups.Targets;
using BleepStore.Transfer.Remote;

namespace BleepStore.Tests.Transfer.Network;

/// <summary>A folder can be a network mount, so its files move at the rate too. Delays pass in virtual time.</summary>
public sealed class FolderRateTests
{
    [Fact]
    public async Task A_file_is_written_and_read_while_the_time_passes()
    {
        const int slice = 64 << 10;
        var token = TestContext.Current.CancellationToken;
        var time = new FastForwardTimeProvider();
        using var directory = new TemporaryDirectory();
        await using var target = new FolderTarget(directory.Path)
        {
            Line = new TransferLine(TransferLimits.Command, time),
        };
        target.Line.Limit(4 * slice);
        var data = new byte[4 * slice];
        data.AsSpan().Fill(1);
        var buffer = new byte[data.Length + 1];
        var written = new SortedSet<int>();
        var read = new SortedSet<int>();

        target.Line.OnMoved = _ => written.Add(CountWritten());
        await target.WriteAsync("file", data, token);
        target.Line.OnMoved = _ => read.Add(buffer.AsSpan().Count((byte)1));
        (await target.ReadAsync("file", 0, buffer, token)).ShouldBe(data.Length);

        written.ToArray().ShouldBe([0, slice, 2 * slice, 3 * slice]);
        read.ToArray().ShouldBe([slice, 2 * slice, 3 * slice, 4 * slice]);
        time.Elapsed.TotalSeconds.ShouldBe(2, tolerance: 0.1);

        int CountWritten()
        {
            using var file = File.OpenHandle(directory.Join("file.unfinished"), share: FileShare.ReadWrite);
            var content = new byte[data.Length];
            return content.AsSpan(0, RandomAccess.Read(file, content, fileOffset: 0)).Count((byte)1);
        }
    }
}
