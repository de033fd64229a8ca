using BleepStore.Common;
using BleepStore.Configuration.Sources;

namespace BleepStore.Api.Hosting;

/// <summary>Reads the TLS certificate and the secret files again on request, and logs what becomes of each secret.</summary>
internal sealed partial class SecretReloader
{
    private readonly SecretFiles _secrets;
    private readonly CertificateRenewal? _certificate;
    private readonly ILogger _logger;

    public SecretReloader(SecretFiles secrets, CertificateRenewal? certificate, ILogger<SecretReloader> logger)
    {
        _secrets = secrets;
        _certificate = certificate;
        _logger = logger;
        foreach (var (keys, secret) in secrets.Watched)
        {
            var setting = string.Join(" and ", keys);
            secret.Observer = (change, reason) => Report(setting, change, reason);
        }
    }

    /// <summary>Never throws. A file that is unusable changes nothing.</summary>
    public void Reload()
    {
        try
        {
            foreach (var watched in _secrets.Watched)
            {
                watched.Secret.Reload();
            }

            _certificate?.Reload();
            Log.Reloaded(_logger);
        }
        catch (Exception e)
        {
            Log.ReloadFailed(_logger, e);
        }
    }

    private void Report(string setting, SecretEvent change, string? reason)
    {
        switch (change)
        {
            case SecretEvent.FileUnusable:
                Log.FileUnusable(_logger, reason);
                break;
            case SecretEvent.Rejected:
                Log.Rejected(_logger, setting);
                break;
            default:
                Log.Replaced(_logger, setting);
                break;
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            8660,
            LogLevel.Information,
            "Read the certificate and secret files again. Other settings change only at a restart"
        )]
        public static partial void Reloaded(ILogger logger);

        [LoggerMessage(8661, LogLevel.Error, "Failed to read the certificate and secret files again")]
        public static partial void ReloadFailed(ILogger logger, Exception exception);

        [LoggerMessage(8662, LogLevel.Information, "Switched to the new {Setting}")]
        public static partial void Replaced(ILogger logger, string setting);

        [LoggerMessage(
            8663,
            LogLevel.Warning,
            "Failed to log in with the new {Setting}; keeping the previous value until the new one works"
        )]
        public static partial void Rejected(ILogger logger, string setting);

        [LoggerMessage(8664, LogLevel.Warning, "Ignored a secret file, and kept the previous value. {Reason}")]
        public static partial void FileUnusable(ILogger logger, string? reason);
    }
}
