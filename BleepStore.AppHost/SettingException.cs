namespace BleepStore.AppHost;

/// <summary>Thrown when a setting prevents startup. The message is shown to the user.</summary>
internal sealed class SettingException(string message, int exitCode = SettingException.WrongValue) : Exception(message)
{
    public const int WrongValue = 2;
    public const int TakenPort = 1;

    public int ExitCode { get; } = exitCode;
}
