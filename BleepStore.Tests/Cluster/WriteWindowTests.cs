using BleepStore.Cluster.Disks;

namespace BleepStore.Tests.Cluster;

/// <summary>A burst of small writes shares a few connections, and a lasting load gets more.</summary>
public sealed class WriteWindowTests
{
    private readonly WriteWindow _window = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_window_grows_only_while_writes_wait()
    {
        for (var write = 0; write < 10 * WriteWindow.WaitsPerStep; write++)
        {
            await _window.EnterAsync(Token);
            _window.Exit();
        }

        (await FillAsync()).ShouldBe(WriteWindow.InitialSize);
        for (var write = 0; write < WriteWindow.WaitsPerStep; write++)
        {
            var waiting = _window.EnterAsync(Token).AsTask();
            waiting.IsCompleted.ShouldBeFalse();
            _window.Exit();
            await waiting;
        }

        (await FillAsync()).ShouldBe(1);
    }

    [Fact]
    public async Task Writes_that_give_up_on_a_hung_disk_do_not_change_the_window()
    {
        await FillAsync();
        for (var write = 0; write < 2 * WriteWindow.WaitsPerStep; write++)
        {
            (await FillAsync()).ShouldBe(0);
        }

        _window.Exit();

        (await FillAsync()).ShouldBe(1);
    }

    // Starts writes until one has to wait, and cancels that one.
    private async Task<int> FillAsync()
    {
        using var abort = new CancellationTokenSource();
        for (var started = 0; ; started++)
        {
            var write = _window.EnterAsync(abort.Token).AsTask();
            if (!write.IsCompleted)
            {
                await abort.CancelAsync();
                await Should.ThrowAsync<OperationCanceledException>(write);
                return started;
            }
        }
    }
}
