namespace BleepStore.Transfer.Backups.Targets;

/// <summary>Part of a backup file is unreadable although its target works. This is damage, and not an outage.</summary>
internal sealed class MediaErrorException(string message, Exception? innerException = null)
    : IOException(message, innerException);
