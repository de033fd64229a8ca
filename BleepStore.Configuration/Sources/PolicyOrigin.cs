using System.Globalization;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Configuration.Sources;

/// <summary>Where a declared policy is written. It outlives the load, because only a plan can tell whether a principal exists.</summary>
/// <param name="path">The colon-separated path of the setting.</param>
/// <param name="file">The path and text of the policy's own file, or null if the setting holds the policy.</param>
internal sealed class PolicyOrigin(ISettingOrigin? provider, string path, (string Path, string Text)? file)
{
    /// <summary>Returns the end of a message with the error's file and line. It is empty if that adds nothing to the setting's own origin.</summary>
    public string Describe(PolicyException error)
    {
        var place = file is var (name, text)
            ? string.Create(CultureInfo.InvariantCulture, $"{name}:{PolicyLines.Find(text, error)}")
            : provider?.OriginOf(path, error);
        return place is null || place == provider?.OriginOf(path) ? "" : $" (at {place})";
    }
}
