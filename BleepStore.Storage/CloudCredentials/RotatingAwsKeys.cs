using Amazon.Runtime;

namespace BleepStore.Storage.CloudCredentials;

/// <summary>Gives the SDK, which asks for each request, the current keys from their files.</summary>
/// <param name="secret">The access key, the secret key and optionally a session token, joined by <see cref="RotatingSecret.Join"/>.</param>
internal sealed class RotatingAwsKeys(RotatingSecret secret) : AWSCredentials
{
    private readonly Func<ImmutableCredentials> _current = secret.Derive(Parse);

    public RotatingSecret Secret => secret;

    /// <summary>Returns the secret behind the credentials, or null if they are fixed or the SDK renews them.</summary>
    public static RotatingSecret? SecretOf(AWSCredentials? credentials) => (credentials as RotatingAwsKeys)?.Secret;

    public override ImmutableCredentials GetCredentials() => _current();

    public override Task<ImmutableCredentials> GetCredentialsAsync() => Task.FromResult(_current());

    private static ImmutableCredentials Parse(string value)
    {
        var parts = RotatingSecret.Split(value);
        var token = parts is [_, _, { Length: > 0 } session] ? session.Trim() : null;
        return new ImmutableCredentials(parts[0].Trim(), parts[1].Trim(), token);
    }
}
