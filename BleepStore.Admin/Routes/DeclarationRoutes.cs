using System.Text;
using System.Text.Json;
using BleepStore.Admin.Accounts;
using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Maintenance.Background;
using BleepStore.Metadata;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Rules.Clones;
using BleepStore.S3.Rules.Replication;

namespace BleepStore.Admin.Routes;

/// <summary>The routes behind <c>config apply</c> and <c>config export</c>.</summary>
internal sealed class DeclarationRoutes(
    IMetadataStore metadata, RootKey rootKey, BleepStoreOptions options, RootAccount root, RemoteTargets targets, CloneGuard clones,
    ReplicationChanges changes, AuditLog audit, NodeBoot boot, TimeProvider time) : IAdminRoutes
{
    public const string ApplyPath = "/admin/config/apply";
    public const string ExportPath = "/admin/config/export";
    public const int MaxBodyBytes = 24 << 20;

    // The feature level of the first release that tells applied entries from configured ones.
    private const int RequiredLevel = 2;

    private readonly Lock _auditLock = new();
    private int _isApplying;

    // Secrets need POST, so that the audit log records who has read them.
    public IEnumerable<AdminRoute> Routes =>
    [
        new("POST", ApplyPath, ApplyAsync) { MaxBodyBytes = MaxBodyBytes },
        new("GET", ExportPath, (_, _) => ValueTask.FromResult(Export(includesSecrets: false))),
        new("POST", ExportPath, async (request, token) =>
        {
            _ = await request.ReadBytesAsync(token);
            return Export(includesSecrets: true);
        }),
    ];

    private static ApplyRequest Parse(byte[] body)
    {
        try
        {
            return JsonSerializer.Deserialize(body, AdminJson.Default.ApplyRequest) is { } sent
                && sent.Settings.All(setting => setting is not null && DeclaredKeys.IsDeclared(setting.Key.Replace('.', ':')))
                ? sent
                : throw new AdminException(AdminResponse.BadRequest("Only users, groups, policies, roles, providers, targets and buckets can be applied."));
        }
        catch (JsonException e)
        {
            throw new AdminException(AdminResponse.BadRequest("The body must have settings, a list of objects with a key, a value and a source."), e);
        }
    }

    private AdminResponse Export(bool includesSecrets) => AdminResponse.Lines(token
        => new DeclarationExport(metadata, includesSecrets ? rootKey : null, targets, options, root.Id).ReadAsync(token)
            .Select(item => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(item.ToJsonString())));

    // One request at a time bounds the memory, and two plans would undo each other's changes.
    private async ValueTask<AdminResponse> ApplyAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _isApplying, 1) == 1)
        {
            return AdminResponse.Conflict("Another file is being applied. Try again when it has finished.");
        }

        try
        {
            return await RunAsync(request, cancellationToken);
        }
        catch (ConfigurationException e)
        {
            return AdminResponse.BadRequest(e.Message);
        }
        finally
        {
            Volatile.Write(ref _isApplying, 0);
        }
    }

    private async ValueTask<AdminResponse> RunAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var (isDryRun, prunes) = (request.Flag("dry_run"), request.Flag("prune"));
        var sent = Parse(await request.ReadBytesAsync(cancellationToken));
        if (metadata.IsShared
            && (await metadata.ListServersAsync(cancellationToken)).Servers.FirstOrDefault(each => each.FeatureLevel < RequiredLevel) is { } old)
        {
            return AdminResponse.Conflict($"The server {old.Name} runs a release without 'config apply'. Upgrade every server of the store.");
        }

        var values = new Dictionary<string, SourcedValue>(StringComparer.OrdinalIgnoreCase);
        foreach (var (key, value, source) in sent.Settings)
        {
            values[key.Replace('.', ':')] = new(value, source);
        }

        var mode = new ApplyMode(options, sent.FileHash is { } hash && hash == DeclarationFile.FindHash(options.ConfigurationFile), prunes);
        var scope = new DeclarationScope(metadata, rootKey, ConfigurationLoader.ReplaceDeclared(options, values), root.Id, clones, time, mode);
        var applier = new DeclarationApplier(scope)
        {
            OnChanged = change => Audit(request.Audit, change),

            // The server's own file replaces the configuration that the other servers have, as a restart with it would.
            MayExecute = async (plan, token) =>
            {
                var isNewer = mode.IsServerFile && plan.Errors.Count == 0 && plan.Changes.Any();
                _ = await new DeclarationRollout(scope, boot.Boot).FindNewerServerAsync(claims: isNewer, token);
                return true;
            },
        };
        try
        {
            return AdminResponse.Ok(isDryRun ? await applier.CompareAsync(cancellationToken) : (await applier.ApplyAsync(cancellationToken))!);
        }
        finally
        {
            if (!isDryRun)
            {
                changes.Notify();
            }
        }
    }

    // One audit record cannot hold thousands of names, so each change gets its own record with the same request ID.
    private void Audit(AuditRecord request, DeclaredChange change)
    {
        lock (_auditLock)
        {
            var record = request.CreateRelated();
            (record.Resource, record.Status) = (change.Subject, StatusCodes.Status200OK);
            record.Details.Add(("change", change.Action));
            audit.Write(record);
        }
    }

    /// <summary>The declared settings of a file, with the content of the files that it names.</summary>
    /// <param name="FileHash">Lets the server recognize its own configuration file.</param>
    internal sealed record ApplyRequest(DeclaredSetting[] Settings, string? FileHash = null);
}
