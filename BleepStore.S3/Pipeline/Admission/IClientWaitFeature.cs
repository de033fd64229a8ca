namespace BleepStore.S3.Pipeline.Admission;

/// <summary>
/// Tells a connection that one of its requests is waiting for the client. At the connection limit, the server can replace such a
/// connection as if it were idle. Calls come in pairs. Thread-safe.
/// </summary>
internal interface IClientWaitFeature
{
    void BeginWait();

    void EndWait();
}
