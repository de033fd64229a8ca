namespace BleepStore.Storage.Pool.Disks;

/// <summary>Marks a shard's stream whose reads wait for their turn on a link. A slow read therefore does not show that the disk is slow.</summary>
internal interface IPacedContent;
