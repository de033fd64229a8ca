using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using BleepStore.S3.Pipeline.Live;

namespace BleepStore.Admin.Routes;

/// <summary>Reads the responses and streams of the admin API. It accepts unknown and missing fields, because the server may run another release.</summary>
internal static class ClientJson
{
    public static readonly JsonSerializerOptions Options = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        TypeInfoResolver = JsonTypeInfoResolver.Combine(
            AdminJson.Default,
            OrphanJson.Default,
            RecallJson.Default,
            RewindJson.Default,
            SiteJson.Default,
            TraceJson.Default,
            VerifyJson.Default
        ),
    };

    /// <summary>Parses a response, or one line of a stream.</summary>
    /// <exception cref="JsonException">The text is not JSON of this type.</exception>
    public static T Parse<T>(string json) =>
        JsonSerializer.Deserialize(json, Options.GetTypeInfo<T>()) ?? throw new JsonException("The response is null.");
}
