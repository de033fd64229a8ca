namespace BleepStore.S3.Wire.Protocol;

/// <summary>Marks a request whose connection has signed in with the secret of the server's runtime file.</summary>
internal sealed class LocalCommandFeature
{
    /// <summary>
    /// What such a request is signed with instead of the root secret. It grants nothing: the connection is what is authenticated, and the
    /// signature only protects the payload.
    /// </summary>
    public const string SigningSecret = "local-command";

    public static readonly LocalCommandFeature Instance = new();

    private LocalCommandFeature() { }
}
