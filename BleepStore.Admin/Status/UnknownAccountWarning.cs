using BleepStore.Configuration;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Admin.Status;

/// <summary>Logs each name in a list of accounts that the store does not have. Such a name admits nobody, so it does not stop the server.</summary>
internal sealed partial class UnknownAccountWarning(
    BleepStoreOptions options,
    AccountDirectory accounts,
    ILogger<UnknownAccountWarning> logger
) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            foreach (var (setting, name) in options.UndeclaredAccounts)
            {
                if (await accounts.FindIdAsync(name, stoppingToken) is null)
                {
                    Log.Unknown(logger, setting, LogText.Quote(name));
                }
            }
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.CheckFailed(logger, e);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            9980,
            LogLevel.Warning,
            "Setting has no effect: {Setting} names {Name}, which is not an account. Use an account's ID or number, root or '*'"
        )]
        public static partial void Unknown(ILogger logger, string setting, string name);

        [LoggerMessage(9981, LogLevel.Debug, "Failed to look up the accounts that the configuration names")]
        public static partial void CheckFailed(ILogger logger, Exception exception);
    }
}
