using BleepStore.Storage.FileSystem;

namespace BleepStore.Tests.Storage.Local;

/// <summary>Requests that wait for a disk block only a few of their callers' threads.</summary>
public sealed class WakingDiskTests
{
    private const int Length = 300_000;
    private const int Queued = 4;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(nameof(FileOperation.Open))]
    [InlineData(nameof(FileOperation.Read))]
    [InlineData(nameof(FileOperation.Create))]
    [InlineData(nameof(FileOperation.Write))]
    public async Task Calls_beyond_the_limit_wait_on_the_threads_of_the_disk(string name)
    {
        await using var store = new LocalStore();
        var blob = await store.WriteAsync(Length);
        var blocked = Enum.Parse<FileOperation>(name);
        using var awake = new ManualResetEventSlim();
        var waiting = 0;
        store.FileSystem.Intercept = operation =>
        {
            if (operation == blocked)
            {
                Interlocked.Increment(ref waiting);
                awake.Wait(TestTimeout.Limit, CancellationToken.None);
            }

            return null;
        };
        var token = Token;
        var inline = Enumerable
            .Range(0, BlockingCalls.MaxInline)
            .Select(_ =>
                Task.Factory.StartNew(RequestAsync, token, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                    .Unwrap()
            )
            .ToList();
        await TestTimeout.UntilAsync(() => Volatile.Read(ref waiting) == inline.Count);

        // A request that blocked this thread would have completed by the time that it returns.
        var queued = Enumerable.Range(0, Queued).Select(_ => RequestAsync()).ToList();
        await TestTimeout.UntilAsync(() => Volatile.Read(ref waiting) >= inline.Count + Queued);

        queued.ShouldAllBe(request => !request.IsCompleted);
        awake.Set();
        await Task.WhenAll(inline.Concat(queued));

        async Task RequestAsync()
        {
            var target = blocked is FileOperation.Open or FileOperation.Read ? blob : await store.WriteAsync(Length);
            var content = (await store.ReadAsync(target, 0, Length)).ShouldNotBeNull();
            content.AsSpan().SequenceEqual(TestBytes.Make(Length)).ShouldBeTrue();
        }
    }
}
