using BleepStore.Metadata.Etcd.Api;
using Grpc.Core;

namespace BleepStore.Metadata.Etcd;

/// <summary>
/// Builds the headers for etcd requests: the authentication token, and the header that requires the etcd member to have a leader. Obtains a
/// new token when needed.
/// </summary>
/// <param name="user">The credentials, or null if etcd authentication is disabled.</param>
internal sealed class EtcdAuthenticator(EtcdUser? user)
{
    private const string NeedsLeader = "hasleader";
    private const string Token = "token";

    // With this header, an etcd member that has no leader rejects the request immediately instead of waiting for an election.
    private static readonly Grpc.Core.Metadata WithLeader = new() { { NeedsLeader, "true" } };

    private readonly Lock _gate = new();
    private Task<string>? _login;
    private string? _latest;

    /// <summary>True if the next request has to wait for a login.</summary>
    public bool NeedsLogin => user is not null && Volatile.Read(ref _login) is not { IsCompletedSuccessfully: true };

    /// <summary>Returns the headers for a request, authenticating first if needed.</summary>
    /// <exception cref="RpcException">Authentication failed or the member is unreachable.</exception>
    public async ValueTask<Grpc.Core.Metadata?> GetHeadersAsync(
        CallInvoker member,
        bool needsLeader,
        DateTime deadline,
        CancellationToken cancellationToken
    )
    {
        if (user is null)
        {
            return needsLeader ? WithLeader : null;
        }

        Task<string> login;
        lock (_gate)
        {
            // Concurrent requests share one login because password verification is slow.
            login = _login is { IsFaulted: false, IsCanceled: false } known
                ? known
                : _login = LogInAsync(user, member, deadline);
        }

        var headers = new Grpc.Core.Metadata { { Token, await login.WaitAsync(cancellationToken) } };
        if (needsLeader)
        {
            headers.Add(NeedsLeader, "true");
        }

        return headers;
    }

    /// <summary>If etcd rejected the request's token, discards the token and returns true. The request is then safe to retry.</summary>
    /// <param name="error">The error from etcd.</param>
    /// <param name="headers">The headers of the failed request.</param>
    public bool TryInvalidateToken(RpcException error, Grpc.Core.Metadata? headers)
    {
        if (!IsTokenRejected(error.Status) || headers?.GetValue(Token) is not { } token)
        {
            return false;
        }

        lock (_gate)
        {
            // Another request may have already refreshed the token.
            if (_latest == token)
            {
                _login = null;
                _latest = null;
            }
        }

        return true;
    }

    // etcd rejects all existing JWTs after a change to any user or role. The error's status code and text depend on the etcd release.
    private static bool IsTokenRejected(Status status) =>
        status
            is { StatusCode: StatusCode.Unauthenticated }
                or { Detail: "etcdserver: revision of auth store is old" or "auth: revision in header is old" };

    private async Task<string> LogInAsync(EtcdUser user, CallInvoker member, DateTime deadline)
    {
        var token = await user.Password.LogInAsync(
            async password =>
            {
                using var call = new Auth.AuthClient(member).AuthenticateAsync(
                    new AuthenticateRequest { Name = user.Name, Password = password },
                    new CallOptions(deadline: deadline)
                );
                return (await call).Token;
            },
            e => e is RpcException { StatusCode: StatusCode.InvalidArgument }
        );
        lock (_gate)
        {
            return _latest = token;
        }
    }
}
