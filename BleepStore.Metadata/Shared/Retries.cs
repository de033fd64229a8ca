using System.Security.Cryptography;

namespace BleepStore.Metadata.Shared;

/// <summary>
/// Retries database requests with exponential backoff and jitter until a timeout. If the database is unavailable for a full timeout, a circuit
/// breaker limits each later request to one attempt until a request succeeds.
/// </summary>
internal sealed class Retries(TimeProvider time, TimeSpan patience)
{
    private const int Thousand = 1000;
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly TimeProvider _time = time;
    private readonly TimeSpan _patience = patience;
    private long _lastSuccess;
    private long _goneAt;

    /// <summary>Runs a read, retrying transient failures until the timeout.</summary>
    public async ValueTask<T> ReadAsync<T>(Func<CancellationToken, ValueTask<T>> read, CancellationToken cancellationToken)
    {
        for (var attempt = Begin(); ;)
        {
            try
            {
                var found = await read(cancellationToken);
                attempt.Succeed();
                return found;
            }
            catch (RowStoreException e) when (attempt.MayRepeat(e))
            {
                await Task.Delay(attempt.NextPause(), _time, cancellationToken);
            }
            catch (RowStoreException e)
            {
                // A failed read has no side effects, so its outcome is never unknown.
                throw ToPublic(e, outcomeUnknown: false);
            }
        }
    }

    /// <summary>Starts the retry timer for an operation.</summary>
    public Attempt Begin() => new(this);

    /// <summary>Translates a row store failure to the public metadata exception.</summary>
    public static IOException ToPublic(RowStoreException e, bool outcomeUnknown)
        => outcomeUnknown ? new MetadataUnavailableException(e.Message, outcomeUnknown, e) : e.Fault switch
        {
            RowStoreFault.Full => new MetadataFullException(e.Message, e),
            RowStoreFault.Throttled => new MetadataBusyException(e.Message),
            _ => new MetadataUnavailableException(e.Message, outcomeUnknown, e),
        };

    /// <summary>The retry state of one operation.</summary>
    internal sealed class Attempt(Retries retries)
    {
        private readonly long _begun = retries._time.GetTimestamp();
        private TimeSpan _pause = FirstPause;

        private bool HasTime => retries._time.GetElapsedTime(_begun) < retries._patience;

        // The circuit stays open while requests keep failing, and closes after one timeout without a failure.
        private bool IsGone => Volatile.Read(ref retries._goneAt) is not 0 and var since && retries._time.GetElapsedTime(since) < retries._patience;

        public bool MayRepeat(RowStoreException e)
        {
            if (e.Fault is RowStoreFault.Refused or RowStoreFault.Full)
            {
                return false;
            }

            if (HasTime && !IsGone)
            {
                return true;
            }

            if (e.Fault != RowStoreFault.Throttled && Volatile.Read(ref retries._lastSuccess) < _begun)
            {
                Volatile.Write(ref retries._goneAt, retries._time.GetTimestamp());
            }

            return false;
        }

        /// <summary>Records a success and closes the circuit.</summary>
        public void Succeed()
        {
            Volatile.Write(ref retries._lastSuccess, retries._time.GetTimestamp());
            Volatile.Write(ref retries._goneAt, 0);
        }

        public TimeSpan NextPause()
        {
            var pause = _pause;
            _pause = pause + pause < LongestPause ? pause + pause : LongestPause;
            return pause * (0.5 + (RandomNumberGenerator.GetInt32(Thousand) / (double)Thousand));
        }
    }
}
