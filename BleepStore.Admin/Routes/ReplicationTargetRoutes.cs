using System.Text.Json.Serialization;
using BleepStore.Configuration.Declarations;
using BleepStore.Metadata;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>Manages the remote targets of bucket replication. No response contains a secret key.</summary>
internal sealed class ReplicationTargetRoutes(
    IMetadataStore metadata,
    RemoteTargets targets,
    RootAccount root,
    ServerDeclarations declarations
) : IAdminRoutes
{
    public static readonly AdminRoute<TargetList> ListTargets = new(
        "GET /admin/replication/targets",
        "List the remote targets, without their secret keys."
    );

    public static readonly AdminRoute<NewTarget, RemoteTarget> PutTarget = new(
        "PUT /admin/replication/targets/{target}",
        "Define a remote target."
    )
    {
        Query = [Flag("replace", "Replace an existing target.")],
        AuditedFields = ["access_key", "bucket"],
    };

    public static readonly AdminRoute<NoContent> DeleteTarget = new(
        "DELETE /admin/replication/targets/{target}",
        "Remove a remote target."
    )
    {
        Query = [Flag("force", "Remove it even if a rule uses it.")],
    };

    public IEnumerable<BoundRoute> Routes =>
        [new(ListTargets, ListAsync), new(PutTarget, PutAsync), new(DeleteTarget, DeleteAsync)];

    private async ValueTask<AdminResponse> ListAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var all = await targets.ListAsync(cancellationToken).ToArrayAsync(cancellationToken);
        var sources = all.Select(target =>
                KeyValuePair.Create(target.Name, declarations.FindSource(Subjects.Target(target.Name)))
            )
            .Where(source => source.Value is not null)
            .ToDictionary(StringComparer.Ordinal);
        return AdminResponse.Ok(new TargetList(all, sources.Count == 0 ? null : sources));
    }

    private async ValueTask<AdminResponse> PutAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var sent = await request.ReadJsonAsync<NewTarget>(cancellationToken);
        var accounts = await ResolveRootAsync(sent.Accounts ?? [root.Id], cancellationToken);
        var target = new RemoteTarget(request.Argument, sent.Url, sent.AccessKey, accounts)
        {
            Region = sent.Region ?? RemoteTarget.DefaultRegion,
            Bucket = sent.Bucket,
            Protocol = sent.Protocol ?? RemoteTarget.AutoProtocol,
            AllowUnversioned = sent.AllowUnversioned,
            AllowUnencrypted = sent.AllowUnencrypted,
            AllowUnlocked = sent.AllowUnlocked,
            RecheckSeconds = sent.RecheckSeconds ?? RemoteTarget.DefaultRecheckSeconds,
            CaCertificate = sent.CaCertificate,
        };
        if ((target.FindProblem() ?? target.FindUnusedCertificate()) is { } invalid)
        {
            return AdminResponse.BadRequest(invalid);
        }

        foreach (var account in target.Accounts.Where(account => account != "*" && !AccountNumber.IsNumber(account)))
        {
            if (await metadata.FindAccountAsync(account, cancellationToken) is null)
            {
                return AdminResponse.BadRequest($"The account {account} does not exist.");
            }
        }

        request.Audit.Details.AddRange([("url", target.Url), ("accounts", string.Join(',', target.Accounts))]);
        return await targets.PutAsync(target, sent.SecretKey, request.Flag("replace"), cancellationToken) is { } problem
            ? AdminResponse.Conflict(problem)
            : AdminResponse.Ok(target);
    }

    // An account with the ID "root" takes precedence over the alias.
    private async Task<string[]> ResolveRootAsync(string[] accounts, CancellationToken cancellationToken) =>
        await metadata.FindAccountAsync(Declaration.RootAlias, cancellationToken) is null
            ? Array.ConvertAll(accounts, account => account == Declaration.RootAlias ? root.Id : account)
            : accounts;

    private async ValueTask<AdminResponse> DeleteAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var name = request.Argument;
        if (!request.Flag("force") && await targets.FindUserAsync(name, cancellationToken) is { } user)
        {
            return AdminResponse.Conflict(
                $"The bucket {user.Name} replicates to the target {name}. Delete its rules first, or force the removal."
            );
        }

        return await targets.RemoveAsync(name, cancellationToken)
            ? AdminResponse.NoContent
            : AdminResponse.NotFound($"The target {name} does not exist.");
    }

    /// <summary>The body of a request that defines a target. See <see cref="RemoteTarget"/>.</summary>
    internal sealed record NewTarget(
        string Url,
        string AccessKey,
        string SecretKey,
        string[]? Accounts = null,
        string? Region = null,
        string? Bucket = null,
        string? Protocol = null,
        bool AllowUnversioned = false,
        bool AllowUnencrypted = false,
        bool AllowUnlocked = false,
        int? RecheckSeconds = null,
        string? CaCertificate = null
    );

    internal sealed record TargetList(
        RemoteTarget[] Targets,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
            Dictionary<string, string?>? DeclaredIn = null
    );
}
