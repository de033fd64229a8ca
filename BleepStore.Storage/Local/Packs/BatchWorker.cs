using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local.Packs;

/// <summary>
/// Processes queued items in batches, one batch at a time. Items added during a batch form the next batch, so they share one disk sync.
/// Uses no thread while idle.
/// </summary>
/// <param name="threads">The threads that run the batches.</param>
/// <param name="work">Processes a batch and completes each item. Must not throw or retain the list.</param>
internal sealed class BatchWorker<T>(SyncThreads threads, Action<List<T>> work)
{
    private readonly Lock _lock = new();
    private List<T> _waiting = [];
    private List<T> _batch = [];
    private bool _isRunning;

    /// <summary>Queues an item.</summary>
    /// <exception cref="ObjectDisposedException">The sync threads have been disposed.</exception>
    public void Add(T item)
    {
        lock (_lock)
        {
            if (!_isRunning)
            {
                _ = threads.RunAsync(static owner => owner.Run(), this);
                _isRunning = true;
            }

            _waiting.Add(item);
        }
    }

    private void Run()
    {
        while (true)
        {
            lock (_lock)
            {
                if (_waiting.Count == 0)
                {
                    _isRunning = false;
                    return;
                }

                (_batch, _waiting) = (_waiting, _batch);
            }

            work(_batch);
            _batch.Clear();
        }
    }
}
