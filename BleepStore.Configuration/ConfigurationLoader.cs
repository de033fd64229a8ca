using System.Collections.Immutable;
using BleepStore.Configuration.Declarations;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Sources;
using BleepStore.Storage.CloudCredentials;
using Microsoft.Extensions.Configuration;

namespace BleepStore.Configuration;

/// <summary>
/// Loads the configuration. From highest to lowest precedence, the sources are flags, <c>BLEEPSTORE__</c> environment variables, the YAML file, the
/// ASP.NET Core address variables (<c>ASPNETCORE_URLS</c>, <c>HTTP_PORTS</c>), the <c>BLEEPSTORE_DEFAULT__</c> variables, and defaults.
/// </summary>
internal static class ConfigurationLoader
{
    /// <summary>The file to look for in the working directory when no configuration file is specified.</summary>
    public const string DefaultFile = "bleepstore.yaml";

    /// <summary>Loads and validates the options from all sources.</summary>
    /// <param name="file">The configuration file, or null for <see cref="FindNamedFile"/> or else <see cref="DefaultFile"/>.</param>
    /// <param name="environment">Environment variables by name.</param>
    /// <param name="flags">Command-line overrides, keyed by setting path, such as <c>server:port</c>.</param>
    /// <exception cref="ConfigurationException">The configuration is invalid.</exception>
    public static BleepStoreOptions Load(
        string? file,
        IReadOnlyDictionary<string, string> environment,
        IReadOnlyDictionary<string, SourcedValue> flags
    )
    {
        var pipesBefore = ConfigurationText.PipesRead;
        var options = ReadSources(file, environment, flags);
        return options with { IsFromPipe = ConfigurationText.PipesRead != pipesBefore };
    }

    /// <summary>Loads options from the given values only, ignoring files and environment variables.</summary>
    /// <param name="values">Values keyed by setting path.</param>
    /// <exception cref="ConfigurationException">The configuration is invalid.</exception>
    public static BleepStoreOptions Load(IReadOnlyDictionary<string, SourcedValue> values)
    {
        var configuration = new ConfigurationBuilder().Add(new FixedSource(values)).Build();
        using var disposable = configuration as IDisposable;
        return Read(new SettingReader(configuration), new Dictionary<string, string>());
    }

    /// <summary>Returns the configuration file that the environment names, or null.</summary>
    public static string? FindNamedFile(IReadOnlyDictionary<string, string> environment) =>
        environment.FindVariable(EnvironmentSettings.ConfigurationFileVariable);

    /// <summary>Returns the errors that a file has on any server, whether or not the rest is valid: unknown keys and invalid policies.</summary>
    public static List<string> FindFileErrors(
        IConfigurationRoot configuration,
        IReadOnlyDictionary<string, string> environment
    ) => FindFileErrors(configuration, environment, out _);

    /// <summary>Returns those errors for a file that needs variables which are not set. Returns none if their values might make a key known.</summary>
    public static List<string> FindFileErrors(
        string file,
        IReadOnlyDictionary<string, string> environment,
        IEnumerable<string> missingVariables
    )
    {
        var variables = new Dictionary<string, string>(environment, StringComparer.Ordinal);
        foreach (var name in missingVariables)
        {
            variables[name] = $"stand-in-for-the-value-of-the-variable-{name}";
        }

        try
        {
            var configuration = new ConfigurationBuilder().Add(new YamlSource(file, variables)).Build();
            using var disposable = configuration as IDisposable;
            var certain = FindFileErrors(configuration, variables, out var errors);
            return certain.Count == errors ? certain : [];
        }
        catch (ConfigurationException)
        {
            return [];
        }
    }

