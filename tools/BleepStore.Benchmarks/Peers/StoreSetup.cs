namespace BleepStore.Benchmarks.Peers;

/// <summary>The conditions of a comparison that only some commands offer.</summary>
internal sealed record StoreSetup
{
    /// <summary>True to also start a MinIO cluster that encrypts its traffic.</summary>
    public bool AddsMinioWithTls { get; init; }

    /// <summary>True to start no Garage.</summary>
    public bool OmitsGarage { get; init; }

    /// <summary>True if clients use TLS. The nodes of a MinIO cluster then use it too.</summary>
    public bool HasTls { get; init; }

    /// <summary>True if clients ask for SSE-S3.</summary>
    public bool IsEncrypted { get; init; }

    /// <summary>The speed of each node's link in Mbit/s, or empty for loopback.</summary>
    public IReadOnlyList<int> Links { get; init; } = [];

    /// <summary>The <c>storage.code</c> of a second BleepStore cluster, which is not ranked.</summary>
    public string? OtherCode { get; init; }

    public bool HasLinks => Links.Count > 0;
}
