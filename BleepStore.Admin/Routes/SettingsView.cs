using System.Text.RegularExpressions;
using BleepStore.Configuration;
using BleepStore.Configuration.Reading;

namespace BleepStore.Admin.Routes;

/// <summary>The value of a setting, and where it was set.</summary>
internal sealed record SettingView(string Value, string Source);

/// <summary>The effective settings without their secrets, for <c>/admin/config</c> and <c>config check</c>.</summary>
internal sealed partial record SettingsView(Dictionary<string, SettingView> Settings)
{
    private const string Redacted = "REDACTED";

    public static SettingsView Of(BleepStoreOptions options) =>
        new(
            options
                .Effective.DistinctBy(setting => setting.Key)
                .ToDictionary(
                    setting => setting.Key,
                    setting => new SettingView(Redact(setting), setting.Origin ?? "default"),
                    StringComparer.Ordinal
                )
        );

    // An endpoint is not a secret setting, but its URL can contain a password or a signed query string.
    private static string Redact(EffectiveSetting setting) =>
        setting.IsSecret && setting.Value.Length > 0 ? Redacted
        : !Url().IsMatch(setting.Value) ? setting.Value
        : UrlCredentials().Replace(setting.Value, Redacted);

    [GeneratedRegex("^[a-zA-Z0-9]+://", RegexOptions.CultureInvariant, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex Url();

    [GeneratedRegex(
        @"(?<=://)[^/?]+(?=@)|(?<=\?).+",
        RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex UrlCredentials();
}
