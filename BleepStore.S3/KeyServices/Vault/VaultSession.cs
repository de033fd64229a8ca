using System.Diagnostics.CodeAnalysis;
using System.Net;
using BleepStore.Common;

namespace BleepStore.S3.KeyServices.Vault;

/// <summary>Keeps the one token of a set of credentials. It renews the token, and logs in again only when the token has ended. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore never allocates a wait handle.")]
internal sealed class VaultSession(VaultLogin login, VaultLogins logins) : IVaultTokens
{
    private static readonly TimeSpan MaxRenewalInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MaxBlindLoginInterval = TimeSpan.FromMinutes(10);

    private readonly SemaphoreSlim _gate = new(initialCount: 1);
    private readonly Lock _lock = new();
    private volatile VaultToken? _token;
    private Renewal? _renewal;

    public VaultLogin Login => login;

    /// <summary>The name of the AppRole, or null before the first login.</summary>
    public string? RoleName { get; private set; }

    public bool HasNoToken => _token is null;

    public async Task<string> GetAsync(CancellationToken cancellationToken) =>
        login.Method == VaultMethod.TokenFile
            ? KeepAlive(login.Secret.Read())
            : _token?.Value ?? await LogInAsync(replaced: null, cancellationToken);

    /// <summary>Lists the tokens of a token file for one request. See <see cref="RotatingSecret.ListAttempts"/>.</summary>
    public IEnumerable<string> ListFileTokens()
    {
        _ = login.Secret.Read();
        return login.Secret.Content.ListAttempts().Select(KeepAlive);
    }

    public async Task<string?> FindReplacementAsync(string rejected, CancellationToken cancellationToken)
    {
        if (_token is not { } token || token.Value != rejected)
        {
            var current = await GetAsync(cancellationToken);
            return current == rejected ? null : current;
        }

        // An expired token and a missing permission have the same status. Without the default policy, only the token's age tells them apart.
        if (await IsValidAsync(rejected, cancellationToken))
        {
            return null;
        }

        var hasEnded =
            token.HasDefaultPolicy
            || logins.Time.GetElapsedTime(token.IssuedAt) >= Min(token.Lease / 2, MaxBlindLoginInterval);
        return hasEnded ? await LogInAsync(token, cancellationToken) : null;
    }

    /// <summary>Returns whether Vault lets a token look itself up.</summary>
    public async Task<bool> IsValidAsync(string token, CancellationToken cancellationToken) =>
        (await login.Connection.SendAsync("auth/token/lookup-self", token, body: null, cancellationToken)).Status
        == HttpStatusCode.OK;

    /// <summary>Renews the token if that is due. Vault rejects the renewal of some tokens, which does no harm.</summary>
    public async Task RenewAsync(CancellationToken cancellationToken)
    {
        if (TakeDueRenewal() is not { } renewal)
        {
            return;
        }

        try
        {
            var response = await login.Connection.SendAsync(
                "auth/token/renew-self",
                renewal.Token,
                [],
                cancellationToken
            );
            var interval = IntervalOf(TimeSpan.FromSeconds(response.GetNumber("auth", "lease_duration")));
            lock (_lock)
            {
                _renewal = _renewal == renewal ? renewal with { Interval = interval } : _renewal;
            }
        }
        catch (KeyServiceException)
        {
            // The renewal is due again after the same interval, which leaves two more attempts within the lease.
        }
    }

    private static TimeSpan Min(TimeSpan first, TimeSpan second) => first < second ? first : second;

    private static TimeSpan IntervalOf(TimeSpan lease) =>
        lease > TimeSpan.Zero ? Min(lease / 4, MaxRenewalInterval) : MaxRenewalInterval;

    private Renewal? TakeDueRenewal()
    {
        lock (_lock)
        {
            if (_renewal is null || (_renewal.At is { } last && logins.Time.GetElapsedTime(last) < _renewal.Interval))
            {
                return null;
            }

            return _renewal = _renewal with { At = logins.Time.GetTimestamp() };
        }
    }

    private string KeepAlive(string token)
    {
        lock (_lock)
        {
            if (_renewal?.Token != token)
            {
                _renewal = new Renewal(token, At: null, MaxRenewalInterval);
            }
        }

        return token;
    }

    private async Task<string> LogInAsync(VaultToken? replaced, CancellationToken cancellationToken)
    {
        await _gate.WaitAsync(cancellationToken);
        try
        {
            if (_token is { } current && current != replaced)
            {
                return current.Value;
            }

            // A token that cannot look itself up may still work for other keys.
            if (replaced is { HasDefaultPolicy: true })
            {
                Use(token: null);
            }

            _ = login.Secret.Read();
            var token = await login.Secret.Content.LogInAsync(
                async secret => await logins.LogInAsync(login, secret, cancellationToken),
                e => e is KeyServiceException { IsDenied: true }
            );
            RoleName = token.RoleName;
            Use(token);
            return token.Value;
        }
        finally
        {
            _gate.Release();
        }
    }

    private void Use(VaultToken? token)
    {
        lock (_lock)
        {
            _token = token;
            _renewal = token is null ? null : new Renewal(token.Value, token.IssuedAt, IntervalOf(token.Lease));
        }
    }

    /// <summary>When a token was last renewed, or null if it has not been.</summary>
    private sealed record Renewal(string Token, long? At, TimeSpan Interval);
}
