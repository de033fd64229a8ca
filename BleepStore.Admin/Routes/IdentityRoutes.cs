using System.Text.Json.Serialization;
using BleepStore.Configuration.Values;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Operations.QueryApi.Iam;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>
/// Routes under <c>/admin/users</c>, <c>/admin/groups</c> and <c>/admin/accounts</c>. The <c>account</c> parameter takes a canonical ID or account
/// number and defaults to the root account.
/// </summary>
internal sealed class IdentityRoutes(
    IMetadataStore metadata,
    CredentialStore credentials,
    IdentityEditor identities,
    AdminAccounts accounts,
    ServerDeclarations declarations,
    KeyUsage usage,
    TimeProvider time
) : IAdminRoutes
{
    private const int DefaultPageSize = 100;
    private const int MaxPageSize = 1000;

    private static readonly AdminParameter GroupName = RequiredText("name", "Name of the group.");

    public static readonly AdminRoute<AccountPage> ListAccounts = new("GET /admin/accounts", "List the accounts.")
    {
        Query = [Limit, After],
    };

    public static readonly AdminRoute<UserPage> ListUsers = new("GET /admin/users", "List an account's users.")
    {
        Query = [Account, Limit, After],
    };

    public static readonly AdminRoute<GroupPage> ListGroups = new("GET /admin/groups", "List an account's groups.")
    {
        Query = [Account, Limit, After],
    };

    public static readonly AdminRoute<KeyList> ListUserKeys = new(
        "GET /admin/users/{user}/keys",
        "List a user's access keys."
    )
    {
        Query = [Account],
    };

    public static readonly AdminRoute<NewKey> CreateUserKey = new(
        "POST /admin/users/{user}/keys",
        "Create an access key. Only this response has its secret."
    )
    {
        Query =
        [
            Account,
            Text("label", "What the key is for."),
            Text("expires", "How long the key works, such as 90d."),
        ],
        Statuses = [StatusCodes.Status201Created],
    };

    public static readonly AdminRoute<NoContent> AddUserToGroup = new(
        "PUT /admin/users/{user}/groups",
        "Add a user to a group."
    )
    {
        Query = [GroupName, Account],
    };

    public static readonly AdminRoute<NoContent> RemoveUserFromGroup = new(
        "DELETE /admin/users/{user}/groups",
        "Remove a user from a group."
    )
    {
        Query = [GroupName, Account],
    };

    public IEnumerable<BoundRoute> Routes =>
        [
            new(ListAccounts, ListAccountsAsync),
            new(ListUsers, (request, token) => ListAsync(request, IdentityKind.User, token)),
            new(ListGroups, (request, token) => ListAsync(request, IdentityKind.Group, token)),
            new(ListUserKeys, ListKeysAsync),
            new(CreateUserKey, CreateKeyAsync),
            new(AddUserToGroup, (request, token) =>
                SetGroupAsync(request, name => new JoinGroup(name, IamLimits.MaxGroupsPerUser), token)
            ),
            new(RemoveUserFromGroup, (request, token) => SetGroupAsync(request, name => new LeaveGroup(name), token)),
            .. RoutesOf(IdentityDefinitions.Users, IdentityKind.User),
            .. RoutesOf(IdentityDefinitions.Groups, IdentityKind.Group),
        ];

    private IEnumerable<BoundRoute> RoutesOf(IdentityDefinitions routes, IdentityKind kind) =>
        [
            new(routes.Create, (request, token) => CreateAsync(request, kind, token)),
            new(routes.Get, (request, token) => GetAsync(request, kind, token)),
            new(routes.Delete, (request, token) => DeleteAsync(request, kind, token)),
            new(routes.SetStatus, (request, token) => SetStatusAsync(request, kind, token)),
        ];

    private async ValueTask<AdminResponse> ListAccountsAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var limit = AdminPipeline.ParseLimit(request.Query("limit"), DefaultPageSize, MaxPageSize);
        var page = await metadata.ListAccountsAsync(request.Query("after"), limit + 1, cancellationToken);
        var views = await page.Take(limit).ToAsyncEnumerable().Select(ViewAccountAsync).ToArrayAsync(cancellationToken);
        return AdminResponse.Ok(new AccountPage(views, page.Length > limit ? page[limit - 1].Id : null));
    }

    private async ValueTask<AccountView> ViewAccountAsync(AccountRecord account, CancellationToken cancellationToken)
    {
        var root = await metadata.FindIdentityAsync(account.Id, IdentityKind.AccountRoot, "", cancellationToken);
        var source = root is null ? null : await declarations.FindSourceAsync(root, cancellationToken);
        return new AccountView(
            account.Id,
            AccountNumber.Of(account.Id),
            account.DisplayName,
            account.Email,
            root is not { IsDisabled: true },
            source
        );
    }

    private async ValueTask<IdentityView> ViewAsync(IdentityRecord identity, CancellationToken cancellationToken)
    {
        var source = await declarations.FindSourceAsync(identity, cancellationToken);
        return AdminIdentity.View(identity) with { DeclaredIn = source };
    }

    private async ValueTask<IdentityView> ViewWithUseAsync(IdentityRecord identity, CancellationToken cancellationToken)
    {
        var keys = await identities
            .EnumerateKeysAsync(identity, cancellationToken)
            .Select(ViewKeyAsync)
            .ToListAsync(cancellationToken);
        var lastUsed = keys.Max(key => key.LastUsed);
        return await ViewAsync(identity, cancellationToken) with
        {
            LastUsed = lastUsed,
            UnusedSince = lastUsed is null ? keys.Min(key => key.UnusedSince) : null,
        };
    }

    private async ValueTask<KeyView> ViewKeyAsync(CredentialRecord key, CancellationToken cancellationToken)
    {
        var (lastUsed, unusedSince) = await usage.FindAsync(key, cancellationToken);
        return new KeyView(
            key.AccessKey,
            key.Active,
            key.CreatedAt,
            key.ExpiresAt,
            key.Name,
            lastUsed,
            unusedSince,
            declarations.FindSource(key)
        );
    }

    private static string? FindLabel(AdminRequest request) =>
        request.Query("label") is { } label && !AccessKeys.IsLabel(label)
            ? throw new AdminException(AdminResponse.BadRequest("label must have 1 to 128 visible characters."))
            : request.Query("label");

    private static TimeSpan? FindLifetime(AdminRequest request) =>
        request.Query("expires") switch
        {
            null => null,
            var text
                when Durations.TryParse(text, out var lifetime)
                    && lifetime > TimeSpan.Zero
                    && lifetime.TotalDays <= 36_500 => lifetime,
            _ => throw new AdminException(AdminResponse.BadRequest("expires must be a duration such as 12h or 90d.")),
        };

    private async ValueTask<AdminResponse> ListAsync(
        AdminRequest request,
        IdentityKind kind,
        CancellationToken cancellationToken
    )
    {
        var limit = AdminPipeline.ParseLimit(request.Query("limit"), DefaultPageSize, MaxPageSize);
        var account = await accounts.GetIdAsync(request, cancellationToken);
        var page = await metadata
            .EnumerateIdentitiesAsync(account, kind, request.Query("after"), cancellationToken)
            .Take(limit + 1)
            .Select(ViewWithUseAsync)
            .ToArrayAsync(cancellationToken);
        var items = page.Take(limit).ToArray();
        var next = page.Length > limit ? page[limit - 1].Name : null;
        return AdminResponse.Ok(kind == IdentityKind.User ? new UserPage(items, next) : new GroupPage(items, next));
    }

    private async ValueTask<AdminResponse> CreateAsync(
        AdminRequest request,
        IdentityKind kind,
        CancellationToken cancellationToken
    )
    {
        var account = await accounts.GetIdAsync(request, cancellationToken);
        var body = await request.ReadJsonAsync<NewIdentity>(cancellationToken);
        if (!IamNames.IsName(body.Name, kind == IdentityKind.User ? IamLimits.MaxUserName : IamLimits.MaxName))
        {
            return AdminResponse.BadRequest(
                "name must have 1 to 64 characters for a user, or 1 to 128 for a group. Use only letters, digits and + = , . @ _ -"
            );
        }

        if (body.Path is { } path && !IamNames.IsPath(path))
        {
            return AdminResponse.BadRequest("path must begin and end with a slash.");
        }

        var identity = new IdentityRecord
        {
            AccountId = account,
            Kind = kind,
            Name = body.Name,
            Id = IdentityIds.Create(kind),
            Path = body.Path ?? "/",
            CreatedAt = time.GetUtcNow(),
            Origin = CredentialOrigin.Admin,
        };
        var status = await metadata.ExecuteAsync(IamConventions.CreateCommand(identity), cancellationToken);
        return status == IdentityStatus.Done
            ? AdminResponse.Created(AdminIdentity.View(identity))
            : AdminIdentity.ToError(status, kind, body.Name);
    }

    private async ValueTask<AdminResponse> GetAsync(
        AdminRequest request,
        IdentityKind kind,
        CancellationToken cancellationToken
    )
    {
        var account = await accounts.GetIdAsync(request, cancellationToken);
        return await metadata.FindIdentityAsync(account, kind, request.Argument, cancellationToken) is { } identity
            ? AdminResponse.Ok(await ViewAsync(identity, cancellationToken))
            : AdminIdentity.ToError(IdentityStatus.Missing, kind, request.Argument);
    }

    private async ValueTask<AdminResponse> DeleteAsync(
        AdminRequest request,
        IdentityKind kind,
        CancellationToken cancellationToken
    )
    {
        var account = await accounts.GetIdAsync(request, cancellationToken);
        if (
            request.Query("force") is "true" or ""
            && await metadata.FindIdentityAsync(account, kind, request.Argument, cancellationToken) is { } identity
            && await identities.RemoveDependenciesAsync(identity, cancellationToken) is { } conflict
        )
        {
            return AdminResponse.Conflict(conflict);
        }

        var status = await identities.DeleteAsync(account, kind, request.Argument, cancellationToken);
        return status == IdentityStatus.Done
            ? AdminResponse.NoContent
            : AdminIdentity.ToError(status, kind, request.Argument);
    }

    private async ValueTask<AdminResponse> SetStatusAsync(
        AdminRequest request,
        IdentityKind kind,
        CancellationToken cancellationToken
    )
    {
        var account = await accounts.GetIdAsync(request, cancellationToken);
        var body = await request.ReadJsonAsync<CredentialRoutes.NewStatus>(cancellationToken);
        var status = await identities.ChangeAsync(
            account,
            kind,
            request.Argument,
            new ChangeAccess { IsDisabled = !body.Active },
            cancellationToken
        );
        return status == IdentityStatus.Done
            ? AdminResponse.NoContent
            : AdminIdentity.ToError(status, kind, request.Argument);
    }

    private async ValueTask<AdminResponse> ListKeysAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var account = await accounts.GetIdAsync(request, cancellationToken);
        if (
            await metadata.FindIdentityAsync(account, IdentityKind.User, request.Argument, cancellationToken)
            is not { } user
        )
        {
            return AdminIdentity.ToError(IdentityStatus.Missing, IdentityKind.User, request.Argument);
        }

        return AdminResponse.Ok(
            new KeyList(
                await identities
                    .EnumerateKeysAsync(user, cancellationToken)
                    .Select(ViewKeyAsync)
                    .ToArrayAsync(cancellationToken)
            )
        );
    }

    private async ValueTask<AdminResponse> CreateKeyAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var account = await accounts.GetIdAsync(request, cancellationToken);
        if (
            await metadata.FindIdentityAsync(account, IdentityKind.User, request.Argument, cancellationToken)
            is not { } user
        )
        {
            return AdminIdentity.ToError(IdentityStatus.Missing, IdentityKind.User, request.Argument);
        }

        var (credential, secret) = credentials.Generate(user, user.Name);
        credential = credential with
        {
            Name = FindLabel(request),
            ExpiresAt = credential.CreatedAt + FindLifetime(request),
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
        request.Audit.Details.Add(("NewAccessKey", status == IdentityStatus.Done ? credential.AccessKey : null));
        if (status == IdentityStatus.LimitExceeded)
        {
            return AdminResponse.Conflict(
                $"The user {user.Name} has reached the limit of {IamLimits.MaxAccessKeys} access keys, including disabled ones. Delete one first."
            );
        }

        return status == IdentityStatus.Done
            ? AdminResponse.Created(
                new NewKey(user.Name, credential.AccessKey, secret, credential.CreatedAt, credential.ExpiresAt)
            )
            : AdminIdentity.ToError(status, IdentityKind.User, user.Name);
    }

    private async ValueTask<AdminResponse> SetGroupAsync(
        AdminRequest request,
        Func<string, IdentityChange> change,
        CancellationToken cancellationToken
    )
    {
        var account = await accounts.GetIdAsync(request, cancellationToken);
        var group = request.Query("name")
            ?? throw new AdminException(AdminResponse.BadRequest("name must be the name of a group."));
        var status = await identities.ChangeAsync(
            account,
            IdentityKind.User,
            request.Argument,
            change(group),
            cancellationToken
        );
        return status switch
        {
            IdentityStatus.Done => AdminResponse.NoContent,
            IdentityStatus.PartMissing => AdminIdentity.ToError(IdentityStatus.Missing, IdentityKind.Group, group),
            _ => AdminIdentity.ToError(status, IdentityKind.User, request.Argument),
        };
    }

    /// <summary>A request to create a user or group.</summary>
    internal sealed record NewIdentity(string Name, string? Path = null);

    internal sealed record AccountView(
        string Id,
        string Number,
        string DisplayName,
        string? Email,
        bool Active,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? DeclaredIn = null
    );

    internal sealed record AccountPage(AccountView[] Accounts, string? NextAfter);

    internal sealed record UserPage(IdentityView[] Users, string? NextAfter);

    internal sealed record GroupPage(IdentityView[] Groups, string? NextAfter);

    internal sealed record KeyView(
        string AccessKey,
        bool Active,
        DateTimeOffset CreatedAt,
        DateTimeOffset? ExpiresAt,
        string? Label,
        DateTimeOffset? LastUsed,
        DateTimeOffset? UnusedSince,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? DeclaredIn = null
    );

    internal sealed record KeyList(KeyView[] Keys);

    internal sealed record NewKey(
        string User,
        string AccessKey,
        string SecretKey,
        DateTimeOffset CreatedAt,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DateTimeOffset? ExpiresAt = null
    );
}
