using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization;
using BleepStore.Common;
using BleepStore.Configuration.Sources;

namespace BleepStore.Admin.Local;

/// <summary>The content of a runtime file: what a command needs to recognize a running server, reach it and sign in.</summary>
internal sealed record RuntimeRecord
{
    /// <summary>
    /// The header of the HEAD requests with which a command opens a connection. Its value is a verb and an argument, and the response's
    /// value is the result.
    /// </summary>
    public const string Header = "x-bleepstore-local";

    /// <summary>Takes a nonce, and returns <see cref="ProveServer"/>.</summary>
    public const string ProveVerb = "prove";

    /// <summary>Takes <see cref="ProveCommand"/>, and returns the verb if the connection is now signed in.</summary>
    public const string SignInVerb = "sign-in";

    /// <summary>Returns <see cref="StoreIdentity"/>.</summary>
    public const string StoreVerb = "store";

    private static readonly string[] CredentialKeys = ["server:admin_token", "auth:access_key", "auth:secret_key"];

    /// <summary>Random for each process, and never sent.</summary>
    public required string Secret { get; init; }

    public required string Host { get; init; }

    public required int Port { get; init; }

    public required string AdminHost { get; init; }

    public required int? AdminPort { get; init; }

    public required bool IsTls { get; init; }

    public required string Region { get; init; }

    /// <summary>The root access key, without its secret.</summary>
    public required string AccessKey { get; init; }

    /// <summary>The value of <c>console.s3_url</c>.</summary>
    public required string? PublicUrl { get; init; }

    public required string? BackupTarget { get; init; }

    public required bool BackupUsesManagedIdentity { get; init; }

    /// <summary>True if a backup request may carry the command's view of its folder. The commands of release 0.9.0 read it.</summary>
    public bool ComparesBackupFolders { get; init; }

    public required string? ConfigurationFile { get; init; }

    public required string WorkingDirectory { get; init; }

    /// <summary>See <see cref="StoreDirectory.Find"/>.</summary>
    public required string? StorePath { get; init; }

    /// <summary>See <see cref="StoreDirectory.Identify"/>.</summary>
    public required string? StoreIdentity { get; init; }

    /// <summary>True if a flag or a variable chose the store, so that editing the configuration file cannot move it.</summary>
    public required bool IsStoreNamed { get; init; }

    /// <summary>The <see cref="Fingerprint"/> of each credential variable of the server. A command in a container inherits those variables.</summary>
    public required string[] Fingerprints { get; init; }

    /// <summary>Returns the credentials among a process's environment variables, keyed by setting path.</summary>
    public static Dictionary<string, SourcedValue> ReadCredentials(IReadOnlyDictionary<string, string> environment) =>
        EnvironmentSettings
            .Read(environment)
            .Where(setting => CredentialKeys.Any(key => setting.Key == key || setting.Key == key + "_file"))
            .ToDictionary(StringComparer.Ordinal);

    public static bool IsSameProof(string? sent, string expected) =>
        CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(sent ?? ""), Encoding.UTF8.GetBytes(expected));

    public string Fingerprint(KeyValuePair<string, SourcedValue> setting) =>
        Mac($"setting {setting.Key} {setting.Value.Value}");

    /// <summary>Both proofs cover the two ends of the TCP connection, so they are useless on any other connection, including a proxy's.</summary>
    public string ProveServer(string nonce, IPEndPoint command, IPEndPoint server) =>
        Mac($"server {Describe(command)} {Describe(server)} {nonce}");

    /// <inheritdoc cref="ProveServer"/>
    public string ProveCommand(IPEndPoint command, IPEndPoint server) =>
        Mac($"command {Describe(command)} {Describe(server)}");

    public override string ToString() => $"RuntimeRecord {{ Host = {Host}, Port = {Port} }}";

    private static IPEndPoint Describe(IPEndPoint end) => new(NetworkAddress.Normalize(end.Address), end.Port);

    private string Mac(string text) =>
        Convert.ToHexStringLower(HMACSHA256.HashData(Encoding.UTF8.GetBytes(Secret), Encoding.UTF8.GetBytes(text)));
}

/// <summary>The format of a runtime file. A reader ignores unknown fields, which a newer server may write.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    RespectNullableAnnotations = true
)]
[JsonSerializable(typeof(RuntimeRecord))]
internal sealed partial class RuntimeJson : JsonSerializerContext;
