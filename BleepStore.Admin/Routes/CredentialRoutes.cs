using System.Text.Json.Serialization;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Rules.Policies;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>Access key routes under <c>/admin/credentials</c>. A secret key is returned only in the response that creates it.</summary>
internal sealed class CredentialRoutes(
    CredentialStore credentials,
    AdminAccounts accounts,
    ServerDeclarations declarations
) : IAdminRoutes
{
    private const int DefaultPageSize = 100;
    private const int MaxPageSize = 1000;
    private const int MaxPolicyCharactersPerPage = 4 << 20;
    private const int MaxNameLength = 128;

    private static readonly AdminParameter Owner = Text("account", "Fail unless the key belongs to this account.");

    public static readonly AdminRoute<CredentialPage> ListCredentials = new(
        "GET /admin/credentials",
        "List the access keys of all accounts."
    )
    {
        Query = [Limit, After],
    };

    public static readonly AdminRoute<NewCredential, CreatedCredential> CreateCredential = new(
        "POST /admin/credentials",
        "Create an access key, and an account unless the body names one."
    )
    {
        AuditedFields = ["access_key", "account", "id"],
        Statuses = [StatusCodes.Status201Created],
    };

    public static readonly AdminRoute<CredentialView> GetCredential = new(
        "GET /admin/credentials/{access_key}",
        "Get an access key."
    )
    {
        Query = [Owner],
    };

    public static readonly AdminRoute<NoContent> DeleteCredential = new(
        "DELETE /admin/credentials/{access_key}",
        "Delete an access key."
    )
    {
        Query = [Owner],
    };

    public static readonly AdminRoute<NewStatus, CredentialView> SetCredentialStatus = new(
        "PUT /admin/credentials/{access_key}/status",
        "Enable or disable an access key."
    )
    {
        Query = [Owner],
    };

    public IEnumerable<BoundRoute> Routes =>
        [
            new(ListCredentials, ListAsync),
            new(CreateCredential, CreateAsync),
            new(GetCredential, GetAsync),
            new(DeleteCredential, DeleteAsync),
            new(SetCredentialStatus, SetStatusAsync),
        ];

    private async ValueTask<AdminResponse> ListAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var limit = AdminPipeline.ParseLimit(request.Query("limit"), DefaultPageSize, MaxPageSize);
        var page = new List<CredentialView>();
        var policyCharacters = 0;
        await foreach (var credential in credentials.EnumerateAsync(request.Query("after"), cancellationToken))
        {
            if (page.Count == limit || policyCharacters >= MaxPolicyCharactersPerPage)
            {
                return AdminResponse.Ok(new CredentialPage([.. page], page[^1].AccessKey));
            }

            var view = View(credential);
            page.Add(view.PolicyTooLarge ? view with { Policy = null } : view);
            policyCharacters += page[^1].Policy?.Length ?? 0;
        }

        return AdminResponse.Ok(new CredentialPage([.. page], NextAfter: null));
    }

    private async ValueTask<AdminResponse> CreateAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var body = await request.ReadJsonAsync<NewCredential>(cancellationToken);
        if (Validate(body) is { } error)
        {
            return AdminResponse.BadRequest(error);
        }

        var (created, secret, conflict) = await credentials.CreateAsync(body, cancellationToken);
        request.Audit.Details.Add(("NewAccessKey", created?.AccessKey));
        return created is null
            ? AdminResponse.Conflict(conflict ?? "")
            : AdminResponse.Created(
                new CreatedCredential(
                    created.AccessKey,
                    secret,
                    created.AccountId,
                    created.PrincipalId,
                    created.DisplayName,
                    created.Active,
                    created.CreatedAt
                )
            );
    }

    private async ValueTask<AdminResponse> GetAsync(AdminRequest request, CancellationToken cancellationToken) =>
        await FindAsync(request, cancellationToken) is { } credential ? AdminResponse.Ok(View(credential)) : Missing;

    private async ValueTask<AdminResponse> DeleteAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        if (await FindAsync(request, cancellationToken) is not { } credential)
        {
            await credentials.AwaitDeletionAsync(request.Argument, cancellationToken);
            return Missing;
        }

        return await credentials.DeleteAsync(credential, cancellationToken) is { } conflict
            ? AdminResponse.Conflict(conflict)
            : AdminResponse.NoContent;
    }

    private async ValueTask<AdminResponse> SetStatusAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var status = await request.ReadJsonAsync<NewStatus>(cancellationToken);
        if (await FindAsync(request, cancellationToken) is not { } credential)
        {
            await credentials.AwaitDeletionAsync(request.Argument, cancellationToken);
            return Missing;
        }

        return
            await credentials.SetActiveAsync(credential, status.Active, KeyAuthority.Operator, cancellationToken)
                is { } conflict
            ? AdminResponse.Conflict(conflict)
            : AdminResponse.Ok(View(credential with { Active = status.Active }));
    }

    /// <summary>Finds the key in the path. If the request has an <c>account</c> parameter, the key must belong to that account.</summary>
    private async ValueTask<CredentialRecord?> FindAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var credential = await credentials.FindAsync(request.Argument, cancellationToken);
        return
            credential is null
            || request.Query("account") is not { } account
            || credential.AccountId == await accounts.GetIdAsync(request, cancellationToken)
            ? credential
            : throw new AdminException(
                AdminResponse.NotFound($"The access key does not belong to the account {account}.")
            );
    }

    private static AdminResponse Missing => AdminResponse.NotFound("The access key does not exist.");

    private CredentialView View(CredentialRecord credential) =>
        new(
            credential.AccessKey,
            credential.AccountId,
            credential.PrincipalId,
            credential.DisplayName,
            credential.Active,
            credential.IsStoreRoot,
            credential.Origin is CredentialOrigin.Admin or CredentialOrigin.Applied ? "admin" : "configuration",
            credential.CreatedAt,
            credential.ExpiresAt,
            credential.Policy,
            credential.Policy?.Length > PolicyLimits.MaxCharacters,
            declarations.FindSource(credential)
        );

    private static string? Validate(NewCredential body)
    {
        if (body.AccessKey is { } accessKey && !AccessKeys.IsAccessKey(accessKey))
        {
            return $"access_key must be {AccessKeys.AllowedAccessKeys}.";
        }

        if (body.SecretKey is { } secret && !AccessKeys.IsSecretKey(secret))
        {
            return $"secret_key must be {AccessKeys.AllowedSecretKeys}.";
        }

        if (IsInvalidName(body.Account))
        {
            return "account must be at most 128 visible characters.";
        }

        if (IsInvalidName(body.Id))
        {
            return "id must be at most 128 visible characters.";
        }

        if (IsInvalidName(body.DisplayName))
        {
            return "display_name must have 1 to 128 characters, and not only spaces.";
        }

        return IsInvalidName(body.Email) ? "email must be at most 128 visible characters." : null;
    }

    private static bool IsInvalidName(string? text) =>
        text is not null
        && (string.IsNullOrWhiteSpace(text) || text.Length > MaxNameLength || text.Any(char.IsControl));

    /// <summary>A request to enable or disable an access key.</summary>
    internal sealed record NewStatus(bool Active);

    internal sealed record CreatedCredential(
        string AccessKey,
        string SecretKey,
        string Account,
        string Id,
        string DisplayName,
        bool Active,
        DateTimeOffset CreatedAt
    );

    internal sealed record CredentialView(
        string AccessKey,
        string Account,
        string Id,
        string DisplayName,
        bool Active,
        bool IsRoot,
        string Origin,
        DateTimeOffset CreatedAt,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DateTimeOffset? ExpiresAt = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Policy = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool PolicyTooLarge = false,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? DeclaredIn = null
    );

    internal sealed record CredentialPage(CredentialView[] Credentials, string? NextAfter);
}
