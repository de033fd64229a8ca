using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Operations.QueryApi.Sts;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>
/// IAM access key actions. Only CreateAccessKey returns the secret. See https://docs.aws.amazon.com/IAM/latest/APIReference/API_CreateAccessKey.html
/// </summary>
internal sealed class AccessKeyActions(
    IMetadataStore metadata,
    CredentialStore credentials,
    QueryAuthorizer authorizer,
    RootAccount root,
    KeyUsage usage,
    OwnKeyActions own
) : IQueryActions
{
    private const string Name = "UserName";
    private const string KeyId = "AccessKeyId";

    public IEnumerable<QueryAction> Actions =>
        [
            Define("CreateAccessKey", CreateAsync) with
            {
                SelfService = (request, token) => own.CreateAsync(request, token),
            },
            Define("ListAccessKeys", ListAsync) with
            {
                SelfService = (request, token) => own.ListAsync(request, token),
            },
            Define("UpdateAccessKey", UpdateAsync) with
            {
                HasResult = false,
            },
            Define("DeleteAccessKey", DeleteAsync) with
            {
                HasResult = false,
                SelfService = (request, token) => own.DeleteAsync(request, token),
            },
            Define("GetAccessKeyLastUsed", GetLastUseAsync) with
            {
                Parameter = KeyId,
            },
        ];

    /// <summary>Writes a key's metadata. AWS has no <c>Label</c>, <c>RoleName</c> or <c>Expiration</c> element, and its SDKs ignore them.</summary>
    public static void WriteKey(S3XmlWriter xml, string user, CredentialRecord key)
    {
        xml.Element(Name, user);
        xml.Element(KeyId, key.AccessKey);
        xml.Element("Status", key.Active ? "Active" : "Inactive");
        xml.Time("CreateDate", key.CreatedAt);
        xml.Optional("Label", key.Name);
        xml.Optional(
            "RoleName",
            key.RoleSession is { } session ? SessionTokens.ParseDescription(session).Principal : null
        );
        if (key.ExpiresAt is { } expiry)
        {
            xml.Time("Expiration", expiry);
        }
    }

    private static QueryAction Define(string name, QueryHandler handler) =>
        new(QueryService.Iam, name, handler) { Kind = IdentityKind.User, Parameter = Name };

    private async ValueTask<QueryResponse> CreateAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var (kind, name) = OwnerOf(request);
        if (await metadata.FindIdentityAsync(request.AccountId, kind, name, cancellationToken) is not { } owner)
        {
            return IamConventions.NotFound(IdentityKind.User, name);
        }

        if (request.Caller.IsExpiringKeyOf(kind == IdentityKind.User ? owner.Name : null))
        {
            return QueryErrors.AccessDenied.WithMessage(
                "An access key that expires cannot create keys for its owner. Use a key without an expiration."
            );
        }

        var seconds = request.FindNumber("DurationSeconds", StsLimits.MinSeconds, int.MaxValue);
        var (credential, secret) = credentials.Generate(owner, request.Caller.DisplayName);
        credential = credential with
        {
            Name = FindLabel(request),
            ExpiresAt = seconds is null ? null : credential.CreatedAt.AddSeconds(seconds.Value),
        };
        var status = await metadata.ExecuteAsync(
            new CreateAccessKey
            {
                Time = credential.CreatedAt,
                Credential = credential,
                Limit = IamLimits.MaxAccessKeys,
            },
            cancellationToken
        );
        if (status != IdentityStatus.Done)
        {
            return status == IdentityStatus.LimitExceeded
                ? QueryErrors.LimitExceeded.WithMessage(
                    $"Cannot exceed quota for AccessKeysPerUser: {IamLimits.MaxAccessKeys}"
                )
                : IamConventions.ToError(status, IdentityKind.User, name)!;
        }

        request.AuditDetails.Add(("NewAccessKey", credential.AccessKey));
        return QueryResponse.FromXml(xml =>
        {
            xml.Start("AccessKey");
            WriteKey(xml, GetDisplayName(request, owner), credential);
            xml.Element("SecretAccessKey", secret);
            xml.End();
        });
    }

    private async ValueTask<QueryResponse> ListAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var (kind, name) = OwnerOf(request);
        if (await metadata.FindIdentityAsync(request.AccountId, kind, name, cancellationToken) is not { } owner)
        {
            return IamConventions.NotFound(IdentityKind.User, name);
        }

        var keys = new List<CredentialRecord>();
        foreach (var accessKey in owner.AccessKeys)
        {
            if (await metadata.FindCredentialAsync(accessKey, cancellationToken) is { } credential)
            {
                // The listing does not show policies, and together they may not fit in memory.
                keys.Add(credential with { Policy = null });
            }
        }

        var (page, next) = IamPaginator.Page(request, keys, key => key.AccessKey);
        return QueryResponse.FromXml(xml =>
        {
            xml.Members("AccessKeyMetadata", page, (member, key) =>
                WriteKey(member, GetDisplayName(request, owner), key)
            );
            xml.Page(next);
        });
    }

    private async ValueTask<QueryResponse> UpdateAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var status = request.Get("Status");
        if (status is not ("Active" or "Inactive"))
        {
            throw QueryRequest.Invalid("Status", status, "Member must satisfy enum value set: [Active, Inactive]");
        }

        var credential = await GetKeyAsync(request, cancellationToken);
        var authority = await GetAuthorityAsync(request, credential, cancellationToken);
        if (status == "Active" && KeyStatus.IsLocked(credential, authority))
        {
            return QueryErrors.AccessDenied.WithMessage(KeyStatus.DisabledMessage(credential));
        }

        return
            await credentials.SetActiveAsync(credential, status == "Active", authority, cancellationToken)
                is { } conflict
            ? QueryErrors.UnmodifiableEntity.WithMessage(conflict)
            : QueryResponse.Success;
    }

    // A policy that lets users rotate their own keys does not make them administrators of those keys.
    private async ValueTask<KeyAuthority> GetAuthorityAsync(
        QueryRequest request,
        CredentialRecord key,
        CancellationToken cancellationToken
    )
    {
        var isOwnKey =
            !key.IsAccountRoot
            && string.Equals(request.Caller.User, key.PrincipalId, StringComparison.OrdinalIgnoreCase);
        var everyUser = IdentityArn.Of(request.Caller.AccountNumber, IdentityKind.User, "/", "*");
        if (isOwnKey && !await authorizer.IsAllowedAsync(request, "iam:UpdateAccessKey", everyUser, cancellationToken))
        {
            return KeyAuthority.Owner;
        }

        return root.AuthorityOf(request.AccountId);
    }

    private async ValueTask<QueryResponse> DeleteAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var credential = await GetKeyAsync(request, cancellationToken);
        if (
            request.Incoming.Dialect.IsMinio
            && KeyStatus.IsLocked(credential, await GetAuthorityAsync(request, credential, cancellationToken))
        )
        {
            // MinIO's API lets the caller choose a key's ID and secret, so the caller could create the same key again.
            return QueryErrors.AccessDenied.WithMessage(KeyStatus.DisabledMessage(credential));
        }

        return await credentials.DeleteAsync(credential, cancellationToken) is { } conflict
            ? QueryErrors.UnmodifiableEntity.WithMessage(conflict)
            : QueryResponse.Success;
    }

    private async ValueTask<QueryResponse> GetLastUseAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var accessKey = GetKeyId(request);
        if (
            await metadata.FindCredentialAsync(accessKey, cancellationToken) is not { } key
            || key.AccountId != request.AccountId
        )
        {
            return NoSuchKey(accessKey);
        }

        var activity = await usage.FindAsync(key, cancellationToken);
        return QueryResponse.FromXml(xml =>
        {
            xml.Element(Name, key.IsAccountRoot ? key.DisplayName : key.PrincipalId);
            if (activity.UnusedSince is { } since)
            {
                xml.Time("UnusedSince", since);
            }

            // Without a date, this element means "never used", and cleanup scripts delete such keys. Omit it unless that is known.
            if (activity.LastUsed is not null || activity.UnusedSince == key.CreatedAt)
            {
                WriteLastUse(xml, activity.LastUsed);
            }
        });
    }

    private static void WriteLastUse(S3XmlWriter xml, DateTimeOffset? lastUsed)
    {
        xml.Start("AccessKeyLastUsed");
        if (lastUsed is { } date)
        {
            xml.Time("LastUsedDate", date);
        }

        xml.Element("ServiceName", "N/A");
        xml.Element("Region", "N/A");
        xml.End();
    }

    public static string? FindLabel(QueryRequest request) =>
        request.Find("Label") is { } label && !AccessKeys.IsLabel(label)
            ? throw QueryRequest.Invalid("Label", "...", "Member must have 1 to 128 visible characters")
            : request.Find("Label");

    public static string GetKeyId(QueryRequest request)
    {
        var accessKey = request.Get(KeyId);
        return AccessKeys.IsAccessKey(accessKey)
            ? accessKey
            : throw QueryRequest.Invalid(KeyId, accessKey, @"Member must satisfy regular expression pattern: [\w]+");
    }

    public static QueryError NoSuchKey(string accessKey) =>
        QueryErrors.NoSuchEntity.WithMessage($"The Access Key with id {accessKey} cannot be found.");

    private async ValueTask<CredentialRecord> GetKeyAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var (kind, name) = OwnerOf(request);
        var accessKey = GetKeyId(request);
        var owner = await metadata.FindIdentityAsync(request.AccountId, kind, name, cancellationToken);
        var credential = await metadata.FindCredentialAsync(accessKey, cancellationToken);
        if (credential is not null && owner?.AccessKeys.Contains(accessKey) == true)
        {
            return credential;
        }

        await credentials.AwaitDeletionAsync(accessKey, cancellationToken);
        throw new QueryException(
            owner is null ? IamConventions.NotFound(IdentityKind.User, name) : NoSuchKey(accessKey)
        );
    }

    // UserName defaults to the caller, which may be the account root.
    private static (IdentityKind Kind, string Name) OwnerOf(QueryRequest request)
    {
        if (request.FindName(Name) is { } name)
        {
            return (IdentityKind.User, name);
        }

        if (request.Caller.User is { } user)
        {
            return (IdentityKind.User, user);
        }

        if (request.Caller.HasFullAccountAccess)
        {
            return (IdentityKind.AccountRoot, "");
        }

        throw new QueryException(
            QueryErrors.ValidationError.WithMessage("Must specify userName when calling with non-User credentials")
        );
    }

    private static string GetDisplayName(QueryRequest request, IdentityRecord owner) =>
        owner.Kind == IdentityKind.User ? owner.Name : request.Caller.DisplayName;
}
