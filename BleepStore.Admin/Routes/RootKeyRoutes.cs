using System.Text.Json.Serialization;
using BleepStore.Admin.Status;
using BleepStore.Configuration;
using BleepStore.Metadata;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.KeyServices;
using BleepStore.S3.Rules.Encryption;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>Routes under <c>/admin/root-key</c> that identify and rotate the root key, which encrypts stored secrets.</summary>
internal sealed class RootKeyRoutes(
    IMetadataStore metadata,
    RootKey rootKey,
    RootKeyRotation rotation,
    StoreKeys storeKeys,
    MissingKmsKeys missing,
    BleepStoreOptions options,
    HostEnvironmentValues environment,
    ServiceRotation? serviceRotation = null,
    KeyServiceMonitor? monitor = null
) : IAdminRoutes
{
    public static readonly AdminRoute<RootKeyView> GetRootKey = new(
        "GET /admin/root-key",
        "Get the ID and source of the root key."
    );

    public static readonly AdminRoute<RootKeyView> RotateRootKey = new(
        "POST /admin/root-key/rotate",
        "Rotate the root key."
    )
    {
        Query =
        [
            Flag("force", "Rotate a key file although stopped servers share the store."),
            Flag("store_key", "Also use a new store key for new SSE-S3 objects."),
        ],
    };

    public static readonly AdminRoute<KeyUsageView> GetKeyUsage = new(
        "GET /admin/root-key/usage",
        "Count the object versions that need each SSE-KMS key."
    );

    public IEnumerable<BoundRoute> Routes =>
        [
            new(GetRootKey, async (_, token) => AdminResponse.Ok(await ViewAsync(rewrapped: null, token))),
            new(RotateRootKey, RotateAsync),
            new(GetKeyUsage, CountUsageAsync),
        ];

    private async ValueTask<AdminResponse> CountUsageAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        // The operator may delete a key because of the answer.
        using var consistency = ReadConsistency.RequireLatest();
        var usage = new KmsKeyUsage(metadata, new KmsKeyRing(options.Encryption.KmsKeys), rootKey);
        var uses = (await usage.CountAsync(isEnough: null, cancellationToken)).Values;
        missing.Problems = [.. uses.Select(use => use.FindProblem()).OfType<string>()];
        return AdminResponse.Ok(new KeyUsageView(rootKey.Id, [.. uses]));
    }

    private async ValueTask<AdminResponse> RotateAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        try
        {
            // A background job finishes the rotation of a protected key. That of a key file must not end if the client disconnects.
            var replacesStoreKey = request.Query("store_key") == "true";
            var rewrapped = serviceRotation is null
                ? await RotateFileAsync(
                    force: request.Query("force") == "true",
                    replacesStoreKey,
                    CancellationToken.None
                )
                : await serviceRotation.RotateAsync(replacesStoreKey, cancellationToken);
            var view = await ViewAsync(rewrapped, cancellationToken);
            var note =
                $"Your saved copy of the root key is outdated. New backups need root key {view.Id}, so copy {view.Source} to another host. "
                + "Earlier backups need the retired-ID.key files next to it.";
            return AdminResponse.Ok(serviceRotation is null ? view with { Note = note } : view);
        }
        catch (Exception e) when (e is RootKeyException or KeyServiceException)
        {
            return AdminResponse.Conflict(e.Message);
        }
    }

    private async Task<int> RotateFileAsync(bool force, bool replacesStoreKey, CancellationToken cancellationToken)
    {
        var rewrapped = await rotation.RotateAsync(force, cancellationToken);
        if (replacesStoreKey)
        {
            await storeKeys.AddAsync(await storeKeys.GetNextIdAsync(cancellationToken), cancellationToken);
        }

        return rewrapped;
    }

    private async Task<RootKeyView> ViewAsync(int? rewrapped, CancellationToken cancellationToken)
    {
        var rows = await metadata.ListStoreKeysAsync(cancellationToken);
        var keys = ProtectedKeys.Of(rows);
        return new RootKeyView(
            rootKey.Id,
            keys.Root?.Service ?? rotation.Path ?? DescribeSource(),
            [.. rootKey.PreviousIds.Where(id => id != keys.NextRoot?.Id)],
            rewrapped,
            keys.IsRotating,
            StoreKeys.FindCurrentId(rows),
            [.. keys.Kms.Select(key => new KmsKeyView(key.Purpose, key.Id, key.Service))],
            [.. monitor?.ListProblems() ?? []]
        );
    }

    private string DescribeSource() =>
        string.IsNullOrEmpty(RootKeyFile.FromEnvironment(options, environment.Variables))
            ? "memory"
            : RootKeyFile.DescribeSource(options, environment.Variables);

    internal sealed record RootKeyView(
        string Id,
        string Source,
        string[] FormerIds,
        int? Rewrapped,
        bool Rotating,
        int StoreKey,
        KmsKeyView[] KmsKeys,
        string[] Problems
    )
    {
        /// <summary>What the operator must do after the rotation of a key file.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Note { get; init; }
    }

    /// <summary>The keys that the store needs, and the configured SSE-KMS keys that it does not.</summary>
    internal sealed record KeyUsageView(string RootKey, KmsKeyUse[] KmsKeys);

    /// <summary>SSE-KMS material that a key service has wrapped.</summary>
    internal sealed record KmsKeyView(string Name, string Id, string Source);
}