    /// <summary>Returns a server's options with the declared entries replaced by the given ones, which must not name files.</summary>
    /// <exception cref="ConfigurationException">An entry is invalid.</exception>
    public static BleepStoreOptions ReplaceDeclared(
        BleepStoreOptions server,
        IReadOnlyDictionary<string, SourcedValue> values
    )
    {
        var configuration = new ConfigurationBuilder().Add(new FixedSource(values)).Build();
        using var disposable = configuration as IDisposable;
        var settings = new SettingReader(configuration) { AllowsFiles = false };
        var auth = server.Auth with { Users = UserOptions.ReadAll(settings) };
        var options = server with
        {
            Auth = auth,
            Declaration = Declaration.Read(settings, auth),
            Server = server.Server with
            {
                Buckets = settings.ReadList("server.buckets", DeclaredBucketReader.Name),
                DeclaredBuckets = DeclaredBucketReader.ReadAll(settings, server.Server.Compatibility, server.Queue),
            },
        };
        settings.RejectUnknown();
        SkippedSettings.Reject(settings, new Dictionary<string, string>());
        ConfigurationValidator.Check(options, settings);
        return settings.Errors.Count == 0
            ? options with
            {
                Effective = settings.Effective,
                PolicyOrigins = settings.Policies.Origins,
            }
            : throw new ConfigurationException([.. settings.Errors]);
    }

    private static List<string> FindFileErrors(
        IConfigurationRoot configuration,
        IReadOnlyDictionary<string, string> environment,
        out int allErrors
    )
    {
        var settings = new SettingReader(configuration);
        try
        {
            _ = Read(settings, environment);
            allErrors = 0;
            return [];
        }
        catch (ConfigurationException)
        {
            allErrors = settings.Errors.Count;
            settings.RejectUnknown();
            return [.. settings.Policies.Errors, .. settings.Errors.Skip(allErrors)];
        }
    }

    private static BleepStoreOptions ReadSources(
        string? file,
        IReadOnlyDictionary<string, string> environment,
        IReadOnlyDictionary<string, SourcedValue> flags
    )
    {
        var origin = file is null ? EnvironmentSettings.ConfigurationFileVariable : "--config";
        file ??= FindNamedFile(environment);
        if (file is not null && !File.Exists(file))
        {
            throw new ConfigurationException($"{origin} = {file}: no such file.");
        }

        using var configuration = new ConfigurationManager();
        IConfigurationBuilder builder = configuration;
        builder.Add(new FixedSource(EnvironmentSettings.ReadDefaults(environment)));
        builder.Add(new FixedSource(EnvironmentSettings.ReadAddresses(environment)));
        var defaults = ((IConfigurationRoot)configuration).Providers.ToArray();

        // A --certs-dir without a certificate hides MinIO's default certificate, but must not turn off the server's own TLS settings.
        var blankTls = flags
            .Where(flag => flag is { Key: "server:tls:cert" or "server:tls:key", Value.Value: "" })
            .ToDictionary(StringComparer.OrdinalIgnoreCase);
        var otherFlags = flags
            .Where(flag => !blankTls.ContainsKey(flag.Key))
            .ToDictionary(StringComparer.OrdinalIgnoreCase);
        builder.Add(new FixedSource(blankTls));
        file ??= File.Exists(DefaultFile) ? DefaultFile : null;
        if (file is not null)
        {
            builder.Add(new YamlSource(file, environment));
            file = Path.GetFullPath(file);
        }

        builder.Add(new FixedSource(EnvironmentSettings.Read(environment)));
        builder.Add(new FixedSource(otherFlags));
        if (!"minio".Equals(configuration["server:compatibility"], StringComparison.OrdinalIgnoreCase))
        {
            return Read(new SettingReader(configuration), environment) with { ConfigurationFile = file };
        }

        // Precedence of the MINIO_ environment variables: above the ASP.NET Core address variables, but below the YAML file, the
        // BLEEPSTORE__ variables and the flags.
        var sources = ((IConfigurationRoot)configuration).Providers.Except(defaults).ToArray();
        var minio = new MinioSettings(environment, path =>
            sources.Any(source => source.TryGet(path, out _) || source.GetChildKeys([], path).Any())
        );
        builder.Add(new FixedSource(minio.Translate(flags)));
        return Read(new SettingReader(configuration), environment) with
        {
            ConfigurationFile = file,
            MinioWarnings = minio.Warnings,
        };
    }

