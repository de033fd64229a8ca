namespace BleepStore.S3.Authorization;

/// <summary>Rejects a request's metadata command before it runs, whichever API has built it.</summary>
internal interface ICommandCheck
{
    /// <summary>Returns true if the command needs <see cref="CheckAsync"/>. Every write calls this, so it must be cheap.</summary>
    bool Covers(object command);

    /// <summary>Returns if the command may run.</summary>
    /// <exception cref="Wire.Protocol.S3Exception">The command must not run.</exception>
    ValueTask CheckAsync(object command, CancellationToken cancellationToken);
}
