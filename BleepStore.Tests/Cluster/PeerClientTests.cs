using BleepStore.Cluster.Blobs;
using BleepStore.Cluster.Peers;
using BleepStore.Storage;
using BleepStore.Storage.Local;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Storage.Local;

namespace BleepStore.Tests.Cluster;

/// <summary>Copies on their way between two machines, over lines that are slow or break.</summary>
public sealed class PeerClientTests : IAsyncDisposable
{
    private readonly LocalStore _store = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _store.DisposeAsync();

    [Fact]
    public async Task A_large_blob_may_take_longer_than_an_answer()
    {
        const int length = 30 << 20;
        var patience = TimeSpan.FromSeconds(1);
        await using var machines = new StorageNodes(1);
        await machines.StartAllAsync();
        using var client = new PeerClient(machines.Peers[0], machines.Certificates, TimeProvider.System, patience);

        var blob = new StoredBlob(_store.Address().Id, LocalObjectStorage.BackendName, "", length, StoredLength: 0);
        await client.StoreAsync(blob, new TestSource(length) { BeforeRead = (position, token) => new ValueTask(position == 0 ? Task.Delay(2 * patience, token) : Task.CompletedTask) }, Token);

        (await client.FindLengthAsync(blob.Id, Token)).ShouldBe(length);
    }

    [Fact]
    public async Task A_machine_that_sends_nothing_any_more_is_an_error_and_what_came_before_is_read()
    {
        var source = new TestSource(1000, pieceSize: 600) { BeforeRead = static (position, token) => new ValueTask(position == 0 ? Task.CompletedTask : Task.Delay(Timeout.Infinite, token)) };
        await using var stream = new PeerStream(source, "n1", TimeSpan.FromMilliseconds(100));
        var bytes = new byte[1000];

        (await stream.ReadAsync(bytes, Token)).ShouldBe(600);
        (await Should.ThrowAsync<StorageUnavailableException>(async () => await stream.ReadExactlyAsync(bytes, Token))).Message.ShouldContain("n1");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Of_two_copies_that_come_at_once_one_is_written_be_it_that_the_first_breaks_off(bool breaksOff)
    {
        const int length = 300_000;
        var arriving = new BlobReceiver(_store.Storage);
        var id = _store.Address().Id;
        var (isUnderway, mayGoOn) = (new TaskCompletionSource(), new TaskCompletionSource());
        var first = arriving.WriteAsync(id, new TestSource(length) { BeforeRead = WaitAsync }, length, Token);
        await isUnderway.Task;
        var second = arriving.WriteAsync(id, new TestSource(length), length, Token);
        second.IsCompleted.ShouldBeFalse();
        mayGoOn.SetResult();

        if (breaksOff)
            await Should.ThrowAsync<IOException>(() => first);
        else
            (await first).ShouldBeTrue();
        (await second).ShouldBe(breaksOff);
        (await _store.ReadAsync(new StoredBlob(id, LocalObjectStorage.BackendName, "", length, StoredLength: 0), 0, length)).ShouldBe(TestBytes.Make(length));
        _store.Leftovers().ShouldBeEmpty();

        async ValueTask WaitAsync(long position, CancellationToken token)
        {
            isUnderway.TrySetResult();
            await mayGoOn.Task.WaitAsync(token);
            if (breaksOff)
                throw new IOException("The connection broke.");
        }
    }
}
