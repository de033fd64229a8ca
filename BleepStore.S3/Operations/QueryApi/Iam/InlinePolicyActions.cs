using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>IAM inline policy actions: https://docs.aws.amazon.com/IAM/latest/APIReference/API_PutUserPolicy.html</summary>
internal sealed class InlinePolicyActions(IMetadataStore metadata, TimeProvider time) : IQueryActions
{
    private const string Policy = "PolicyName";

    public IEnumerable<QueryAction> Actions =>
        new[] { IamEntityType.User, IamEntityType.Group, IamEntityType.Role }.SelectMany(entityType =>
            new[]
            {
                entityType.Define($"Put{entityType.TypeName}Policy", PutAsync) with
                {
                    HasResult = false,
                },
                entityType.Define($"Get{entityType.TypeName}Policy", GetAsync),
                entityType.Define($"List{entityType.TypeName}Policies", ListAsync),
                entityType.Define($"Delete{entityType.TypeName}Policy", DeleteAsync) with
                {
                    HasResult = false,
                },
            }
        );

    private async ValueTask<QueryResponse> PutAsync(
        QueryRequest request,
        IamEntityType entityType,
        CancellationToken cancellationToken
    )
    {
        var name = request.GetName(entityType.Parameter);
        var policy = request.GetName(Policy);
        var change = new SetInlinePolicy(
            policy,
            request.GetDocument("PolicyDocument", PolicyKind.Identity),
            entityType.MaxCharacters
        );
        var status = await ChangeAsync(request, entityType, name, change, cancellationToken);
        return status == IdentityStatus.LimitExceeded
                ? QueryErrors.LimitExceeded.WithMessage(
                    $"Maximum policy size of {entityType.MaxCharacters} bytes exceeded for {IamConventions.NameOf(entityType.Kind)} {name}"
                )
            : IamConventions.ToError(status, entityType.Kind, name) is { } error ? error
            : QueryResponse.Success;
    }

    private async ValueTask<QueryResponse> GetAsync(
        QueryRequest request,
        IamEntityType entityType,
        CancellationToken cancellationToken
    )
    {
        var policy = request.GetName(Policy);
        var identity = await GetEntityAsync(request, entityType, cancellationToken);
        return !identity.InlinePolicies.TryGetValue(policy, out var document)
            ? NoSuchPolicy(entityType, policy)
            : QueryResponse.FromXml(xml =>
            {
                xml.Element(entityType.Parameter, identity.Name);
                xml.Element(Policy, policy);
                xml.Element("PolicyDocument", IamConventions.Escape(document));
            });
    }

    private async ValueTask<QueryResponse> ListAsync(
        QueryRequest request,
        IamEntityType entityType,
        CancellationToken cancellationToken
    )
    {
        var identity = await GetEntityAsync(request, entityType, cancellationToken);
        var (page, next) = IamPaginator.Page(request, identity.InlinePolicies.Keys, name => name);
        return QueryResponse.FromXml(xml =>
        {
            xml.Members("PolicyNames", page, static (member, name) => member.Text(name));
            xml.Page(next);
        });
    }

    private async ValueTask<QueryResponse> DeleteAsync(
        QueryRequest request,
        IamEntityType entityType,
        CancellationToken cancellationToken
    )
    {
        var name = request.GetName(entityType.Parameter);
        var policy = request.GetName(Policy);
        var status = await ChangeAsync(request, entityType, name, new RemoveInlinePolicy(policy), cancellationToken);
        return status == IdentityStatus.PartMissing ? NoSuchPolicy(entityType, policy)
            : IamConventions.ToError(status, entityType.Kind, name) is { } error ? error
            : QueryResponse.Success;
    }

    private async ValueTask<IdentityRecord> GetEntityAsync(
        QueryRequest request,
        IamEntityType entityType,
        CancellationToken cancellationToken
    )
    {
        var name = request.GetName(entityType.Parameter);
        return await metadata.FindIdentityAsync(request.AccountId, entityType.Kind, name, cancellationToken)
            ?? throw new QueryException(IamConventions.NotFound(entityType.Kind, name));
    }

    private ValueTask<IdentityStatus> ChangeAsync(
        QueryRequest request,
        IamEntityType entityType,
        string name,
        IdentityChange change,
        CancellationToken cancellationToken
    ) =>
        metadata.ExecuteAsync(
            new ChangeIdentity
            {
                Time = time.GetUtcNow(),
                AccountId = request.AccountId,
                Kind = entityType.Kind,
                Name = name,
                Change = change,
            },
            cancellationToken
        );

    private static QueryError NoSuchPolicy(IamEntityType entityType, string policy) =>
        QueryErrors.NoSuchEntity.WithMessage(
            $"The {IamConventions.NameOf(entityType.Kind)} policy with name {policy} cannot be found."
        );
}
