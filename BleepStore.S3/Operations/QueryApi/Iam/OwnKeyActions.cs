using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Operations.QueryApi.Sts;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>Handles the access key actions without a <c>UserName</c> for the callers that <see cref="SelfServiceKeys"/> covers.</summary>
internal sealed class OwnKeyActions(
    SelfServiceKeys rules,
    CredentialStore credentials,
    IdentityEditor identities,
    KeyUsage usage
)
{
    public async ValueTask<QueryResponse> CreateAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var seconds = request.FindNumber("DurationSeconds", StsLimits.MinSeconds, int.MaxValue);
        var expiry = seconds is null
            ? rules.LatestExpiryOf(request.Caller)
            : rules.ExpiryAfter(TimeSpan.FromSeconds(seconds.Value));
        var (owner, problem) = rules.FindProblem(request.Caller, expiry) is { } denial
            ? (null, denial)
            : await rules.PrepareOwnerAsync(request.Caller, cancellationToken);
        if (owner is null)
        {
            return QueryErrors.AccessDenied.WithMessage(problem!);
        }

        var (key, secret) = credentials.Generate(owner, owner.Name);
        key = key with { ExpiresAt = expiry, Name = AccessKeyActions.FindLabel(request) };
        var status = await rules.CreateAsync(request.Caller, owner, key, cancellationToken);
        if (status != IdentityStatus.Done)
        {
            return status == IdentityStatus.LimitExceeded
                ? QueryErrors.LimitExceeded.WithMessage(
                    $"You already have {SelfServiceKeys.MaxKeys} access keys. Delete one first."
                )
                : IamConventions.ToError(status, IdentityKind.User, owner.Name)!;
        }

        request.AuditDetails.Add(("NewAccessKey", key.AccessKey));
        return QueryResponse.FromXml(xml =>
        {
            xml.Start("AccessKey");
            AccessKeyActions.WriteKey(xml, owner.Name, key);
            xml.Element("SecretAccessKey", secret);
            xml.End();
        });
    }

    public async ValueTask<QueryResponse> ListAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var (page, next) = IamPaginator.Page(request, await ListKeysAsync(request, cancellationToken), key =>
            key.AccessKey
        );

        // These callers have no policy that allows GetAccessKeyLastUsed.
        var uses = new Dictionary<string, KeyActivity>(StringComparer.Ordinal);
        foreach (var listed in page)
        {
            uses[listed.AccessKey] = await usage.FindAsync(listed, cancellationToken);
        }

        return QueryResponse.FromXml(xml =>
        {
            xml.Members("AccessKeyMetadata", page, (member, key) =>
            {
                AccessKeyActions.WriteKey(member, key.PrincipalId, key);
                var (lastUsed, unusedSince) = uses[key.AccessKey];
                if ((lastUsed ?? unusedSince) is { } date)
                {
                    member.Time(lastUsed is null ? "UnusedSince" : "LastUsedDate", date);
                }
            });
            xml.Page(next);
        });
    }

    public async ValueTask<QueryResponse> DeleteAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var accessKey = AccessKeyActions.GetKeyId(request);
        if ((await ListKeysAsync(request, cancellationToken)).Find(key => key.AccessKey == accessKey) is not { } own)
        {
            await credentials.AwaitDeletionAsync(accessKey, cancellationToken);
            return AccessKeyActions.NoSuchKey(accessKey);
        }

        return KeyStatus.IsLocked(own, KeyAuthority.Owner)
                ? QueryErrors.AccessDenied.WithMessage(KeyStatus.DisabledMessage(own))
            : await credentials.DeleteAsync(own, cancellationToken) is { } conflict
                ? QueryErrors.UnmodifiableEntity.WithMessage(conflict)
            : QueryResponse.Success;
    }

    private async Task<List<CredentialRecord>> ListKeysAsync(
        QueryRequest request,
        CancellationToken cancellationToken
    ) =>
        await rules.FindOwnerAsync(request.Caller, cancellationToken) is { } owner
            ? await identities
                .EnumerateKeysAsync(owner, cancellationToken)
                .Select(key => key with { Policy = null })
                .ToListAsync(cancellationToken)
            : [];
}
