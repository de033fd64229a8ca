using BleepStore.Api.Server.Hosting.Http1;

namespace BleepStore.Api.Server.Hosting;

/// <summary>Identifies the API that a listener serves.</summary>
internal enum ListenerKind
{
    S3,
    Admin,
}

/// <summary>Per-connection state, available to every request on the connection.</summary>
/// <param name="kind">The listener that accepted the connection.</param>
/// <param name="isFromProxy">True if the remote endpoint is a trusted proxy.</param>
internal sealed class ListenerFeature(ListenerKind kind, bool isFromProxy)
{
    public ListenerKind Kind => kind;

    public bool IsFromProxy => isFromProxy;

    /// <summary>True while the pipeline is handling an HTTP/1.1 request, so reads return body data.</summary>
    public bool IsServing { get; set; }

    /// <summary>True when the next bytes of an HTTP/1.1 connection begin a request.</summary>
    public bool IsAtRequestLine { get; set; } = true;

    /// <summary>Set when the current request is a placeholder for one that Kestrel rejected.</summary>
    public RequestRejection? Rejection { get; set; }
}
