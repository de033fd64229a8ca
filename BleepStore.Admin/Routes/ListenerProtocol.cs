namespace BleepStore.Admin.Routes;

/// <summary>Identifies the API that a listener serves.</summary>
internal enum ListenerKind
{
    S3,
    Admin,
}

/// <summary>Lets the CLI detect that it has reached the wrong port, or used the wrong scheme.</summary>
internal static class ListenerProtocol
{
    /// <summary>
    /// A HEAD request with this header asks which listener it reached. The response's value is <c>KIND OTHER_PORT PROCESS_ID</c>, where the ID
    /// is random and lets the CLI verify that the other port leads to the same server.
    /// </summary>
    public const string Header = "x-bleepstore-listener";

    /// <summary>The error message for a plain HTTP request on a TLS port.</summary>
    public const string TlsRequired = "This port requires TLS. Use https:// instead of http://.";
}
