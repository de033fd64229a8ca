using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>IAM group and membership actions: https://docs.aws.amazon.com/IAM/latest/APIReference/API_CreateGroup.html</summary>
internal sealed class GroupActions(IMetadataStore metadata, IamPaginator pages, TimeProvider time) : IQueryActions
{
    private const string Name = "GroupName";

    private static readonly IamEntityType Entity = IamEntityType.Group;

    public IEnumerable<QueryAction> Actions =>
        [
            Entity.Define("CreateGroup", CreateAsync),
            Entity.Define("GetGroup", GetAsync),
            Entity.Define("ListGroups", ListAsync) with
            {
                Kind = null,
            },
            Entity.Define("UpdateGroup", UpdateAsync) with
            {
                HasResult = false,
                NewName = "NewGroupName",
            },
            Entity.Define("DeleteGroup", DeleteAsync) with
            {
                HasResult = false,
            },
            Entity.Define("AddUserToGroup", AddUserAsync) with
            {
                HasResult = false,
            },
            Entity.Define("RemoveUserFromGroup", RemoveUserAsync) with
            {
                HasResult = false,
            },
            new(QueryService.Iam, "ListGroupsForUser", ListForUserAsync)
            {
                Kind = IdentityKind.User,
                Parameter = "UserName",
            },
        ];

    private async ValueTask<QueryResponse> CreateAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var group = new IdentityRecord
        {
            AccountId = request.AccountId,
            Kind = IdentityKind.Group,
            Name = request.GetName(Name),
            Id = IdentityIds.Create(IdentityKind.Group),
            Path = request.FindPath("Path", "/")!,
            CreatedAt = time.GetUtcNow(),
            Origin = CredentialOrigin.Admin,
        };
        var status = await metadata.ExecuteAsync(IamConventions.CreateCommand(group), cancellationToken);
        return IamConventions.ToCreateError(status, group) is { } error
            ? error
            : QueryResponse.FromXml(xml =>
            {
                xml.Start("Group");
                IdentityXml.Group(xml, group);
                xml.End();
            });
    }

    private async ValueTask<QueryResponse> GetAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var name = request.GetName(Name);
        if (
            await metadata.FindIdentityAsync(request.AccountId, IdentityKind.Group, name, cancellationToken)
            is not { } group
        )
        {
            return IamConventions.NotFound(IdentityKind.Group, name);
        }

        var (members, next) = await pages.ListAsync(
            request,
            IdentityKind.User,
            user => user.Groups.Contains(group.Name),
            cancellationToken
        );
        return QueryResponse.FromXml(xml =>
        {
            xml.Start("Group");
            IdentityXml.Group(xml, group);
            xml.End();
            xml.Members("Users", members, IdentityXml.User);
            xml.Page(next);
        });
    }

    private async ValueTask<QueryResponse> ListAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var prefix = request.FindPathPrefix();
        var (groups, next) = await pages.ListAsync(
            request,
            IdentityKind.Group,
            group => group.Path.StartsWith(prefix, StringComparison.Ordinal),
            cancellationToken
        );
        return QueryResponse.FromXml(xml =>
        {
            xml.Members("Groups", groups, IdentityXml.Group);
            xml.Page(next);
        });
    }

    private async ValueTask<QueryResponse> UpdateAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var name = request.GetName(Name);
        var newName = request.FindName("NewGroupName") ?? name;
        var rename = new RenameIdentity
        {
            Time = time.GetUtcNow(),
            AccountId = request.AccountId,
            Kind = IdentityKind.Group,
            Name = name,
            NewName = newName,
            NewPath = request.FindPath("NewPath", fallback: null),
        };
        return await metadata.RenameEntityAsync(rename, cancellationToken);
    }

    private ValueTask<QueryResponse> DeleteAsync(QueryRequest request, CancellationToken cancellationToken) =>
        metadata.DeleteEntityAsync(request, Entity, time.GetUtcNow(), cancellationToken);

    private ValueTask<QueryResponse> AddUserAsync(QueryRequest request, CancellationToken cancellationToken) =>
        ChangeUserAsync(request, new JoinGroup(request.GetName(Name), IamLimits.MaxGroupsPerUser), cancellationToken);

    private ValueTask<QueryResponse> RemoveUserAsync(QueryRequest request, CancellationToken cancellationToken) =>
        ChangeUserAsync(request, new LeaveGroup(request.GetName(Name)), cancellationToken);

    private async ValueTask<QueryResponse> ChangeUserAsync(
        QueryRequest request,
        IdentityChange change,
        CancellationToken cancellationToken
    )
    {
        var user = request.GetName("UserName");
        var command = new ChangeIdentity
        {
            Time = time.GetUtcNow(),
            AccountId = request.AccountId,
            Kind = IdentityKind.User,
            Name = user,
            Change = change,
        };
        return await metadata.ExecuteAsync(command, cancellationToken) switch
        {
            IdentityStatus.PartMissing => IamConventions.NotFound(IdentityKind.Group, request.GetName(Name)),
            IdentityStatus.LimitExceeded => QueryErrors.LimitExceeded.WithMessage(
                $"Cannot exceed quota for GroupsPerUser: {IamLimits.MaxGroupsPerUser}"
            ),
            var status => IamConventions.ToError(status, IdentityKind.User, user) is { } error
                ? error
                : QueryResponse.Success,
        };
    }

    private async ValueTask<QueryResponse> ListForUserAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var name = request.GetName("UserName");
        if (
            await metadata.FindIdentityAsync(request.AccountId, IdentityKind.User, name, cancellationToken)
            is not { } user
        )
        {
            return IamConventions.NotFound(IdentityKind.User, name);
        }

        var groups = new List<IdentityRecord>();
        foreach (var group in user.Groups)
        {
            if (
                await metadata.FindIdentityAsync(request.AccountId, IdentityKind.Group, group, cancellationToken) is
                { } found
            )
            {
                groups.Add(found);
            }
        }

        var (page, next) = IamPaginator.Page(request, groups, group => group.Name);
        return QueryResponse.FromXml(xml =>
        {
            xml.Members("Groups", page, IdentityXml.Group);
            xml.Page(next);
        });
    }
}
