using System.Globalization;
using BleepStore.Admin.Disks;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Sources;
using BleepStore.Provisioning.Startup;
using BleepStore.Storage;
using BleepStore.Storage.Pool.Disks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace BleepStore.Tests.Support.Servers;

/// <summary>Options for a test server. By default, it runs in memory on free ports with the well-known credentials.</summary>
public sealed class TestServerOptions
{
    private readonly Dictionary<string, string> _settings = new(StringComparer.Ordinal);

    /// <summary>True for SQLite and local files in a temporary directory, deleted with the server.</summary>
    public bool IsDurable { get; set; }

    /// <summary>A directory for the durable engines. The test owns it, and it outlives the server.</summary>
    public string? DataDirectory { get; set; }

    /// <summary>A configuration file. The other options take precedence over it.</summary>
    public string? ConfigFile { get; set; }

    /// <summary>The clock.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Environment variables that the server sees. By default, a cluster may begin with a single node.</summary>
    internal Dictionary<string, string> Variables { get; } =
        new(StringComparer.Ordinal) { [EnvironmentSettings.NewClusterVariable] = "true" };

    /// <summary>True if <see cref="Variables"/> select the engines and their directories.</summary>
    internal bool HasOwnStore { get; set; }

    /// <summary>Adds or replaces registrations, after all others.</summary>
    public Action<IServiceCollection>? ConfigureServices { get; set; }

    internal ICrashPoints CrashPoints { get; set; } = NoCrashPoints.Instance;

    internal Func<LocalDiskSettings, LocalDiskSettings> ConfigureDisks { get; set; } = static settings => settings;

    /// <summary>Replaces the exit of the process, for a test that expects it.</summary>
    internal Action<string> Leave { get; set; } = new HostEnvironmentValues().Leave;

    /// <summary>Cancels the startup.</summary>
    internal CancellationToken Cancellation { get; set; } = TestContext.Current.CancellationToken;

    /// <summary>The job runner, for a test that injects failures from the start.</summary>
    internal JobRunner? Jobs { get; set; }

    /// <summary>True to give the server the restart check, which loads these options and their files again.</summary>
    internal bool HasRestartCheck { get; set; }

    /// <summary>The ready file that the restart check expects the next start to write.</summary>
    internal string? ReadyFile { get; set; }

    internal TestLog Log { get; set; } = new();

    internal string AccessKey => _settings.GetValueOrDefault("auth.access_key", CredentialOptions.DefaultAccessKey);

    internal string SecretKey => _settings.GetValueOrDefault("auth.secret_key", CredentialOptions.DefaultSecretKey);

    internal string Region => _settings.GetValueOrDefault("server.region", "us-east-1");

    /// <summary>Sets a key of the configuration: <c>server.region</c>, <c>auth.users.0.access_key</c>.</summary>
    public TestServerOptions Set(string key, string value)
    {
        _settings[key] = value;
        return this;
    }

    public TestServerOptions Remove(string key)
    {
        _settings.Remove(key);
        return this;
    }

    /// <summary>Adds an <c>auth.users</c> entry, either as a separate account or as a user of <paramref name="account"/>.</summary>
    public TestServerOptions AddUser(
        string accessKey,
        string secretKey,
        string? id = null,
        string? account = null,
        string? email = null
    )
    {
        var index = _settings.Keys.Count(key =>
            key.StartsWith("auth.users.", StringComparison.Ordinal)
            && key.EndsWith(".access_key", StringComparison.Ordinal)
        );
        var entry = string.Create(CultureInfo.InvariantCulture, $"auth.users.{index}");
        foreach (
            var (name, value) in new[]
            {
                ("access_key", accessKey),
                ("secret_key", secretKey),
                ("id", id),
                ("account", account),
                ("email", email),
            }
        )
        {
            if (value is not null)
            {
                Set($"{entry}.{name}", value);
            }
        }

        return this;
    }

    /// <summary>Adds a first tier in a directory. The server must be durable.</summary>
    /// <param name="classes">Storage classes, separated by commas.</param>
    public TestServerOptions AddLocalTier(string name, string classes, string directory) =>
        Set("storage.tiers.0.name", name)
            .Set("storage.tiers.0.classes", classes)
            .Set("storage.tiers.0.backend", "local")
            .Set("storage.tiers.0.local.root_dir", directory);

    internal BleepStoreOptions Load(string? ownedDirectory)
    {
        var settings = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["server.port"] = "0",
            ["server.admin_port"] = "0",
            ["storage.min_free"] = "0",
        };
        if ((DataDirectory ?? ownedDirectory) is { } directory)
        {
            settings["metadata.engine"] = "sqlite";
            settings["metadata.sqlite.path"] = Path.Combine(directory, "metadata.db");
            settings["storage.backend"] = "local";
            settings["storage.local.root_dir"] = Path.Combine(directory, "objects");
            if (_settings.GetValueOrDefault("metadata.engine") == "local")
            {
                settings["metadata.local.root_dir"] = Path.Combine(directory, "metadata");
            }
        }
        else if (!HasOwnStore)
        {
            settings["metadata.engine"] = "memory";
            settings["storage.backend"] = "memory";
        }

        // A test that skips an hour would start a scrub, whose rate limit then waits for the stopped clock.
        var hasPool = _settings.Keys.Any(key =>
            key.StartsWith("storage.disks", StringComparison.Ordinal)
            || key.StartsWith("cluster.", StringComparison.Ordinal)
        );
        if (Time != TimeProvider.System && !HasOwnStore && !hasPool)
        {
            settings["scrub.interval"] = "0";
        }

        foreach (var (key, value) in _settings)
        {
            settings[key] = value;
        }

        var flags = settings.ToDictionary(
            setting => setting.Key.Replace('.', ':'),
            setting => new SourcedValue(setting.Value, "test")
        );
        return ConfigurationLoader.Load(ConfigFile, Variables, flags);
    }

    internal HostEnvironmentValues ToEnvironment() =>
        new()
        {
            Variables = Variables,
            Time = Time,
            Jobs = Jobs,
            Restart = HasRestartCheck
                ? new RestartInputs(Variables, () => Load(ownedDirectory: null)) { ReadyFile = ReadyFile }
                : null,
            CrashPoints = CrashPoints,
            Leave = Leave,
            ConfigureDisks = ConfigureDisks,
            MetadataReserveBytes = 64 << 10,
            ConfigureServices = services =>
            {
                // The status must not depend on how full the host's disk is.
                services.AddSingleton(new LowSpaceLimit(Share: 0));
                services.AddSingleton(DefinedResponses.Check);
                ConfigureServices?.Invoke(services);
            },
            ConfigureLogging = logging => logging.SetMinimumLevel(LogLevel.Debug).AddProvider(Log),
        };
}
