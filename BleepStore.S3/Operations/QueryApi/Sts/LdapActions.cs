using System.Net;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Sts;

/// <summary>Implements MinIO's AssumeRoleWithLDAPIdentity. The request is unsigned; a directory password authenticates the caller.</summary>
internal sealed partial class LdapActions(
    IMetadataStore metadata,
    LdapDirectory directory,
    DirectoryIdentities records,
    SessionIssuer issuer,
    TimeProvider time,
    ILogger<LdapActions> logger
) : IQueryActions, IDisposable
{
    public const string Name = "AssumeRoleWithLDAPIdentity";

    private const int MaxPasswordLength = 1024;
    private const int MaxConnections = 8;

    private static readonly QueryError Rejected = QueryErrors.AccessDenied.WithMessage(
        "The user name or password is incorrect."
    );
    private static readonly QueryError Unavailable = QueryErrors.ServiceUnavailable.WithMessage(
        "The directory is unavailable. Try again later."
    );

    private readonly PasswordLimiter _limiter = new(time);
    private readonly SemaphoreSlim _connections = new(MaxConnections);
    private long _warnedMinute;

    public IEnumerable<QueryAction> Actions =>
        [new(QueryService.Sts, Name, AssumeAsync) { NeedsPermission = false, IsSigned = false }];

    public void Dispose() => _connections.Dispose();

    private async ValueTask<QueryResponse> AssumeAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        if (directory.Settings is not { } settings)
        {
            return QueryErrors.InvalidParameterValue.WithMessage(LdapDirectory.NotConfigured);
        }

        var login = request.Get("LDAPUsername").Trim();
        var password = request.Get("LDAPPassword");
        var maxSeconds = (int)settings.MaxSession.TotalSeconds;
        var seconds = request.FindNumber("DurationSeconds", StsLimits.MinSeconds, maxSeconds)
            ?? Math.Min(maxSeconds, StsLimits.DefaultRoleSeconds);
        var policies = request.Incoming.Dialect.IsMinio
            ? await request.FindMinioSessionPoliciesAsync(metadata, records.Account, cancellationToken)
            : await request.FindSessionPoliciesAsync(metadata, records.Account, cancellationToken);
        _ = SessionRequest.PackedSize(policies, []);
        try
        {
            var user = await AdmitAsync(
                await AuthenticateAsync(request, login, password, settings, cancellationToken),
                cancellationToken
            );
            var session = issuer.Begin(SessionKind.Directory, "", seconds) with
            {
                Policies = policies,
                DirectoryUser = new DirectoryUserReference(user.AccountId, user.Name, user.Id),
            };
            var grant = SessionIssuer.Issue(user.AccountId, user, session, parent: null);
            request.AuditDetails.AddRange([("User", user.Name), ("NewAccessKey", grant.AccessKey)]);
            return QueryResponse.FromXml(xml => issuer.Write(xml, grant));
        }
        catch (LdapException e)
        {
            var minute = time.GetUtcNow().UtcTicks / TimeSpan.TicksPerMinute;
            if (Interlocked.Exchange(ref _warnedMinute, minute) != minute)
            {
                Log.Failed(logger, LogText.EscapeControls(e.Message));
            }

            return Unavailable;
        }
    }

    private async Task<DirectoryEntry> AuthenticateAsync(
        QueryRequest request,
        string login,
        string password,
        LdapSettings settings,
        CancellationToken cancellationToken
    )
    {
        var address = request.Incoming.RemoteAddress;
        RequireAttemptsLeft(login, address);

        // Some servers end a password at a NUL, which could make it empty.
        if (
            !DirectoryReader.IsLogin(login)
            || password.Length is 0 or > MaxPasswordLength
            || password.Contains('\0', StringComparison.Ordinal)
        )
        {
            _limiter.CountFailure(address);
            throw new QueryException(Rejected);
        }

        if (!await _connections.WaitAsync(settings.Timeout, cancellationToken))
        {
            throw new QueryException(Unavailable);
        }

        try
        {
            RequireAttemptsLeft(login, address);

            // A client that disconnects must not keep its wrong guess from being counted. Every step has its own timeout.
            if (
                await directory.ReadAsync(
                    reader => VerifyAsync(reader, request, login, password),
                    CancellationToken.None
                ) is
                { } entry
            )
            {
                return entry;
            }

            _limiter.CountFailure(login);
            _limiter.CountFailure(address);
            throw new QueryException(Rejected);
        }
        finally
        {
            _connections.Release();
        }
    }

    private void RequireAttemptsLeft(string login, IPAddress? address)
    {
        if (_limiter.IsBlocked(login) || _limiter.IsBlocked(address))
        {
            throw new QueryException(
                QueryErrors.Throttling.WithMessage("Too many sign-ins have failed. Try again in five minutes.")
            );
        }
    }

    private async Task<DirectoryEntry?> VerifyAsync(
        DirectoryReader reader,
        QueryRequest request,
        string login,
        string password
    )
    {
        if (await reader.FindUserAsync(login, CancellationToken.None) is not { } entry)
        {
            return null;
        }

        // The name that was typed is not recorded, because it may be a password.
        // An earlier server may have found the entry too.
        request.AuditDetails.RemoveAll(detail => detail is ("Subject" or "Reason", _));
        request.AuditDetails.AddRange([("Subject", entry.Dn), ("Reason", entry.Suspension)]);

        // A directory accepts many spellings of a name, so the entry has a counter too. No login name contains an asterisk.
        var counter = "*" + entry.Id;
        var maySignIn = entry.Suspension is null && !_limiter.IsBlocked(counter);
        if (!maySignIn || !await reader.VerifyPasswordAsync(entry, password, CancellationToken.None))
        {
            _limiter.CountFailure(counter);
            return null;
        }

        return await reader.WithGroupsAsync(entry, CancellationToken.None);
    }

    private async Task<IdentityRecord> AdmitAsync(DirectoryEntry entry, CancellationToken cancellationToken)
    {
        // People without a policy get no record, so a large directory does not fill the store.
        var known = await records.FindAsync(IdentityKind.User, entry, cancellationToken);
        var hasPolicy = await records.HasPolicyAsync(known, entry, cancellationToken);
        var groups = await records.ListAsync(IdentityKind.Group, cancellationToken);
        var unseenDeny = await DirectoryDenials.FindUnseenAsync(metadata, known, entry, groups, cancellationToken);
        var user =
            known is not null || (hasPolicy && unseenDeny is null)
                ? await records.SaveAsync(IdentityKind.User, entry, cancellationToken)
                : null;
        if (unseenDeny is not null)
        {
            throw new LdapException(unseenDeny);
        }

        // If part of the directory could not be read, that may be why the user has no policy or no recent confirmation.
        var doubt = entry
            .Groups.Failures.Concat(groups.Select(entry.Groups.FindDoubt))
            .OfType<string>()
            .FirstOrDefault();
        var isUnconfirmed =
            entry.Suspension is null && user is { IsDisabled: false } && records.StateOf(user) != "active";
        if (isUnconfirmed || (!hasPolicy && doubt is not null))
        {
            throw new LdapException(
                doubt ?? entry.Problems.FirstOrDefault() ?? $"{entry.Dn} was suspended during the sign-in."
            );
        }

        var error = FindDenial();
        return error is null ? user! : throw new QueryException(error);

        QueryError? FindDenial()
        {
            if (entry.Suspension is not null)
            {
                return QueryErrors.AccessDenied.WithMessage(
                    "The directory did not list all your groups. Ask your administrator."
                );
            }

            if (user is { IsDisabled: true })
            {
                return QueryErrors.AccessDenied.WithMessage("An administrator has disabled your user on this server.");
            }

            if (!hasPolicy)
            {
                return QueryErrors.InvalidParameterValue.WithMessage(
                    "No policy is attached to you or to any of your groups. Ask your administrator."
                );
            }

            return null;
        }
    }

    private static partial class Log
    {
        [LoggerMessage(1530, LogLevel.Warning, "LDAP sign-in failed: {Reason}")]
        public static partial void Failed(ILogger logger, string reason);
    }
}
