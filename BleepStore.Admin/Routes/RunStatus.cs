using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Maintenance.Integrity;

namespace BleepStore.Admin.Routes;

/// <summary>The latest run of a check, backup or restore. It stays JSON, so that the run of another node passes through unchanged.</summary>
/// <param name="Json">A <see cref="CheckJson.CheckView"/>, or only the state <c>idle</c> before the first run.</param>
[JsonConverter(typeof(Converter))]
internal sealed record RunStatus(JsonElement Json)
{
    public static RunStatus Of(CheckRun? run) =>
        new(
            run is null
                ? JsonElement.Parse("""{"state":"idle"}""")
                : JsonSerializer.SerializeToElement(CheckJson.View(run), AdminJson.Default.CheckView)
        );

    internal sealed class Converter : JsonConverter<RunStatus>
    {
        public override RunStatus Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonElement.ParseValue(ref reader));

        public override void Write(Utf8JsonWriter writer, RunStatus value, JsonSerializerOptions options) =>
            value.Json.WriteTo(writer);
    }
}
