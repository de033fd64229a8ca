using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Common;
using BleepStore.Configuration.Sections;
using BleepStore.Storage.CloudCredentials;

namespace BleepStore.Configuration.Sources;

/// <summary>
/// Translates MinIO's environment variables and defaults into settings. A setting that is configured directly in BleepStore's own
/// configuration always takes precedence.
/// </summary>
/// <param name="isSet">Returns true if a setting path, such as <c>server:port</c>, is configured directly.</param>
internal sealed class MinioSettings(IReadOnlyDictionary<string, string> environment, Func<string, bool> isSet)
{
    public const string CertificateFile = "public.crt";
    public const string KeyFile = "private.key";
    public const string OriginsVariable = "MINIO_API_CORS_ALLOW_ORIGIN";
    public const string AutoEncryptionVariable = "MINIO_KMS_AUTO_ENCRYPTION";

    /// <summary>MinIO's well-known default access key and secret key.</summary>
    public const string DefaultKey = "minioadmin";

    /// <summary>The text that is shown as a setting's origin when the value is a default of the <c>bleepstore server</c> command.</summary>
    public const string DefaultOrigin = "default of bleepstore server";

    private const string WebhookPrefix = "MINIO_NOTIFY_WEBHOOK_";

    // Webhook targets are added to the queue.targets list, starting at this index. The index is high so that it does not collide with the
    // index of a target that is configured directly.
    private const int FirstTargetIndex = 100_000;

    private readonly MinioVariables _variables = new(environment);
    private readonly Dictionary<string, SourcedValue> _values = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<string> _warnings = [];

    /// <summary>
    /// One warning for each variable that has no effect. The list is complete only after <see cref="Translate"/> has run.
    /// </summary>
    public ImmutableArray<string> Warnings =>
        [.. _warnings, .. _variables.Unread.Select(name => $"the variable {name} has no effect; {FindAdvice(name)}.")];

    /// <summary>Returns the translated settings, keyed by setting path.</summary>
    /// <param name="flags">
    /// The settings from the command line. MinIO's defaults are added only if these settings come from the <c>bleepstore server</c>
    /// command.
    /// </param>
    /// <exception cref="ConfigurationException">A variable is invalid.</exception>
    public IReadOnlyDictionary<string, SourcedValue> Translate(IReadOnlyDictionary<string, SourcedValue> flags)
    {
        MinioProtections.RejectUnsupported(_variables);
        RejectUnusedKeyService();
        AddKeys();
        AddAutoEncryption();
        AddAddress(_variables.Find("MINIO_ADDRESS"), "server:host", "server:port");
        AddAddress(_variables.Find("MINIO_CONSOLE_ADDRESS"), "server:admin_host", "server:admin_port");
        Add(
            "data",
            _variables.Find("MINIO_VOLUMES") is { } volumes && !isSet("data")
                ? CheckVolume(volumes)
                : _variables.Find("MINIO_VOLUMES")
        );
        Add("server:region", _variables.Find("MINIO_SITE_REGION", "MINIO_REGION", "MINIO_REGION_NAME"));
        Add("server:domains", _variables.Find("MINIO_DOMAIN"));
        Add("console:enabled", _variables.Find("MINIO_BROWSER"));
        Add("console:url", _variables.Find("MINIO_BROWSER_REDIRECT_URL"));
        Add("console:s3_url", _variables.Find("MINIO_SERVER_URL"));

        // Ignore the variable if it contains "*". The server already allows all origins by default. The exception is a server with a
        // well-known secret key such as minioadmin, which disables CORS for safety. Applying "*" would remove that protection.
        if (
            _variables.Find(OriginsVariable) is { } origins
            && !origins.Value.Split(',', StringSplitOptions.TrimEntries).Contains("*", StringComparer.Ordinal)
        )
        {
            Add("server:cors_default_origins", origins);
        }

        // The server never checks for updates. Read the variable only so that it does not cause a warning.
        _ = _variables.Find("MINIO_UPDATE");
        AddWebhooks();
        foreach (var (path, value) in isSet("auth:ldap:servers") ? [] : MinioLdapSettings.Translate(_variables))
        {
            Add(path, value.Origin == MinioLdapSettings.DefaultOrigin && isSet(path) ? null : value);
        }

        if (flags.GetValueOrDefault("server:compatibility").Origin == DefaultOrigin)
        {
            AddDefaults(flags);
            RejectUnusedCertificate();
        }

        return _values;
    }

    /// <summary>Splits <c>[HOST]:PORT</c>. An empty host means all interfaces.</summary>
    /// <exception cref="ConfigurationException">The address has no port.</exception>
    public static (SourcedValue Host, SourcedValue Port) SplitAddress(SourcedValue address)
    {
        var colon = address.Value.LastIndexOf(':');
        return colon < 0
            ? throw new ConfigurationException(
                $"{address.Origin} = {address.Value}: must be an address such as :9000 or 127.0.0.1:9000."
            )
            : (
                address with
                {
                    Value = colon == 0 ? "*" : address.Value[..colon].Trim('[', ']'),
                },
                address with
                {
                    Value = address.Value[(colon + 1)..],
                }
            );
    }

