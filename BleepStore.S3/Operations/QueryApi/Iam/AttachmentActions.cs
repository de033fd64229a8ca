using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authorization;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>IAM policy attachment actions: https://docs.aws.amazon.com/IAM/latest/APIReference/API_AttachUserPolicy.html</summary>
internal sealed class AttachmentActions(IMetadataStore metadata, TimeProvider time) : IQueryActions
{
    public IEnumerable<QueryAction> Actions =>
        EntityTypes
            .SelectMany(entityType =>
                new[]
                {
                    entityType.Define($"Attach{entityType.TypeName}Policy", AttachAsync) with
                    {
                        HasResult = false,
                    },
                    entityType.Define($"Detach{entityType.TypeName}Policy", DetachAsync) with
                    {
                        HasResult = false,
                    },
                    entityType.Define($"ListAttached{entityType.TypeName}Policies", ListAsync),
                }
            )
            .Append(
                new QueryAction(QueryService.Iam, "ListEntitiesForPolicy", ListEntitiesAsync)
                {
                    Kind = IdentityKind.Policy,
                    Parameter = "PolicyArn",
                }
            );

    private static ImmutableArray<IamEntityType> EntityTypes =>
        [IamEntityType.Group, IamEntityType.Role, IamEntityType.User];

    private async ValueTask<QueryResponse> AttachAsync(
        QueryRequest request,
        IamEntityType entityType,
        CancellationToken cancellationToken
    )
    {
        var name = request.GetName(entityType.Parameter);
        var policy = await metadata.GetManagedPolicyAsync(request, cancellationToken);
        var change = new AttachPolicy(
            policy.Arn,
            ManagedPolicy.FindCustomerManagedName(policy.Arn),
            IamLimits.MaxAttachedPolicies
        );
        return await ChangeAsync(request, entityType, name, change, cancellationToken) switch
        {
            IdentityStatus.LimitExceeded => QueryErrors.LimitExceeded.WithMessage(
                $"Cannot exceed quota for PoliciesPer{entityType.TypeName}: {IamLimits.MaxAttachedPolicies}"
            ),
            var status => CreateResponse(status, entityType, name, policy),
        };
    }

    private async ValueTask<QueryResponse> DetachAsync(
        QueryRequest request,
        IamEntityType entityType,
        CancellationToken cancellationToken
    )
    {
        var name = request.GetName(entityType.Parameter);
        var policy = await metadata.GetManagedPolicyAsync(request, cancellationToken);
        var status = await ChangeAsync(
            request,
            entityType,
            name,
            new DetachPolicy(policy.Arn, ManagedPolicy.FindCustomerManagedName(policy.Arn)),
            cancellationToken
        );
        return CreateResponse(status, entityType, name, policy);
    }

    private async ValueTask<QueryResponse> ListAsync(
        QueryRequest request,
        IamEntityType entityType,
        CancellationToken cancellationToken
    )
    {
        var name = request.GetName(entityType.Parameter);
        var prefix = request.FindPathPrefix();
        if (
            await metadata.FindIdentityAsync(request.AccountId, entityType.Kind, name, cancellationToken)
            is not { } identity
        )
        {
            return IamConventions.NotFound(entityType.Kind, name);
        }

        var attached = identity
            .AttachedPolicies.Select(arn => (Arn: arn, Parsed: IdentityArn.TryParse(arn)))
            .Where(policy => policy.Parsed is { } parsed && parsed.Path.StartsWith(prefix, StringComparison.Ordinal));
        var (page, next) = IamPaginator.Page(request, attached, policy => policy.Arn);
        return QueryResponse.FromXml(xml =>
        {
            xml.Members("AttachedPolicies", page, static (member, policy) =>
            {
                member.Element("PolicyName", policy.Parsed?.Name ?? "");
                member.Element("PolicyArn", policy.Arn);
            });
            xml.Page(next);
        });
    }

    // A policy does not record which users, groups and roles it is attached to. Each page of results therefore requires a scan of all
    // users, groups and roles in the account. The cost is acceptable because this action is rarely called.
    private async ValueTask<QueryResponse> ListEntitiesAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var policy = await metadata.GetManagedPolicyAsync(request, cancellationToken);
        var filter = request.Find("EntityFilter");
        var prefix = request.FindPathPrefix();
        if (filter is not (null or "User" or "Group" or "Role" or "LocalManagedPolicy" or "AWSManagedPolicy"))
        {
            throw QueryRequest.Invalid(
                "EntityFilter",
                filter,
                "Member must satisfy enum value set: [User, Role, Group, LocalManagedPolicy, AWSManagedPolicy]"
            );
        }

        var attached = new List<IdentityRecord>();
        ImmutableArray<IamEntityType> searched = request.FiltersByPermissionsBoundary() ? [] : EntityTypes;
        foreach (
            var entityType in searched.Where(entityType =>
                filter is null or "LocalManagedPolicy" or "AWSManagedPolicy" || filter == entityType.TypeName
            )
        )
        {
            attached.AddRange(
                await metadata
                    .EnumerateIdentitiesAsync(request.AccountId, entityType.Kind, after: null, cancellationToken)
                    .Where(identity =>
                        identity.AttachedPolicies.Contains(policy.Arn)
                        && identity.Path.StartsWith(prefix, StringComparison.Ordinal)
                    )
                    .Select(identity => identity.WithoutDocuments())
                    .ToListAsync(cancellationToken)
            );
        }

        var (page, next) = IamPaginator.Page(request, attached, identity =>
            $"{IamConventions.NameOf(identity.Kind)}/{identity.Name}"
        );
        return QueryResponse.FromXml(xml =>
        {
            foreach (var entityType in EntityTypes)
            {
                xml.Members(
                    $"Policy{entityType.TypeName}s",
                    page.Where(identity => identity.Kind == entityType.Kind),
                    (member, identity) =>
                    {
                        member.Element(entityType.Parameter, identity.Name);
                        member.Element(entityType.TypeName + "Id", identity.Id);
                    }
                );
            }

            xml.Page(next);
        });
    }

    private static QueryResponse CreateResponse(
        IdentityStatus status,
        IamEntityType entityType,
        string name,
        ManagedPolicy policy
    ) =>
        status == IdentityStatus.PartMissing
            ? QueryErrors.NoSuchEntity.WithMessage($"Policy {policy.Arn} was not found.")
        : IamConventions.ToError(status, entityType.Kind, name) is { } error ? error
        : QueryResponse.Success;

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
}
