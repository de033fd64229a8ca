namespace BleepStore.Storage.Pool.Disks;

/// <summary>A queue on this node in which writes wait before they are sent to a disk.</summary>
internal interface IWriteQueue
{
    /// <summary>A number that grows whenever the disk accepts data. Thread-safe.</summary>
    long Progress { get; }
}

/// <summary>The content of a write whose caller measures the disk's lag. Waiting in a queue that advances is not lag.</summary>
internal interface IQueuedContent
{
    void OnQueued(IWriteQueue queue);

    void OnDequeued();
}
