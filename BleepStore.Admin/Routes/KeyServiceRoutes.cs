using BleepStore.Configuration;
using BleepStore.Maintenance.Snapshots;
using BleepStore.Metadata;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.KeyServices;
using BleepStore.S3.Rules.Encryption;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>The result of <c>POST /admin/root-key/protect</c>.</summary>
/// <param name="Protected">The keys that a key service protects.</param>
/// <param name="Local">The keys that have no key service in the configuration.</param>
/// <param name="Imported">The SSE-KMS material that came from the configuration.</param>
/// <param name="Problems">The reasons why no plaintext key may be deleted yet.</param>
internal sealed record ProtectionReport(
    string[] Protected,
    string[] Local,
    ImportedKey[] Imported,
    PlaintextKey[] Plaintext,
    string[] Problems
);

/// <summary>Wrapped SSE-KMS material that older backups lack.</summary>
internal sealed record ImportedKey(string Key, string Id);

/// <summary>The routes that move keys into a key service, and from one service key to another.</summary>
internal sealed class KeyServiceRoutes(
    IMetadataStore metadata,
    OpenedStore store,
    BleepStoreOptions options,
    HostEnvironmentValues environment,
    KeyServiceMonitor? monitor = null,
    KmsKeyProof? proof = null,
    KeyRewrap? rewrap = null,
    ServiceRotation? rotation = null,
    MetadataSnapshots? snapshots = null
) : IAdminRoutes
{
    private static readonly AdminResponse NoService = AdminResponse.Conflict(
        "The server has no key service. Set encryption.root_key_service, or add one to an entry of encryption.kms.keys, and restart the server."
    );

    public static readonly AdminRoute<ProtectionReport> ProtectKeys = new(
        "POST /admin/root-key/protect",
        "Move the keys into their key services."
    );

    public static readonly AdminRoute<RewrapReport> RewrapKeys = new(
        "POST /admin/root-key/rewrap",
        "Wrap the protected keys again."
    )
    {
        Query = [Flag("from_memory", "Use the root key that the server holds.")],
    };

    public IEnumerable<BoundRoute> Routes => [new(ProtectKeys, ProtectAsync), new(RewrapKeys, RewrapAsync)];

    private async ValueTask<AdminResponse> ProtectAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        if (monitor is null)
        {
            return NoService;
        }

        try
        {
            await (rotation?.ProtectAsync(cancellationToken) ?? Task.CompletedTask);
        }
        catch (Exception e) when (e is RootKeyException or KeyServiceException)
        {
            return AdminResponse.Conflict(e.Message);
        }

        await monitor.CheckAsync(includesAll: true, cancellationToken);
        List<string> problems = [.. monitor.ListProblems(), .. await proof!.RunAsync(cancellationToken)];
        problems.AddRange(await SaveAsync(cancellationToken));
        var keys = await ProtectedKeys.ReadAsync(metadata, cancellationToken);
        var configured = options.Encryption.KmsKeys;
        var services = configured
            .Select(key =>
                (
                    Name: key.ToString(),
                    Service: key.Service is null ? null : keys.ListMaterial(key).FirstOrDefault()?.Service
                )
            )
            .Prepend((Name: KeyServiceMonitor.RootKeyName, Service: keys.Root?.Service))
            .ToList();
        return AdminResponse.Ok(
            new ProtectionReport(
                [.. services.Where(key => key.Service is not null).Select(key => $"{key.Name}: {key.Service}")],
                [.. services.Where(key => key.Service is null).Select(key => key.Name)],
                [
                    .. configured.SelectMany(
                        key => keys.ListMaterial(key).Where(stored => stored.WasLocal),
                        (key, stored) => new ImportedKey($"{key}", stored.Id)
                    ),
                ],
                [.. new PlaintextKeys(options, environment, store).List(keys)],
                [.. problems]
            )
        );
    }

    private async ValueTask<AdminResponse> RewrapAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        if (monitor is null)
        {
            return NoService;
        }

        var report = await rewrap!.RunAsync(usesMemory: request.Query("from_memory") == "true", cancellationToken);
        await monitor.CheckAsync(includesAll: true, cancellationToken);
        return AdminResponse.Ok(report with { Problems = [.. report.Problems, .. await SaveAsync(cancellationToken)] });
    }

    // The operator is about to destroy what the older metadata snapshots need.
    private async Task<string[]> SaveAsync(CancellationToken cancellationToken)
    {
        await (snapshots?.UpdateAsync(cancellationToken) ?? Task.CompletedTask);
        return [.. snapshots?.ListProblems() ?? []];
    }
}