    /// <summary>Returns the value if it is a single local directory.</summary>
    /// <exception cref="ConfigurationException">The value names several drives or remote nodes.</exception>
    public static SourcedValue CheckVolume(SourcedValue volume) =>
        volume.Value.Contains("://", StringComparison.Ordinal)
        || volume.Value.Contains("...", StringComparison.Ordinal)
        || (volume.Origin == "MINIO_VOLUMES" && volume.Value.Trim().Contains(' ', StringComparison.Ordinal))
            ? throw SeveralVolumes(volume)
            : volume;

    public static ConfigurationException SeveralVolumes(SourcedValue volume) =>
        new(
            $"{volume.Origin} = {volume.Value}: must be one local directory. For erasure coding, list the drives in storage.disks (docs/deploy/disks.md). "
                + "To copy data from MinIO, run bleepstore import."
        );

    /// <summary>Returns false only if a directory certainly has no certificate. One that this user cannot read must not turn off TLS.</summary>
    public static bool MayHaveCertificate(string directory)
    {
        try
        {
            return StrictPath.Exists(Path.Join(directory, CertificateFile));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return true;
        }
    }

    private void AddKeys()
    {
        var user = _variables.FindSecret("MINIO_ROOT_USER");
        var password = _variables.FindSecret("MINIO_ROOT_PASSWORD");
        if (user is null && password is null)
        {
            user = _variables.FindSecret("MINIO_ACCESS_KEY");
            password = _variables.FindSecret("MINIO_SECRET_KEY");
        }

        // Use both MinIO values or neither, so that an access key is never combined with a secret key from another source.
        if (HasOwnKeys())
        {
            _warnings.AddRange(
                new[] { user, password }
                    .OfType<SourcedValue>()
                    .Select(value => Overridden(value, "auth.access_key or auth.secret_key"))
            );
        }
        else if (user is null != password is null)
        {
            throw new ConfigurationException(
                $"{(user ?? password)!.Value.Origin} is set alone; set both MINIO_ROOT_USER and MINIO_ROOT_PASSWORD."
            );
        }
        else
        {
            Add("auth:access_key", user);
            Add("auth:secret_key", password);
        }
    }

    private void AddAutoEncryption()
    {
        if (
            _variables.Find(AutoEncryptionVariable, "MINIO_SSE_AUTO_ENCRYPTION") is not { } flag
            || MinioVariables.IsOff(flag.Value)
        )
        {
            return;
        }

        if (!MinioVariables.IsOn(flag.Value))
        {
            throw new ConfigurationException($"{flag.Origin} = {flag.Value}: must be on or off.");
        }

        Add("encryption:default", flag with { Value = "sse-s3" });
    }

    // A key service keeps the key off the drives. The generated root key would be stored next to the data that it encrypts.
    private void RejectUnusedKeyService()
    {
        string[] services = ["MINIO_KMS_KES_ENDPOINT", "MINIO_KMS_SERVER"];
        string[] keySources =
        [
            "encryption:root_key_service",
            "encryption:root_key_file",
            "cluster:secret",
            "cluster:secret_file",
        ];
        var hasOwnKey =
            keySources.Any(isSet) || environment.FindVariable(EncryptionOptions.RootKeyVariable) is not null;
        if (!hasOwnKey && Array.Find(services, name => _variables.Peek(name) is not null) is { } service)
        {
            throw new ConfigurationException(
                $"the variable {service} has no effect, so the root key would be stored with the data that it encrypts. "
                    + "Set encryption.root_key_service or encryption.root_key_file (docs/use/encryption.md), or remove the variable."
            );
        }
    }

    private bool HasOwnKeys() =>
        isSet("auth:access_key")
        || isSet("auth:secret_key")
        || isSet("auth:access_key_file")
        || isSet("auth:secret_key_file");

    private void AddAddress(SourcedValue? address, string hostPath, string portPath)
    {
        if (address is { } value)
        {
            var (host, port) = SplitAddress(value);
            AddDefault(hostPath, host);
            Add(portPath, port);
        }
    }

