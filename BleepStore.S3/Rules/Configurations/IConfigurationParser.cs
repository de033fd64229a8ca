namespace BleepStore.S3.Rules.Configurations;

/// <summary>
/// Parses a bucket configuration from a request body. The default parser follows AWS's rules. To replace it, register an implementation of
/// this interface as a service.
/// </summary>
internal interface IConfigurationParser<out T>
{
    /// <summary>Parses and validates the document.</summary>
    /// <exception cref="Wire.Protocol.S3Exception">The document is invalid.</exception>
    T Parse(ReadOnlyMemory<byte> body);
}
