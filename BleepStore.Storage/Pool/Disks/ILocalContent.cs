namespace BleepStore.Storage.Pool.Disks;

/// <summary>The content of a write that comes from this node instead of a peer.</summary>
internal interface ILocalContent
{
    /// <summary>True for the first of a blob's shards on this node. Of several replicas, reads on this node prefer that one.</summary>
    bool IsFirstLocal { get; }
}