    // MinIO names a target with a suffix, as in MINIO_NOTIFY_WEBHOOK_ENABLE_PRIMARY. The target without a suffix has the ID "_".
    private void AddWebhooks()
    {
        const string enable = WebhookPrefix + "ENABLE";
        var index = FirstTargetIndex;
        foreach (
            var name in _variables.Names.Where(name =>
                name == enable || name.StartsWith(enable + "_", StringComparison.Ordinal)
            )
        )
        {
            var suffix = name[enable.Length..];
            var isEnabled = _variables.Find(name);
            var url = _variables.Find($"{WebhookPrefix}ENDPOINT{suffix}");
            var token = _variables.Find($"{WebhookPrefix}AUTH_TOKEN{suffix}");
            if (!MinioVariables.IsOn(isEnabled?.Value))
            {
                continue;
            }

            var entry = string.Create(CultureInfo.InvariantCulture, $"queue:targets:{index++}");
            _values[entry + ":name"] = new(suffix.Length > 1 ? suffix[1..] : "_", name);
            _values[entry + ":type"] = new("webhook", name);
            _values[entry + ":allow_private"] = new("true", name);
            _values[entry + ":url"] = url
                ?? throw new ConfigurationException($"{name} is on, so {WebhookPrefix}ENDPOINT{suffix} must be set.");
            if (token is { } value)
            {
                // A token that already has an authentication scheme, such as "Basic abc", is sent unchanged.
                _values[entry + ":authorization"] = value.Value.Contains(' ', StringComparison.Ordinal)
                    ? value
                    : value with
                    {
                        Value = "Bearer " + value.Value,
                    };
            }
        }
    }

    private void AddDefaults(IReadOnlyDictionary<string, SourcedValue> flags)
    {
        if (HasOwnKeys() || _values.ContainsKey("auth:secret_key"))
        {
            AddDefault("server:host", new("*", DefaultOrigin));
        }
        else
        {
            // With the default keys, the server listens only on loopback.
            AddDefault("auth:access_key", new(DefaultKey, DefaultOrigin));
            AddDefault("auth:secret_key", new(DefaultKey, DefaultOrigin));
        }

        // If the S3 port is not the default, pick any free port for the admin listener, as MinIO does for its console. To start a second
        // server on the same host, a user then has to change only --address.
        if (
            (flags.GetValueOrDefault("server:port").Value ?? _values.GetValueOrDefault("server:port").Value)
            is not (null or "9000")
        )
        {
            AddDefault("server:admin_port", new("0", DefaultOrigin));
        }

        // MinIO enables TLS if it finds a certificate in ~/.minio/certs. Do the same here. Otherwise, a deployment that relies on that
        // directory would silently serve plain HTTP.
        var certificates = Path.Join(
            environment.FindVariable("HOME") ?? environment.FindVariable("USERPROFILE"),
            ".minio",
            "certs"
        );
        if (!isSet("server:tls") && File.Exists(Path.Join(certificates, CertificateFile)))
        {
            AddDefault("server:tls:cert", new(Path.Join(certificates, CertificateFile), DefaultOrigin));
            AddDefault("server:tls:key", new(Path.Join(certificates, KeyFile), DefaultOrigin));
        }
    }

    // MinIO's systemd unit turns MINIO_OPTS into flags. A unit that only loads the same variables would serve plain HTTP.
    private void RejectUnusedCertificate()
    {
        var directory = _variables
            .Peek("MINIO_OPTS")
            ?.Replace('=', ' ')
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .SkipWhile(word => word is not ("--certs-dir" or "-S"))
            .ElementAtOrDefault(1);
        var hasTls = isSet("server:tls") || _values.ContainsKey("server:tls:cert");
        if (directory is not null && !hasTls && MayHaveCertificate(directory))
        {
            throw new ConfigurationException(
                $"the variable MINIO_OPTS has no effect, so the server would use plain HTTP. Add '--certs-dir {directory}' to the command line."
            );
        }
    }

    private void Add(string path, SourcedValue? variable)
    {
        if (variable is not { } value)
        {
            return;
        }

        if (isSet(path))
        {
            _warnings.Add(Overridden(value, path.Replace(':', '.')));
        }
        else
        {
            _values[path] = value;
        }
    }

    private void AddDefault(string path, SourcedValue value)
    {
        if (!isSet(path))
        {
            _values.TryAdd(path, value);
        }
    }

    private static string Overridden(SourcedValue value, string key) =>
        $"the variable {value.Origin} has no effect, because {key} is set.";

    private static string FindAdvice(string name) =>
        name["MINIO_".Length..].Split('_') switch
        {
            ["NOTIFY", ..] => "configure event targets in queue.targets (docs/reference/event-sinks.md)",
            ["IDENTITY", "LDAP", ..] =>
                "docs/reference/ldap.md lists the supported variables, and auth.ldap.servers replaces them all",
            ["IDENTITY", ..] => "see docs/use/openid-connect.md for OpenID Connect",
            ["KMS", ..] => "SSE-S3 uses the root key, and SSE-KMS the keys in encryption.kms (docs/use/encryption.md)",
            ["PROMETHEUS", ..] => "metrics are served at /metrics (docs/operate/monitoring.md)",
            ["DEFAULT", "BUCKETS"] => "list the buckets in BLEEPSTORE__SERVER__BUCKETS",
            _ => "docs/reference/minio.md lists the supported variables",
        };
}
