using System.Security.Cryptography;
using System.Text.Json;
using Google.Apis.Auth.OAuth2;

namespace BleepStore.Storage.Gcp;

/// <summary>
/// Reads a Google credentials file. The supported types are service account keys, user credentials, service account impersonation and
/// workload identity federation.
/// </summary>
internal static class GoogleCredentialsFile
{
    /// <summary>Creates a credential from the file, limited to the given OAuth scope.</summary>
    /// <exception cref="InvalidDataException">The file is invalid or has an unsupported type.</exception>
    public static GoogleCredential Read(string file, string scope) => Parse(File.ReadAllText(file), file, scope);

    /// <summary>Returns the file's text as a secret that follows the file.</summary>
    public static RotatingSecret Watch(string file, string scope, TimeProvider time) =>
        new(File.ReadAllText(file), () => ReadAgain(file, scope)) { Time = time };

    /// <inheritdoc cref="Read"/>
    public static GoogleCredential Parse(string json, string file, string scope)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return document.RootElement.TryGetProperty("type", out var type)
                ? CredentialFactory.FromJson(json, type.GetString()).CreateScoped(scope)
                : throw new FormatException(
                    "The \"type\" field is missing. Use a service account key, not an OAuth client file."
                );
        }
        catch (Exception e)
            when (e
                    is JsonException
                        or InvalidDataException
                        or InvalidOperationException
                        or FormatException
                        or ArgumentException
                        or CryptographicException
                        or NotSupportedException
                        or IndexOutOfRangeException
                        or InvalidCastException
            )
        {
            throw new InvalidDataException($"{file} is not a valid Google credentials file: {e.Message}", e);
        }
    }

    private static (string? Secret, string? Error) ReadAgain(string file, string scope)
    {
        try
        {
            var json = File.ReadAllText(file);
            _ = Parse(json, file, scope);
            return (json, null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return (null, e.Message);
        }
    }
}
