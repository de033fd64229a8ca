using System.Collections.Immutable;
using System.Net.Security;

namespace BleepStore.Metadata.Etcd;

/// <summary>Connection settings for etcd.</summary>
/// <param name="Endpoints">The member URLs, nearest first.</param>
/// <param name="Prefix">The prefix for all keys.</param>
/// <param name="Tls">The TLS settings, or null to use the system trust store.</param>
/// <param name="User">The credentials, or null if authentication is disabled.</param>
internal sealed record EtcdOptions(
    ImmutableArray<Uri> Endpoints,
    string Prefix = "bleepstore/",
    SslClientAuthenticationOptions? Tls = null,
    EtcdUser? User = null
)
{
    /// <summary>
    /// Returns the expected cluster ID, or 0 to accept any. An endpoint that belongs to another cluster counts as unavailable.
    /// </summary>
    public Func<ulong>? GetClusterId { get; init; }

    /// <summary>
    /// Returns the current member URLs, which replace <see cref="Endpoints"/>. It is called for each request, and must never return an empty
    /// array.
    /// </summary>
    public Func<ImmutableArray<Uri>>? GetEndpoints { get; init; }

    /// <summary>True for the members that a cluster's nodes run themselves, which no proxy must come between.</summary>
    public bool BypassesProxy { get; init; }

    /// <summary>True for a cluster, which reads outside its prefix and compacts etcd's history.</summary>
    public bool NeedsRootRole { get; init; }

    /// <summary>Shared by all clients with these options, and with copies of them.</summary>
    public ReadConfirmation Confirmation { get; init; } = new();

    /// <summary>Applies <see cref="Deadlines"/>, unless the limit decides when to fail over to another member.</summary>
    public TimeSpan Scale(TimeSpan limit) =>
        Endpoints.Length == 1 && GetEndpoints is null ? Deadlines.Scale(limit) : limit;
}

/// <summary>Credentials for etcd authentication.</summary>
internal sealed record EtcdUser(string Name, RotatingSecret Password)
{
    public EtcdUser(string name, string password)
        : this(name, new RotatingSecret(password)) { }
}
