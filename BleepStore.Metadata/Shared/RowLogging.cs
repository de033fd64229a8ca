using BleepStore.Metadata.Engines;

namespace BleepStore.Metadata.Shared;

/// <summary>Connects both an embedded row store and the queue in front of it to the metadata log.</summary>
internal sealed class RowLogging(ILoggedDatabase rows, CommandQueue queue) : ILoggedDatabase
{
    public LogMark? ReadMark() => rows.ReadMark();

    public void Attach(IChangeLog log)
    {
        rows.Attach(log);
        queue.Log = log;
    }

    public void RequireLog() => queue.RequiresLog = true;

    public LogMark? CopyTo(string path, Action onProgress) => rows.CopyTo(path, onProgress);
}
