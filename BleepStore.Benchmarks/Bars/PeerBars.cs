namespace BleepStore.Benchmarks.Bars;

/// <summary>The S3 product used for comparison. Each has its own performance targets.</summary>
internal enum PeerKind
{
    Other,
    Minio,
    Ceph,
}

/// <summary>Creates performance targets relative to a peer product.</summary>
internal static class PeerBars
{
    public static Bar CephAtMost(string text, double limit, Figure figure, Figure reference) => Bar.AtMost(text, limit, figure, reference) with { Peer = PeerKind.Ceph };

    public static Bar CephAtLeast(string text, double limit, Figure figure, Figure reference) => Bar.AtLeast(text, limit, figure, reference) with { Peer = PeerKind.Ceph };

    public static Bar MinioAtLeast(string text, double limit, Figure figure, Figure reference) => Bar.AtLeast(text, limit, figure, reference) with { Peer = PeerKind.Minio };

    /// <summary>Creates an informational ratio with no limit.</summary>
    public static Bar Shown(string text, Figure figure, Figure reference) => Bar.AtMost(text, double.PositiveInfinity, figure, reference);
}
