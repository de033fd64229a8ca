using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>IAM user actions: https://docs.aws.amazon.com/IAM/latest/APIReference/API_CreateUser.html</summary>
internal sealed class UserActions(IMetadataStore metadata, IamPaginator pages, TimeProvider time) : IQueryActions
{
    private const string Name = "UserName";

    private static readonly IamEntityType Entity = IamEntityType.User;

    public IEnumerable<QueryAction> Actions =>
        [
            Entity.Define("CreateUser", CreateAsync) with
            {
                TagAction = "TagUser",
            },
            Entity.Define("GetUser", GetAsync),
            Entity.Define("ListUsers", ListAsync) with
            {
                Kind = null,
            },
            Entity.Define("UpdateUser", UpdateAsync) with
            {
                HasResult = false,
                NewName = "NewUserName",
            },
            Entity.Define("DeleteUser", DeleteAsync) with
            {
                HasResult = false,
            },
        ];

    private async ValueTask<QueryResponse> CreateAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        request.RejectPermissionsBoundary();
        var user = new IdentityRecord
        {
            AccountId = request.AccountId,
            Kind = IdentityKind.User,
            Name = request.GetName(Name, IamLimits.MaxUserName),
            Id = IdentityIds.Create(IdentityKind.User),
            Path = request.FindPath("Path", "/")!,
            Tags = request.Tags(IamLimits.MaxTags),
            CreatedAt = time.GetUtcNow(),
            Origin = CredentialOrigin.Admin,
        };
        var status = await metadata.ExecuteAsync(IamConventions.CreateCommand(user), cancellationToken);
        return IamConventions.ToCreateError(status, user) is { } error
            ? error
            : QueryResponse.FromXml(xml =>
            {
                xml.Start("User");
                IdentityXml.UserWithTags(xml, user);
                xml.End();
            });
    }

    private async ValueTask<QueryResponse> GetAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        if (request.FindName(Name) is not { } name)
        {
            if (request.Caller is { User: null, HasFullAccountAccess: true } root)
            {
                return await GetRootAsync(root, cancellationToken);
            }

            name = request.Caller.User
                ?? throw new QueryException(
                    QueryErrors.ValidationError.WithMessage(
                        "Must specify userName when calling with non-User credentials"
                    )
                );
        }

        if (
            await metadata.FindIdentityAsync(request.AccountId, IdentityKind.User, name, cancellationToken)
            is not { } user
        )
        {
            return IamConventions.NotFound(IdentityKind.User, name);
        }

        return QueryResponse.FromXml(xml =>
        {
            xml.Start("User");
            IdentityXml.UserWithTags(xml, user);
            xml.End();
        });
    }

    private async ValueTask<QueryResponse> GetRootAsync(
        Authentication.Signatures.Caller.Account root,
        CancellationToken cancellationToken
    )
    {
        var record = await metadata.FindIdentityAsync(root.AccountId, IdentityKind.AccountRoot, "", cancellationToken);
        return QueryResponse.FromXml(xml =>
        {
            xml.Start("User");
            xml.Element("Path", "/");
            xml.Element("UserName", root.DisplayName);
            xml.Element("UserId", root.AccountNumber);
            xml.Element("Arn", IdentityArn.ForRoot(root.AccountNumber));
            xml.Time("CreateDate", record?.CreatedAt ?? default);
            xml.End();
        });
    }

    private async ValueTask<QueryResponse> ListAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var prefix = request.FindPathPrefix();
        var (users, next) = await pages.ListAsync(
            request,
            IdentityKind.User,
            user => user.Path.StartsWith(prefix, StringComparison.Ordinal),
            cancellationToken
        );
        return QueryResponse.FromXml(xml =>
        {
            xml.Members("Users", users, IdentityXml.User);
            xml.Page(next);
        });
    }

    private async ValueTask<QueryResponse> UpdateAsync(QueryRequest request, CancellationToken cancellationToken)
    {
        var name = request.GetName(Name);
        var newName = request.FindName("NewUserName", IamLimits.MaxUserName) ?? name;
        var newPath = request.FindPath("NewPath", fallback: null);
        if (
            newName != name
            && await metadata.FindIdentityAsync(request.AccountId, IdentityKind.User, name, cancellationToken)
                is { Origin: CredentialOrigin.Configuration or CredentialOrigin.Applied }
        )
        {
            return QueryErrors.UnmodifiableEntity;
        }

        var rename = new RenameIdentity
        {
            Time = time.GetUtcNow(),
            AccountId = request.AccountId,
            Kind = IdentityKind.User,
            Name = name,
            NewName = newName,
            NewPath = newPath,
        };
        return await metadata.RenameEntityAsync(rename, cancellationToken);
    }

    private ValueTask<QueryResponse> DeleteAsync(QueryRequest request, CancellationToken cancellationToken) =>
        metadata.DeleteEntityAsync(request, Entity, time.GetUtcNow(), cancellationToken);
}
