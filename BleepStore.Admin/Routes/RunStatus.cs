using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Maintenance.Integrity;

namespace BleepStore.Admin.Routes;

/// <summary>The latest run of a check, backup or restore. It stays JSON, so that the run of another node passes through unchanged.</summary>
/// <param name="Json">A <see cref="CheckJson.CheckView"/>, or only the state <c>idle</c> before the first run.</param>
[JsonConverter(typeof(Converter))]
internal sealed record RunStatus(JsonElement Json)
{
    /// <summary>Describes a backup or a restore.</summary>
    public static RunStatus Of(CheckRun? run) => Describe(run, CheckVerdict.Of);

    public static RunStatus OfCheck(CheckRun? run) => Describe(run, CheckVerdict.OfCheck);

    private static RunStatus Describe(CheckRun? run, Func<CheckRun, CheckVerdict> judge)
    {
        if (run is null)
        {
            return new RunStatus(JsonElement.Parse("""{"state":"idle"}"""));
        }

        var view = CheckJson.View(run) with { Verdict = judge(run) };
        return new RunStatus(JsonSerializer.SerializeToElement(view, AdminJson.Default.CheckView));
    }

    internal sealed class Converter : JsonConverter<RunStatus>
    {
        public override RunStatus Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonElement.ParseValue(ref reader));

        public override void Write(Utf8JsonWriter writer, RunStatus value, JsonSerializerOptions options) =>
            value.Json.WriteTo(writer);
    }
}
