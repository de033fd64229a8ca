namespace BleepStore.AppHost;

/// <summary>A reason why a resource cannot start on this computer.</summary>
/// <param name="Message">What is wrong, and what to do.</param>
/// <param name="Package">The package to install, if that is the remedy.</param>
/// <param name="ExitCode">The AppHost's exit code if a profile needs the resource.</param>
internal sealed record Obstacle(string Message, string? Package = null, int ExitCode = SettingException.InvalidValue);
