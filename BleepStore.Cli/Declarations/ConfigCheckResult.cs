using System.Collections.Immutable;
using BleepStore.Admin.Routes;

namespace BleepStore.Cli.Declarations;

/// <summary>The output of <c>config check</c>.</summary>
internal sealed record ConfigCheckResult(
    bool Valid,
    ImmutableArray<string> Errors,
    ImmutableArray<string> Warnings,
    Dictionary<string, SettingView> Settings
)
{
    /// <summary>The checks that need the store, which could not be read.</summary>
    public ImmutableArray<string> Unchecked { get; init; } = [];
}
