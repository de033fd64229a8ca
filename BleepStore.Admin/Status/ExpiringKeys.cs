using System.Globalization;
using System.Runtime.CompilerServices;
using BleepStore.Admin.Observability.Health;
using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Admin.Status;

/// <summary>Finds the access keys that expire soon. A search reads every key and user, so pages that poll share its result. Thread-safe.</summary>
internal sealed class ExpiringKeys(IMetadataStore metadata, TimeProvider time)
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    private volatile Search? _last;

    /// <summary>Lists the keys that expire first.</summary>
    public async Task<StatusFinding[]> ListAsync(bool mayBeCached, CancellationToken cancellationToken)
    {
        if (mayBeCached && _last is { } last && time.GetElapsedTime(last.Timestamp) < MaxAge)
        {
            return last.Findings;
        }

        var now = time.GetUtcNow();
        var soonest = new List<Expiry>();
        await foreach (var expiry in EnumerateAsync(cancellationToken))
        {
            if (expiry.At > now && expiry.At - now < CertificateExpiry.WarningPeriod)
            {
                soonest.Insert(soonest.FindLastIndex(entry => entry.At <= expiry.At) + 1, expiry);
            }

            if (soonest.Count > FindingList.MaxPerCode)
            {
                soonest.RemoveAt(FindingList.MaxPerCode);
            }
        }

        StatusFinding[] findings = [.. soonest.Select(expiry => expiry.ToFinding())];
        _last = new Search(findings, time.GetTimestamp());
        return findings;
    }

    // Deleting a declared entry would last only until its file is applied again.
    private static StatusKind SelectKind(CredentialOrigin origin, StatusKind undeclared) =>
        origin is CredentialOrigin.Configuration or CredentialOrigin.Applied
            ? StatusKinds.DeclaredKeyExpiring
            : undeclared;

    private async IAsyncEnumerable<Expiry> EnumerateAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var accounts = new HashSet<string>(StringComparer.Ordinal);
        await foreach (var key in metadata.EnumerateCredentialsAsync(cancellationToken))
        {
            if (!key.IsAccountRoot)
            {
                accounts.Add(key.AccountId);
            }

            // The keys of OpenID Connect users are short-lived by design, and their owners renew them.
            if (key is { Active: true, RoleSession: null, ExpiresAt: { } at })
            {
                var kind = SelectKind(key.Origin, StatusKinds.AccessKeyExpiring);
                var owner = key.IsAccountRoot ? $"account {key.AccountId}" : $"user {key.PrincipalId}";
                var subject = $"The access key {key.AccessKey} of {owner}";
                yield return new Expiry(at, kind, subject, key.AccessKey, key.AccountId);
            }
        }

        foreach (var account in accounts)
        {
            var users = metadata.EnumerateIdentitiesAsync(account, IdentityKind.User, after: null, cancellationToken);
            await foreach (var user in users)
            {
                if (user.InlinePolicies.Values.Select(PolicyExpiry.Find).Min() is { } at)
                {
                    var subject = $"The access of user {user.Name}";
                    var kind = SelectKind(user.Origin, StatusKinds.UserAccessExpiring);
                    yield return new Expiry(at, kind, subject, user.Name, account);
                }
            }
        }
    }

    private sealed record Expiry(DateTimeOffset At, StatusKind Kind, string Subject, string Name, string Account)
    {
        public StatusFinding ToFinding() =>
            Kind.Create(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{Subject} expires at {At.UtcDateTime:yyyy-MM-dd HH:mm} UTC."
                ),
                Name,
                Account
            );
    }

    private sealed record Search(StatusFinding[] Findings, long Timestamp);
}
