namespace BleepStore.Tests.Metadata.Simulation;

/// <summary>The guarantee that a simulation found broken.</summary>
internal enum Guarantee
{
    /// <summary>No code throws an unexpected exception or leaves the simulation's thread.</summary>
    NoCrash,

    /// <summary>Results, rows and counters equal those of a serial execution that respects real time.</summary>
    Serializable,

    /// <summary>An acknowledged command is applied once, and a command that definitely failed is never applied.</summary>
    ExactlyOnce,
    RisingOrder,
    Watermark,
    Eviction,
    Snapshot,
    Liveness,
}

internal sealed record Violation(Guarantee Guarantee, TimeSpan Time, string Message);

/// <summary>Runs asynchronous code on the calling thread, in virtual time. All chance comes from <see cref="Random"/>, so a seed determines the run.</summary>
internal sealed class Scheduler(int seed) : SynchronizationContext
{
    private const int MaxSteps = 3_000_000;

    private readonly PriorityQueue<Action, (TimeSpan Due, long Number)> _queue = new();
    private long _lastNumber;
    private int _thread;

    public Random Random { get; } = new(seed);

    public TimeSpan Now { get; private set; }

    /// <summary>The first violation, which ends the run.</summary>
    public Violation? Violation { get; private set; }

    public bool Chance(double probability) => Random.NextDouble() < probability;

    public TimeSpan UpTo(TimeSpan limit) => limit * Random.NextDouble();

    public T Pick<T>(params IReadOnlyList<T> items) => items[Random.Next(items.Count)];

    public void Report(Guarantee guarantee, string message) => Violation ??= new Violation(guarantee, Now, message);

    public void Schedule(TimeSpan delay, Action action) => _queue.Enqueue(action, (Now + delay, ++_lastNumber));

    public Task SleepAsync(TimeSpan delay)
    {
        var elapsed = new TaskCompletionSource();
        Schedule(delay, elapsed.SetResult);
        return elapsed.Task;
    }

    /// <summary>Runs work in the background. An exception is a violation.</summary>
    public void Start(Func<Task> work) => _ = ObserveAsync(work);

    /// <summary>Runs until <paramref name="main"/> has completed or a guarantee is broken. Background work is abandoned.</summary>
    public void Run(Func<Task> main, TimeSpan timeout)
    {
        var previous = Current;
        _thread = Environment.CurrentManagedThreadId;
        SetSynchronizationContext(this);
        try
        {
            var running = ObserveAsync(main);
            for (var steps = 0; !running.IsCompleted && Violation is null; steps++)
            {
                if (steps == MaxSteps || !_queue.TryDequeue(out var action, out var place) || place.Due > timeout)
                {
                    Report(Guarantee.Liveness, "The run did not finish.");
                    return;
                }

                Now = place.Due;
                action();
            }
        }
        finally
        {
            SetSynchronizationContext(previous);
        }
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (Environment.CurrentManagedThreadId == _thread)
        {
            Schedule(TimeSpan.Zero, () => d(state));
        }
        else
        {
            Report(Guarantee.NoCrash, "Code ran on another thread, so the run is not deterministic.");
        }
    }

    private async Task ObserveAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception error)
        {
            Report(Guarantee.NoCrash, error.ToString());
        }
    }
}
