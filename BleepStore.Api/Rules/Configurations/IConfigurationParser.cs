namespace BleepStore.Api.Rules.Configurations;

/// <summary>
/// Parses a bucket configuration from a request body. If an implementation is registered as a service, it replaces the default parser,
/// which follows AWS's rules.
/// </summary>
internal interface IConfigurationParser<out T>
{
    /// <summary>Parses and validates the document.</summary>
    /// <exception cref="Wire.Protocol.S3Exception">The document is invalid.</exception>
    T Parse(ReadOnlyMemory<byte> body);
}
