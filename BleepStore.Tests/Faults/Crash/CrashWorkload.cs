using System.Globalization;

namespace BleepStore.Tests.Faults.Crash;

/// <summary>Workers that write through several servers of one store while some of them are killed, and hold each server to what any of them acknowledged.</summary>
internal sealed class CrashWorkload(CrashClient[] clients, int seed, TimeSpan pause = default)
{
    private const int Size = 6;

    private readonly CrashWorker[] _workers = [.. Enumerable.Range(0, Size).Select(number => new CrashWorker(number, clients[number % clients.Length], seed + number) { TakesErrors = true, Pause = pause })];
    private Task _writing = Task.CompletedTask;
    private bool _hasEnded;
    private int _acknowledged;

    /// <summary>Changes that were acknowledged so far.</summary>
    public int Acknowledged => Volatile.Read(ref _acknowledged);

    /// <summary>Begins to write.</summary>
    public void Start(CancellationToken cancellationToken)
    {
        Volatile.Write(ref _hasEnded, false);
        _writing = Task.WhenAll(_workers.Select(worker => worker.RunAsync(() => Interlocked.Increment(ref _acknowledged), cancellationToken, () => Volatile.Read(ref _hasEnded))));
    }

    /// <summary>Waits until so many more changes were acknowledged.</summary>
    public async Task WaitForAsync(int changes)
    {
        var goal = Acknowledged + changes;
        await TestTimeout.UntilAsync(() => Acknowledged >= goal || _writing.IsCompleted);
    }

    /// <summary>Lets all end what they are at.</summary>
    public async Task EndAsync()
    {
        Volatile.Write(ref _hasEnded, true);
        await _writing;
    }

    /// <summary>Reads all that was written, each through another server than it was written through.</summary>
    public async Task VerifyAsync(CancellationToken cancellationToken)
    {
        foreach (var worker in _workers)
        {
            worker.Client = clients[(Array.IndexOf(clients, worker.Client) + 1) % clients.Length];
            await worker.VerifyAsync(cancellationToken);
        }
    }

    /// <summary>Holds the listing of every server to what is there.</summary>
    public async Task VerifyListingsAsync(ITestOutputHelper output, CancellationToken cancellationToken)
    {
        foreach (var client in clients)
        {
            (await client.ListAsync(cancellationToken)).ShouldBe(_workers.SelectMany(worker => worker.PresentKeys).Order(StringComparer.Ordinal));
            client.Dispose();
        }

        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{Acknowledged} acknowledged"));
    }
}
