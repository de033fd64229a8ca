using BleepStore.Api.Authorization;
using BleepStore.Api.Rules.Policies;
using BleepStore.Api.Wire.Protocol;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Operations.QueryApi.Iam;

/// <summary>
/// IAM managed policy actions. Each policy has a single version. See https://docs.aws.amazon.com/IAM/latest/APIReference/API_CreatePolicy.html
/// </summary>
internal sealed class ManagedPolicyActions(IMetadataStore metadata, TimeProvider time) : IQueryActions
{
    private const string Arn = "PolicyArn";
    private const string Name = "PolicyName";

    public IEnumerable<QueryAction> Actions =>
    [
        Define("CreatePolicy", CreateAsync) with { Parameter = Name, TagAction = "TagPolicy" },
        Define("GetPolicy", GetAsync),
        Define("GetPolicyVersion", GetVersionAsync),
        Define("ListPolicyVersions", ListVersionsAsync),
        Define("ListPolicies", ListAsync) with { Kind = null },
        Define("DeletePolicy", DeleteAsync) with { HasResult = false },
    ];

    private static QueryAction Define(string name, QueryHandler handler)
        => new(QueryService.Iam, name, handler) { Kind = IdentityKind.Policy, Parameter = Arn };

    private async ValueTask<QueryResponse> CreateAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var policy = new IdentityRecord
        {
            AccountId = request.AccountId,
            Kind = IdentityKind.Policy,
            Name = request.GetName(Name),
            Id = IdentityIds.Create(IdentityKind.Policy),
            Path = request.FindPath("Path", "/")!,
            Document = request.GetDocument("PolicyDocument", PolicyKind.Identity, out var document),
            Description = request.Find("Description"),
            Tags = request.Tags(IamLimits.MaxTags),
            CreatedAt = time.GetUtcNow(),
            Origin = CredentialOrigin.Admin,
        };
        if (!document.IsCurrentVersion)
        {
            return QueryErrors.MalformedPolicyDocument.WithMessage("Policy document must be version 2012-10-17 or greater.");
        }

        if (IamConventions.SizeOf(policy.Document) > IamLimits.MaxManagedPolicyCharacters)
        {
            return QueryErrors.LimitExceeded.WithMessage($"Cannot exceed quota for PolicySize: {IamLimits.MaxManagedPolicyCharacters}");
        }

        var status = await metadata.ExecuteAsync(IamConventions.CreateCommand(policy), cancellationToken);
        return IamConventions.ToCreateError(status, policy) is { } error ? error : QueryResponse.FromXml(xml =>
        {
            xml.Start("Policy");
            IdentityXml.Policy(xml, ManagedPolicy.Of(policy));
            IdentityXml.Tags(xml, policy);
            xml.End();
        });
    }

    private async ValueTask<QueryResponse> GetAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var policy = await GetPolicyAsync(request, cancellationToken);
        return QueryResponse.FromXml(xml =>
        {
            xml.Start("Policy");
            IdentityXml.PolicyWithTags(xml, policy);
            xml.End();
        });
    }

    private async ValueTask<QueryResponse> GetVersionAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var version = request.Get("VersionId");
        if (!IamNames.IsVersion(version))
        {
            return QueryErrors.ValidationError.WithMessage(
                @"1 validation error detected: Value at 'versionId' failed to satisfy constraint: Member must satisfy regular expression pattern: v[1-9][0-9]*(\.[A-Za-z0-9-]*)?");
        }

        var policy = await metadata.GetManagedPolicyAsync(request, cancellationToken, version);
        return version != ManagedPolicy.OnlyVersion
            ? QueryErrors.NoSuchEntity.WithMessage($"Policy {policy.Arn} version {version} does not exist or is not attachable.")
            : QueryResponse.FromXml(xml =>
            {
                xml.Start("PolicyVersion");
                xml.Element("Document", IamConventions.Escape(policy.Document));
                xml.Element("VersionId", ManagedPolicy.OnlyVersion);
                xml.Element("IsDefaultVersion", true);
                xml.Time("CreateDate", policy.CreatedAt);
                xml.End();
            });
    }

    private async ValueTask<QueryResponse> ListVersionsAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var policy = await GetPolicyAsync(request, cancellationToken);
        return QueryResponse.FromXml(xml =>
        {
            xml.Members("Versions", [policy], static (member, only) =>
            {
                member.Element("VersionId", ManagedPolicy.OnlyVersion);
                member.Element("IsDefaultVersion", true);
                member.Time("CreateDate", only.CreatedAt);
            });
            xml.Page(nextMarker: null);
        });
    }

    private async ValueTask<QueryResponse> ListAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var scope = request.Find("Scope") ?? "All";
        if (scope is not ("All" or "AWS" or "Local"))
        {
            throw QueryRequest.Invalid("Scope", scope, "Member must satisfy enum value set: [All, AWS, Local]");
        }

        var (prefix, attachedOnly) = (request.FindPathPrefix(), request.Find("OnlyAttached") == "true");
        var own = scope == "AWS" ? [] : await metadata.ListIdentitiesAsync(
            request.AccountId, IdentityKind.Policy, after: null, int.MaxValue, cancellationToken);
        var all = (scope == "Local" ? [] : ManagedPolicy.AwsManaged).Concat(own.Select(ManagedPolicy.Of))
            .Where(policy => policy.Path.StartsWith(prefix, StringComparison.Ordinal) && (!attachedOnly || policy.Attachments > 0));
        var (page, next) = IamPaginator.Page(request, all, policy => policy.Arn);
        return QueryResponse.FromXml(xml =>
        {
            xml.Members("Policies", page, IdentityXml.Policy);
            xml.Page(next);
        });
    }

    private async ValueTask<QueryResponse> DeleteAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var policy = await GetPolicyAsync(request, cancellationToken);
        if (ManagedPolicy.FindAwsManaged(policy.Arn) is not null)
        {
            return QueryErrors.AccessDenied.WithMessage($"AWS managed policies cannot be deleted: {policy.Arn}");
        }

        return await metadata.DeleteIdentityAsync(
            new DeleteIdentity { Time = time.GetUtcNow(), AccountId = request.AccountId, Kind = IdentityKind.Policy, Name = policy.Name }, policy.Arn, cancellationToken);
    }

    private async ValueTask<ManagedPolicy> GetPolicyAsync(QueryRequest request, CancellationToken cancellationToken)
        => await metadata.GetManagedPolicyAsync(request, cancellationToken);
}
