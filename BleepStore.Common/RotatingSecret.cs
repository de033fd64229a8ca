using System.Security.Cryptography;
using System.Text;

namespace BleepStore.Common;

/// <summary>What happened to a <see cref="RotatingSecret"/>.</summary>
internal enum SecretEvent
{
    /// <summary>The file cannot be used, so the secret stays as it is.</summary>
    FileUnusable,

    /// <summary>The new secret from the file has failed, so the previous one is used again.</summary>
    Rejected,

    /// <summary>The new secret from the file has worked, and the previous one is forgotten.</summary>
    Replaced,
}

/// <summary>
/// A secret whose file can change while the server runs (ADR 71). The last secret that has worked is kept until another one has, so a
/// missing, half-written or premature file does no harm. Thread-safe.
/// </summary>
/// <param name="initial">The value at startup. Empty if there is none.</param>
/// <param name="read">Returns the file's secret, or why it is unusable. Null if the secret does not come from a file.</param>
internal sealed class RotatingSecret(string initial, Func<(string? Secret, string? Error)>? read = null)
{
    /// <summary>Failed logins read the file, and try its secret, at most this often.</summary>
    public static readonly TimeSpan RereadInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();
    private volatile string _value = initial;
    private volatile string _accepted = initial;
    private volatile string _latest = initial;
    private string? _reportedRejection;
    private long? _rereadAt;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Receives each event once, with the reason for <see cref="SecretEvent.FileUnusable"/>.</summary>
    public Action<SecretEvent, string?>? Observer { get; set; }

    /// <summary>The secret for the next login.</summary>
    public string Value => _value;

    /// <summary>The file's secret when it was last read, or <see cref="Value"/> if the file was unusable.</summary>
    public string Latest => _latest;

    /// <summary>Why the file was unusable when it was last read, or null.</summary>
    public string? Error { get; private set; }

    public bool IsFixed => read is null;

    /// <summary>True once another secret than the initial one has worked.</summary>
    public bool WasReplaced { get; private set; }

    /// <summary>Makes one secret of values that must change together, such as an access key and its secret key.</summary>
    public static string Join(IEnumerable<string> parts) => string.Join('\0', parts);

    public static string[] Split(string value) => value.Split('\0');

    /// <summary>Reads the file into <see cref="Latest"/>, without using its secret yet.</summary>
    public void Reread()
    {
        if (read is null)
        {
            return;
        }

        lock (_lock)
        {
            var (secret, error) = read();
            if (error is not null && error != Error)
            {
                Observer?.Invoke(SecretEvent.FileUnusable, error);
            }

            Error = error;
            _latest = secret ?? _value;
        }
    }

    /// <summary>Reads the file, and uses its secret for the next login.</summary>
    /// <param name="onlyIfChanged">True to pass over a secret that was read before, and may have been rejected.</param>
    public void Reload(bool onlyIfChanged = false)
    {
        lock (_lock)
        {
            var before = _latest;
            Reread();
            if (!onlyIfChanged || _latest != before)
            {
                _value = _latest;
            }
        }
    }

    /// <summary>Runs an attempt with the current secret. If it is rejected and there is another secret, repeats it once with that one.</summary>
    /// <param name="isRejection">Whether a failure may be due to the secret. It must be safe to repeat the attempt after such a failure.</param>
    public async ValueTask<T> LogInAsync<T>(Func<string, ValueTask<T>> attempt, Func<Exception, bool> isRejection)
    {
        var first = _value;
        try
        {
            return await AttemptAsync(attempt, first);
        }
        catch (Exception e) when (!IsFixed && isRejection(e))
        {
            if (!TryReplace(first))
            {
                throw;
            }

            var second = _value;
            try
            {
                return await AttemptAsync(attempt, second);
            }
            catch (Exception again) when (second != _accepted && isRejection(again))
            {
                // The failure of the secret that used to work is the one to report.
                _ = TryReplace(second);
            }

            throw;
        }
    }

    /// <summary>Records that a secret has worked.</summary>
    public void Accept(string value)
    {
        if (value == _accepted)
        {
            return;
        }

        lock (_lock)
        {
            if (value == _value && value != _accepted)
            {
                _accepted = value;
                WasReplaced = true;
                Observer?.Invoke(SecretEvent.Replaced, null);
            }
        }
    }

    /// <summary>Records that a secret was rejected. Returns true if <see cref="Value"/> is now another one to try.</summary>
    public bool TryReplace(string rejected)
    {
        lock (_lock)
        {
            if (rejected != _value)
            {
                return true;
            }

            if (rejected != _accepted && rejected != _reportedRejection)
            {
                _reportedRejection = rejected;
                Observer?.Invoke(SecretEvent.Rejected, null);
            }

            var next = RereadIfDue() && _latest != rejected ? _latest : _accepted;
            if (next.Length > 0)
            {
                _value = next;
            }

            return _value != rejected;
        }
    }

    /// <summary>Checks a secret that a client has sent. The file's secret replaces the current one as soon as a client sends it.</summary>
    public bool Verify(string sent)
    {
        var value = _value;
        if (Matches(value, sent))
        {
            Accept(value);
            return true;
        }

        lock (_lock)
        {
            _ = RereadIfDue();
            if (!Matches(_latest, sent))
            {
                return false;
            }

            _value = _latest;
            Accept(_value);
            return true;
        }
    }

    /// <summary>Returns whether a secret is the current one, or the one to fall back on.</summary>
    public bool IsInUse(string value) => value == _value || value == _accepted;

    /// <summary>Returns a function that gives the object for the current secret, and creates it again when the secret has changed.</summary>
    public Func<T> Derive<T>(Func<string, T> create)
    {
        var gate = new Lock();
        (string Secret, T Derived)? last = null;
        return () =>
        {
            lock (gate)
            {
                var value = _value;
                if (last?.Secret != value)
                {
                    last = (value, create(value));
                }

                return last!.Value.Derived;
            }
        };
    }

    // Comparing hashes takes the same time for any length.
    private static bool Matches(string secret, string sent) =>
        secret.Length > 0
        && CryptographicOperations.FixedTimeEquals(
            SHA256.HashData(Encoding.UTF8.GetBytes(secret)),
            SHA256.HashData(Encoding.UTF8.GetBytes(sent))
        );

    private async ValueTask<T> AttemptAsync<T>(Func<string, ValueTask<T>> attempt, string value)
    {
        var result = await attempt(value);
        Accept(value);
        return result;
    }

    private bool RereadIfDue()
    {
        if (_rereadAt is { } last && Time.GetElapsedTime(last) < RereadInterval)
        {
            return false;
        }

        _rereadAt = Time.GetTimestamp();
        Reread();
        return true;
    }
}
