using BleepStore.Storage;

namespace BleepStore.Maintenance.Tiering;

/// <summary>The progress and the problems of one recall. Thread-safe.</summary>
internal sealed class RecallState(RecallSettings settings, LineRate rate) : IDisposable
{
    private const int MaxMessages = 20;

    private readonly Lock _lock = new();
    private readonly List<string> _causes = [];
    private readonly List<string> _failures = [];
    private VersionTotal _moved;
    private VersionTotal _remaining;

    public RecallSettings Settings => settings;

    public MoveBudget Budget { get; } = new(rate);

    public string Phase { get; set; } = "counting";

    /// <summary>The transfers of the running pass, or null.</summary>
    public BackgroundCopy? Copy { get; set; }

    public long AbortedUploads { get; set; }

    /// <summary>True if a version has failed in the last pass.</summary>
    public bool HasFailures => _failures.Count > 0;

    public VersionTotal Remaining
    {
        get
        {
            lock (_lock)
            {
                return _remaining;
            }
        }
        set
        {
            lock (_lock)
            {
                _remaining = value;
            }
        }
    }

    public RecallProgress Progress
    {
        get
        {
            lock (_lock)
            {
                var totalBytes = _moved.Bytes + _remaining.Bytes;
                return new(
                    Copy?.Outage is { } outage ? $"waiting for storage ({outage.Message})" : Phase,
                    _moved.Versions,
                    _moved.Versions + _remaining.Versions,
                    Math.Min(Budget.CopiedBytes, totalBytes),
                    totalBytes
                );
            }
        }
    }

    /// <summary>Starts a pass. It retries the versions that have failed, and the following scan finds the other problems again.</summary>
    public void BeginMoving()
    {
        lock (_lock)
        {
            Phase = "moving";
            _causes.Clear();
            _failures.Clear();
        }
    }

    public void CountMoved(long bytes)
    {
        lock (_lock)
        {
            _moved = _moved.Plus(bytes);
            _remaining = new VersionTotal(Math.Max(0, _remaining.Versions - 1), Math.Max(0, _remaining.Bytes - bytes));
        }
    }

    /// <summary>Records a reason why the recall cannot finish.</summary>
    public void AddCause(string message) => Add(_causes, message);

    /// <summary>Records that one version has failed to move.</summary>
    public void AddFailure(string message) => Add(_failures, message);

    public RecallSummary Summarize(bool isComplete, bool isRemovable)
    {
        lock (_lock)
        {
            string[] problems = isComplete ? [] : [.. _causes, .. _failures];
            return new(
                isComplete,
                settings.StorageClass,
                _moved.Versions,
                _moved.Bytes,
                _remaining.Versions,
                _remaining.Bytes,
                AbortedUploads,
                isRemovable,
                problems
            )
            {
                DeletionProblem = settings.Source.IsOwned ? null : settings.Source.Problem,
            };
        }
    }

    public void Dispose() => Budget.Dispose();

    private void Add(List<string> messages, string message)
    {
        lock (_lock)
        {
            if (messages.Count < MaxMessages)
            {
                messages.Add(message);
            }
        }
    }
}
