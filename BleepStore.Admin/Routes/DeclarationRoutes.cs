using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using BleepStore.Admin.Accounts;
using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Configuration.Sources;
using BleepStore.Maintenance.Background;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Clones;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Rules.Replication;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>The routes behind <c>config apply</c> and <c>config export</c>.</summary>
internal sealed class DeclarationRoutes(
    IMetadataStore metadata,
    OpenedStore store,
    ReadOnlyMode readOnly,
    RootKey rootKey,
    BleepStoreOptions options,
    RootAccount root,
    RemoteTargets targets,
    CloneGuard clones,
    ReplicationChanges changes,
    AuditLog audit,
    NodeBoot boot,
    ServerDeclarations declarations,
    AdminAccounts accounts,
    EventIntents events,
    TimeProvider time
) : IAdminRoutes
{
    public const int MaxBodyBytes = 24 << 20;

    private const int MaxSourceLength = 1024;

    public static readonly AdminRoute<ApplyRequest, DeclarationReport> ApplyDeclarations = new(
        "POST /admin/config/apply",
        "Apply declared identities, targets and buckets."
    )
    {
        Query =
        [
            DryRun,
            Text("prune", "true removes the declared identities that the body lacks; own only those of this source."),
            Text("source", "Name under which the store remembers the declarations."),
            Flag("values", "Include the old and new values of each change."),
        ],
        MaxBodyBytes = MaxBodyBytes,
    };

    public static readonly AdminRoute<SourceView> GetDeclarationSource = new(
        "GET /admin/config/declared",
        "Find where an identity is declared."
    )
    {
        Query =
        [
            RequiredText("kind", "user, group, role, policy or provider."),
            RequiredText("name", "Name of the identity."),
            Account,
        ],
    };

    public static readonly AdminRoute<JsonObject> ExportDeclarations = new(
        "GET /admin/config/export",
        "Stream the store's declarations."
    )
    {
        IsStream = true,
    };

    // Secrets need POST, so that the audit log records who has read them.
    public static readonly AdminRoute<JsonObject> ExportDeclarationsWithSecrets = new(
        "POST /admin/config/export",
        "Stream the store's declarations with their secret keys."
    )
    {
        IsStream = true,
    };

    private readonly Lock _auditLock = new();
    private int _isApplying;

    public IEnumerable<BoundRoute> Routes =>
        [
            new(ApplyDeclarations, ApplyAsync),
            new(GetDeclarationSource, FindSourceAsync),
            new(ExportDeclarations, (_, _) => ValueTask.FromResult(Export(includesSecrets: false))),
            new(ExportDeclarationsWithSecrets, (_, _) => ValueTask.FromResult(Export(includesSecrets: true))),
        ];

    private static ApplyRequest Parse(byte[] body)
    {
        try
        {
            return
                JsonSerializer.Deserialize(body, AdminJson.Default.ApplyRequest) is { } sent
                && sent.Settings.All(setting =>
                    setting is not null && DeclaredKeys.IsDeclared(setting.Key.Replace('.', ':'))
                )
                ? sent
                : throw new AdminException(
                    AdminResponse.BadRequest(
                        "Only users, groups, policies, roles, providers, targets and buckets can be applied."
                    )
                );
        }
        catch (JsonException e)
        {
            throw new AdminException(
                AdminResponse.BadRequest(
                    "The body must have settings, a list of objects with a key, a value and a source."
                ),
                e
            );
        }
    }

    private static string? ReadSource(AdminRequest request)
    {
        var source = request.Query("source");
        return source is null || (source.Length is > 0 and <= MaxSourceLength && !source.Any(char.IsControl))
            ? source
            : throw new ConfigurationException($"The source must have 1 to {MaxSourceLength} printable characters.");
    }

    private static Pruning ReadPruning(AdminRequest request, string? source)
    {
        if (request.Query("prune") == "own")
        {
            return source is null ? throw new ConfigurationException("prune=own requires a source.") : Pruning.Own;
        }

        return request.Flag("prune") ? Pruning.All : Pruning.None;
    }

    private AdminResponse Export(bool includesSecrets) =>
        AdminResponse.Lines(token =>
            new DeclarationExport(metadata, includesSecrets ? rootKey : null, targets, options, root.Id)
                .ReadAsync(token)
                .Select(item => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(item.ToJsonString()))
        );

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
        var isDryRun = request.Flag("dry_run");
        var source = ReadSource(request);
        var pruning = ReadPruning(request, source);
        var hasValues = request.Flag("values");
        var sent = Parse(await request.ReadBytesAsync(cancellationToken));

        var values = new Dictionary<string, SourcedValue>(StringComparer.OrdinalIgnoreCase);
        foreach (var setting in sent.Settings)
        {
            values[setting.Key.Replace('.', ':')] = setting.ToValue();
        }

        // Applying the server's own file shows that it, or a file that it names, has changed.
        var isServerFile = sent.FileHash is { } hash && hash == DeclarationFile.FindHash(options.ConfigurationFile);
        declarations.Refresh(isForced: isServerFile);
        var mode = new ApplyMode(declarations, isServerFile, pruning, source);

        // An applied file may change what the server's configuration declares, so its commands skip that check.
#pragma warning disable CA2000 // The opened store owns the metadata.
        var writable = new AccessGuardedMetadataStore(store.Metadata, readOnly);
#pragma warning restore CA2000
        var scope = new DeclarationScope(
            writable,
            rootKey,
            ConfigurationLoader.ReplaceDeclared(options, values),
            root.Id,
            clones,
            time,
            mode
        )
        {
            Events = events,
        };
        var applier = new DeclarationApplier(scope)
        {
            OnChanged = change => Audit(request.Audit, change),

            // The server's own file replaces the configuration that the other servers have, as a restart with it would.
            MayExecute = async (plan, token) =>
            {
                var isNewer = mode.IsServerFile && plan.Errors.Count == 0 && plan.Changes.Any();
                _ = await new DeclarationRollout(scope, boot).FindNewerServerAsync(claims: isNewer, token);
                if (mode.IsServerFile && plan.Errors.Count == 0)
                {
                    declarations.NoteApplied(scope.Options);
                }

                return true;
            },
        };
        try
        {
            var report = isDryRun
                ? await applier.CompareAsync(cancellationToken)
                : (await applier.ApplyAsync(cancellationToken))!;
            report = isDryRun && !mode.IsServerFile ? WithRestartNotes(report) : report;

            return AdminResponse.Ok(
                hasValues
                    ? report
                    : report with
                    {
                        Changes =
                        [
                            .. report.Changes.Select(change => change with { Values = null, DeclaredIn = null }),
                        ],
                    }
            );
        }
        finally
        {
            if (!isDryRun)
            {
                changes.Notify();
            }
        }
    }

    private DeclarationReport WithRestartNotes(DeclarationReport report)
    {
        var notes = report
            .Changes.Select(change => change.Subject)
            .GroupBy(declarations.FindSource, StringComparer.Ordinal)
            .Where(source => source.Key is not null)
            .Select(source =>
                $"A restart applies again what is declared in {source.Key} for: {Subjects.Abbreviate([.. source])}."
            );
        return report with { Notes = [.. report.Notes, .. notes] };
    }

    private async ValueTask<AdminResponse> FindSourceAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var kind = request.Query("kind") switch
        {
            "user" => IdentityKind.User,
            "group" => IdentityKind.Group,
            "role" => IdentityKind.Role,
            "policy" => IdentityKind.Policy,
            "provider" => IdentityKind.OidcProvider,
            _ => throw new AdminException(
                AdminResponse.BadRequest("kind must be user, group, role, policy or provider.")
            ),
        };
        var account = await accounts.GetIdAsync(request, cancellationToken);
        return
            await metadata.FindIdentityAsync(account, kind, request.Query("name") ?? "", cancellationToken)
                is { } identity
            ? AdminResponse.Ok(new SourceView(await declarations.FindSourceAsync(identity, cancellationToken)))
            : AdminResponse.NotFound($"The {request.Query("kind")} does not exist.");
    }

    // One audit record cannot hold thousands of names, so each change gets its own record with the same request ID.
    private void Audit(AuditRecord request, DeclaredChange change)
    {
        lock (_auditLock)
        {
            audit.Write(change.Describe(request.CreateRelated()));
        }
    }

    internal sealed record SourceView(string? DeclaredIn);

    /// <summary>The declared settings of a file, with the content of the files that it names.</summary>
    /// <param name="FileHash">Lets the server recognize its own configuration file.</param>
    internal sealed record ApplyRequest(DeclaredSetting[] Settings, string? FileHash = null);
}
