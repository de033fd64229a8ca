using System.Text.Json;
using System.Text.Json.Nodes;

namespace BleepStore.Minio.Drives.Formats;

/// <summary>Reads MinIO's JSON files, and reports every malformed value as an <see cref="InvalidDataException"/>.</summary>
internal static class StoredJson
{
    public static JsonObject Parse(ReadOnlySpan<byte> json)
    {
        try
        {
            // Strings are otherwise decoded, and found invalid, only when they are used.
            var reader = new Utf8JsonReader(json);
            while (reader.Read())
            {
                if (reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName)
                {
                    _ = reader.GetString();
                }
            }

            var options = new JsonDocumentOptions { AllowDuplicateProperties = false };
            return JsonNode.Parse(json, documentOptions: options) as JsonObject ?? throw new JsonException();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new InvalidDataException("A stored document is not a JSON object.", e);
        }
    }

    public static string GetText(this JsonObject parent, string name) =>
        parent[name] is JsonValue value && value.TryGetValue(out string? text) ? text : throw Invalid(name);

    public static JsonObject GetObject(this JsonObject parent, string name) =>
        parent[name] as JsonObject ?? throw Invalid(name);

    public static byte[] GetBytes(this JsonObject parent, string name) => DecodeBase64(parent.GetText(name), name);

    public static byte[] DecodeBase64(string? text, string name)
    {
        var bytes = new byte[text?.Length ?? 0];
        return text is not null && Convert.TryFromBase64String(text, bytes, out var count)
            ? bytes[..count]
            : throw Invalid(name);
    }

    private static InvalidDataException Invalid(string name) => new($"The value of {name} is missing or invalid.");
}
