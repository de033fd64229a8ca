using System.Globalization;
using BleepStore.Tests.S3.Fuzz;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>The content of a store's configuration file. A successor starts with a changed copy of it.</summary>
/// <param name="Home">The data directory.</param>
/// <param name="Database">The PostgreSQL schema.</param>
internal sealed record SiteSettings(Layout Layout, string Home, string Database)
{
    public const string RootAccessKey = "operator";
    public const string Tier = "cold";
    public const string KmsKey = "alias/documents";
    public const string Sink = "sink";

    public string Engine { get; init; } = "sqlite";

    public string[] Disks { get; init; } = [];

    /// <summary>The gateway's prefix at the provider.</summary>
    public string BlobPrefix { get; init; } = "";

    /// <summary>The tier's directory or its prefix at the provider, or null without a tier.</summary>
    public string? TierLocation { get; init; }

    public string BackupTarget { get; init; } = "";

    /// <summary>Null for an unencrypted target.</summary>
    public string? BackupPassword { get; init; }

    public string RootSecret { get; init; } = "the-first-root-secret";

    /// <summary>The users that the file declares.</summary>
    public ModelKey[] Users { get; init; } = [];

    public int InlineThreshold { get; init; }

    public int PackThreshold { get; init; }

    public bool EncryptsByDefault { get; init; }

    /// <summary>True to require more free space than any disk has.</summary>
    public bool IsFull { get; init; }

    public string GracePeriod { get; init; } = "0";

    public bool HasLocalTier => TierLocation is not null && Path.IsPathRooted(TierLocation);

    public string Objects => Path.Join(Home, "objects");

    public string RootKeyFile => Path.Join(Home, "root.key");

    public ModelKey Root => new("root", RootAccessKey, RootSecret);

    /// <summary>The directories that hold blobs or shards.</summary>
    public string[] BlobDirectories =>
        Layout switch
        {
            Layout.OneDisk => [Objects],
            _ => Disks,
        };

    public Dictionary<string, string> ToKeys(Surroundings outside, string? postgres)
    {
        var keys = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["data"] = Home,
            ["server.admin_token"] = "token-of-" + RootSecret,
            ["server.shutdown_timeout"] = "200ms",
            ["auth.access_key"] = RootAccessKey,
            ["auth.secret_key"] = RootSecret,
            ["limits.upload_lease"] = "0",
            ["metadata.engine"] = Engine,
            ["storage.inline_threshold"] = InlineThreshold.ToString(CultureInfo.InvariantCulture),
            ["storage.min_free"] = IsFull ? "1000TiB" : "0",
            ["storage.delete_grace_period"] = GracePeriod,
            ["encryption.default"] = EncryptsByDefault ? "sse-s3" : "none",
            ["encryption.allow_customer_keys_over_http"] = "true",
            ["encryption.kms.keys.0.id"] = KmsKey,
            ["encryption.kms.keys.0.material"] = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=",
            ["backup.target"] = BackupTarget,
            ["scrub.rate"] = "0",
        };
        if (BackupPassword is not null)
        {
            keys["backup.password"] = BackupPassword;
        }

        AddMetadata(keys, postgres);
        AddStorage(keys, outside);
        foreach (var (index, user) in Users.Index())
        {
            keys[$"auth.users.{index}.access_key"] = user.AccessKey;
            keys[$"auth.users.{index}.secret_key"] = user.Secret;
            keys[$"auth.users.{index}.account"] = "root";
            keys[$"auth.users.{index}.attached_policies"] = AccessSteps.Policy;
        }

        if (outside.SinkUrl is { } url)
        {
            keys["queue.targets.0.name"] = Sink;
            keys["queue.targets.0.type"] = "webhook";
            keys["queue.targets.0.url"] = url;
            keys["queue.targets.0.allow_private"] = "true";
        }

        return keys;
    }

    private static void AddProvider(
        Dictionary<string, string> keys,
        string section,
        Surroundings outside,
        Uri endpoint,
        string prefix
    )
    {
        keys[$"{section}.backend"] = "aws";
        keys[$"{section}.aws.bucket"] = Surroundings.ProviderBucket;
        keys[$"{section}.aws.prefix"] = prefix;
        keys[$"{section}.aws.region"] = "us-east-1";
        keys[$"{section}.aws.endpoint_url"] = endpoint.ToString();
        keys[$"{section}.aws.access_key_id"] = outside.Provider!.AccessKey;
        keys[$"{section}.aws.secret_access_key"] = outside.Provider.SecretKey;
    }

    private void AddMetadata(Dictionary<string, string> keys, string? postgres)
    {
        if (Engine == "postgres")
        {
            keys["metadata.postgres.connection_string"] = postgres!;
            keys["metadata.postgres.schema"] = Database;
            keys["encryption.root_key_file"] = RootKeyFile;
        }
    }

    private void AddStorage(Dictionary<string, string> keys, Surroundings outside)
    {
        if (Layout == Layout.SharedDatabase)
        {
            AddProvider(keys, "storage", outside, outside.Provider!.Endpoint, BlobPrefix);
        }
        else
        {
            keys["storage.local.pack_threshold"] = PackThreshold.ToString(CultureInfo.InvariantCulture);
        }

        if (Layout == Layout.Pool)
        {
            keys["storage.disks"] = string.Join(',', Disks);
        }

        if (TierLocation is null)
        {
            return;
        }

        keys["storage.tiers.0.name"] = Tier;
        keys["storage.tiers.0.classes"] = $"{ModelVersion.Infrequent},{ModelVersion.Archive}";
        if (HasLocalTier)
        {
            keys["storage.tiers.0.backend"] = "local";
            keys["storage.tiers.0.local.root_dir"] = TierLocation;
        }
        else
        {
            AddProvider(keys, "storage.tiers.0", outside, outside.TierLink!.Endpoint, TierLocation);
        }
    }
}
