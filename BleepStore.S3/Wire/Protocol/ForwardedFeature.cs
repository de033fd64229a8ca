using System.Collections.Immutable;

namespace BleepStore.S3.Wire.Protocol;

/// <summary>Marks a request whose client address, scheme and host were taken from the headers of a trusted proxy.</summary>
/// <param name="AlternateHosts">Other Host header values that the client may have signed before the proxy rewrote the header.</param>
/// <param name="NamesClient">False if the proxy has reported no address, so that the connection still has the proxy's.</param>
/// <param name="HasUntrustedHop">True if the client, as the trusted proxies report it, has itself forwarded the request.</param>
internal sealed record ForwardedFeature(ImmutableArray<string> AlternateHosts, bool NamesClient, bool HasUntrustedHop);
