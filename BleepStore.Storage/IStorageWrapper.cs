namespace BleepStore.Storage;

/// <summary>Storage that adds something, such as tiers or traces, to another one.</summary>
internal interface IStorageWrapper
{
    IObjectStorage Inner { get; }
}