    internal static BleepStoreOptions Read(SettingReader settings, IReadOnlyDictionary<string, string> environment)
    {
        var folder = new DataDirectory(settings, environment);
        var cluster = ClusterOptions.Read(settings, folder);
        var queue = QueueOptions.Read(settings, environment);
        StorageOptions storage;
        var options = new BleepStoreOptions
        {
            Server = ServerOptions.Read(settings, queue),
            Auth = CredentialOptions.Read(settings),
            Cluster = cluster,
            Metadata = MetadataOptions.Read(settings, folder, environment, cluster),
            Storage = storage = StorageOptions.Read(settings, folder),
            Encryption = EncryptionOptions.Read(settings, environment),
            Limits = LimitsOptions.Read(settings),
            Lifecycle = LifecycleOptions.Read(settings),
            Queue = queue,
            Scrub = ScrubSection.Read(settings, storage.Backend),
            Backup = BackupSection.Read(settings),
            Replication = new(settings.Read("replication.rate", 0L, SettingTypes.Size(0, long.MaxValue))),
            Observability = ObservabilityOptions.Read(settings),
            Logging = LoggingOptions.Read(settings),
            Console = ConsoleOptions.Read(settings),
            ExternalUsers = ExternalUserOptions.Read(settings),
        };
        options = options with
        {
            Metadata = options.Metadata.PersistedWith(storage),
            Declaration = Declaration.Read(settings, options.Auth),
        };
        options = options with { Tiers = TierOptions.ReadAll(settings, options) };
        options = options with { Deletion = DeletionOptions.Read(settings, options) };
        settings.RejectUnknown();
        SkippedSettings.Reject(settings, environment);
        EmptyVariables.Reject(settings);
        ConfigurationValidator.Check(options, settings);
        MissingSwitches.Check(options, settings);
        new SettingScopes(options, settings, environment).Check();
        MissingProtections.Check(options, settings, environment);
        var undeclared = AccountLists.Check(options, settings);
        var variables = UnknownVariables
            .Find(environment, settings)
            .ToLookup(remark => remark.IsRefusal, remark => remark.Text);
        ImmutableArray<string> warnings = [.. variables[false]];

        // After an error, a key may only seem to have no effect. A mistaken variable may be the error's cause.
        ImmutableArray<string> errors =
        [
            .. settings.Errors.Count > 0 ? settings.Errors : settings.Refusals,
            .. variables[true],
        ];
        return errors.IsEmpty
            ? options with
            {
                Effective = settings.Effective,
                PolicyOrigins = settings.Policies.Origins,
                Secrets = settings.Secrets,
                NamedFiles = ListNamedFiles(settings),
                Warnings = warnings,
                KeyWarnings = settings.Warnings,
                UndeclaredAccounts = undeclared,
            }
            : throw new ConfigurationException([.. errors, .. warnings]) { MissingSettings = settings.MissingSettings };
    }

    private static ImmutableArray<string> ListNamedFiles(SettingReader settings)
    {
        var paths = settings
            .Effective.Where(setting => IsPath(setting.Key))
            .Select(setting => setting.Value)
            .Concat(settings.Secrets.Paths)
            .Concat(settings.Documents)
            .Where(path => path.Length > 0 && !path.Contains('\0', StringComparison.Ordinal));
        return [.. paths.Select(Path.GetFullPath).Distinct(StringComparer.Ordinal)];

        static bool IsPath(string key) =>
            key is "server.tls.cert" or "server.tls.key"
            || (key.EndsWith(SecretFile.Suffix, StringComparison.Ordinal) && key != "encryption.root_key_file");
    }
}
