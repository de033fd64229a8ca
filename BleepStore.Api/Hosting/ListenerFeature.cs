using System.Diagnostics;
using BleepStore.Admin.Routes;
using BleepStore.Api.Hosting.Http1;
using BleepStore.S3.Pipeline.Admission;

namespace BleepStore.Api.Hosting;

/// <summary>Per-connection state, available to every request on the connection.</summary>
/// <param name="kind">The listener that accepted the connection.</param>
/// <param name="isFromProxy">True if the remote endpoint is a trusted proxy.</param>
internal sealed class ListenerFeature(ListenerKind kind, bool isFromProxy) : IClientWaitFeature
{
    private int _requests;
    private long _idleSince = Stopwatch.GetTimestamp();

    public ListenerKind Kind => kind;

    public bool IsFromProxy => isFromProxy;

    /// <summary>True once the connection has signed in with the secret of the runtime file.</summary>
    public bool IsLocalCommand { get; set; }

    /// <summary>
    /// True while the pipeline is handling an HTTP/1.1 request. During that time, reads from the connection return body data.
    /// </summary>
    public bool IsServing { get; set; }

    /// <summary>True when the next bytes of an HTTP/1.1 connection begin a request.</summary>
    public bool IsAtRequestLine { get; set; } = true;

    /// <summary>Set when the current request is a placeholder for one that Kestrel rejected.</summary>
    public RequestRejection? Rejection { get; set; }

    /// <summary>
    /// The timestamp at which the connection opened, its last request ended, or its request began to wait for a document or form. Null
    /// while the server is working on a request.
    /// </summary>
    public long? IdleSince => Volatile.Read(ref _requests) == 0 ? Volatile.Read(ref _idleSince) : null;

    /// <summary>True once a request on this connection has ended.</summary>
    public bool HasServed { get; private set; }

    public void BeginRequest()
    {
        IsServing = true;
        Interlocked.Increment(ref _requests);
    }

    public void BeginWait()
    {
        Volatile.Write(ref _idleSince, Stopwatch.GetTimestamp());
        Interlocked.Decrement(ref _requests);
    }

    public void EndWait() => Interlocked.Increment(ref _requests);

    public void EndRequest()
    {
        IsServing = false;
        IsAtRequestLine = true;
        HasServed = true;
        Volatile.Write(ref _idleSince, Stopwatch.GetTimestamp());
        Interlocked.Decrement(ref _requests);
    }
}
