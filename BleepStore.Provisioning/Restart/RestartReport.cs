using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Configuration;

namespace BleepStore.Provisioning.Restart;

/// <summary>The result of one restart check of one server.</summary>
/// <param name="Result"><see cref="Ok"/>, <see cref="Fails"/>, <see cref="Unverified"/> or <see cref="Unreachable"/>.</param>
/// <param name="Warnings">Risks, and the reasons for <see cref="Unverified"/> and <see cref="Unreachable"/>.</param>
internal sealed record RestartReport(
    string Result,
    RestartFailure[] Failures,
    string[] Warnings,
    CredentialExpiry[] Expiries
)
{
    public const string Ok = "ok";
    public const string Fails = "fails";

    /// <summary>Nothing has failed, but not everything could be checked.</summary>
    public const string Unverified = "unverified";

    /// <summary>A cluster node has not responded.</summary>
    public const string Unreachable = "unreachable";

    /// <summary>The keys of the settings that differ on disk from the running ones, and that only a restart applies. Never their values.</summary>
    public string[] PendingSettings { get; init; } = [];

    /// <summary>Sentences about what a restart would do to the declared things, and about access that outlives its declaration.</summary>
    public string[] Effects { get; init; } = [];

    /// <summary>The configuration file that the check has read, and then the newest of the files that it names.</summary>
    public FileVersion[] Files { get; init; } = [];

    public static RestartReport Without(string result, string reason) =>
        new(result, Failures: [], [reason], Expiries: []);

    /// <summary>Parses a peer's report. It ignores unknown fields, which a newer release may send.</summary>
    public static RestartReport Parse(string json) =>
        JsonSerializer.Deserialize(json, RestartJson.Default.RestartReport) ?? throw new JsonException();

    public string ToJson() => JsonSerializer.Serialize(this, RestartJson.Default.RestartReport);
}

/// <summary>A step that would fail at the next start.</summary>
/// <param name="Step">The <see cref="RestartStep.Name"/>.</param>
/// <param name="Message">The cause, which can contain paths and addresses but no secrets.</param>
/// <param name="Starts">True if the server would start nevertheless, but without some or all of its data.</param>
internal sealed record RestartFailure(string Step, string Message, bool Starts)
{
    /// <summary>One sentence with the next action, which names a command or a page of the manual.</summary>
    public string Action
    {
        get => field ?? RestartStep.Find(Step).Action;
        init;
    }

    /// <summary>True if the running server has the same outage, so that a restart would make nothing worse. It is not sent to other nodes.</summary>
    [JsonIgnore]
    public bool IsOngoing { get; init; }
}

/// <summary>The end of a Vault token or secret ID.</summary>
/// <param name="Setting">The configuration key of its file.</param>
internal sealed record CredentialExpiry(string Setting, DateTimeOffset ExpiresAt)
{
    public string Describe() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"The Vault credential in {Setting} expires at {ExpiresAt.UtcDateTime:yyyy-MM-dd HH:mm} UTC."
        );

    /// <summary>Returns the entry of <see cref="RestartReport.Warnings"/> for a credential that expires soon.</summary>
    public string ToWarning() => $"{Describe()} Replace it.";
}

/// <summary>The format in which cluster nodes exchange their reports.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(RestartReport))]
internal sealed partial class RestartJson : JsonSerializerContext;
