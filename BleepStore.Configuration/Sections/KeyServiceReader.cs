using Amazon.Runtime;
using BleepStore.Common;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sources;
using BleepStore.S3.KeyServices;
using BleepStore.S3.KeyServices.Vault;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage.CloudCredentials;

namespace BleepStore.Configuration.Sections;

/// <summary>Reads the key service of the root key or of an SSE-KMS key. It opens no file and sends no request, so every command can load it.</summary>
internal sealed class KeyServiceReader(SettingReader settings, IReadOnlyDictionary<string, string> environment)
{
    private const string ServiceAccountToken = "/var/run/secrets/kubernetes.io/serviceaccount/token";

    private static readonly SettingType<string> Address = SettingTypes.TextWhere(
        IsAddress,
        "an https:// URL, or an http:// URL of this host, because keys are sent to it"
    );

    private static readonly SettingType<string> VaultName = SettingTypes.TextWhere(
        IsVaultName,
        "a name of letters, digits, '-', '_' and '.'"
    );
    private static readonly SettingType<string> VaultPath = SettingTypes.TextWhere(
        text => text.Trim('/').Split('/').All(IsVaultName),
        "a path of letters, digits, '-', '_', '.' and '/'"
    );

    // A section without an address inherits from the first one of its kind, so that each "previous" section keeps naming the old Vault.
    private Engine? _firstCurrent;
    private Engine? _firstPrevious;

    /// <summary>The Vault credentials of the sections that have been read.</summary>
    public VaultLogins Vaults { get; } = new(TimeProvider.System);

    /// <summary>Returns whether a section names a key service, even an invalid one.</summary>
    public bool IsSet(string section) =>
        settings.IsSection(section + ".vault") || settings.IsSection(section + ".aws_kms");

    /// <summary>Returns null if the section names no service, or if an error was recorded.</summary>
    public KeyProtector? Read(string section)
    {
        var service = ReadService(section, isPrevious: false);
        var previous = ReadService(section + ".previous", isPrevious: true);
        if (previous is not null && !IsSet(section))
        {
            settings.Reject(section + ".previous", $"requires {section}.vault or {section}.aws_kms.");
        }

        return service is null ? null : new KeyProtector(service, previous);
    }

    private static bool IsAddress(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url)
        && (url.Scheme == Uri.UriSchemeHttps || (url.Scheme == Uri.UriSchemeHttp && url.IsLoopback))
        && url is { UserInfo: "", Query: "", Fragment: "" };

    private static bool IsVaultName(string text) =>
        text.Trim('.').Length > 0
        && text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.');

    private IKeyService? ReadService(string section, bool isPrevious)
    {
        var vault = settings.IsSection(section + ".vault") ? ReadVault(section + ".vault", isPrevious) : null;
        var aws = settings.IsSection(section + ".aws_kms") ? ReadAws(section + ".aws_kms") : null;
        if (vault is not null && aws is not null)
        {
            settings.Reject(
                section + ".aws_kms",
                $"cannot be combined with {section}.vault. To change the service, move the old one to {section}.previous."
            );
        }

        return (IKeyService?)vault ?? aws;
    }

    private VaultTransit? ReadVault(string section, bool isPrevious)
    {
        var key = Require(section + ".key", VaultName);
        var options = settings.OptionsOf(section).Select(option => option[(section.Length + 1)..]).ToList();
        var model = isPrevious ? _firstPrevious ?? _firstCurrent : _firstCurrent ?? _firstPrevious;
        var inherited = options.TrueForAll(option => option is "key" or "mount") ? model : null;
        var client = inherited?.Client ?? ReadConnection(section);
        var mount = settings.Read(section + ".mount", inherited?.Mount ?? "transit", VaultPath).Trim('/');
        if (client is null || key is null)
        {
            return null;
        }

        if (isPrevious && options is not ["key"])
        {
            _firstPrevious ??= new Engine(client, mount);
        }
        else if (!isPrevious && inherited is null)
        {
            _firstCurrent ??= new Engine(client, mount);
        }

        return new VaultTransit(client, mount, key);
    }

    private VaultClient? ReadConnection(string section)
    {
        var address = Require(section + ".address", Address);
        var vaultNamespace = settings.Read(section + ".namespace", "", VaultPath);
        var caFile = settings.Read(section + ".ca_file", null, SettingTypes.OptionalText);
        var logins = new List<Func<VaultConnection, VaultLogin>>();
        if (settings.Read(section + ".token_file", null, SettingTypes.OptionalText, isSecret: true) is { } tokenFile)
        {
            logins.Add(vault => new VaultLogin(
                vault,
                VaultMethod.TokenFile,
                Mount: "",
                Role: "",
                Secret(section + ".token_file", tokenFile)
            ));
        }

        if (section + ".approle" is var role && settings.IsSection(role))
        {
            var secret = Secret(
                role + ".secret_id_file",
                Require(role + ".secret_id_file", SettingTypes.Text, isSecret: true) ?? ""
            );
            var mount = ReadMount(role, "approle");
            var roleId = Require(role + ".role_id", SettingTypes.Text) ?? "";
            var isLimited = settings.Read(role + ".limited_uses", false, SettingTypes.Flag);
            logins.Add(vault => new VaultLogin(vault, VaultMethod.AppRole, mount, roleId, secret)
            {
                HasLimitedUses = isLimited,
            });
        }

        if (section + ".kubernetes" is var pod && settings.IsSection(pod))
        {
            var secret = Secret(
                pod + ".token_file",
                settings.Read(pod + ".token_file", ServiceAccountToken, SettingTypes.Text, isSecret: true)
            );
            var mount = ReadMount(pod, "kubernetes");
            var name = Require(pod + ".role", SettingTypes.Text) ?? "";
            logins.Add(vault => new VaultLogin(vault, VaultMethod.Kubernetes, mount, name, secret));
        }

        if (logins.Count != 1)
        {
            settings.Reject(section, "must have exactly one of token_file, approle and kubernetes.");
        }

        return address is null || logins.Count != 1
            ? null
            : Vaults.GetClient(
                logins[0](new VaultConnection(new Uri(address), vaultNamespace is "" ? null : vaultNamespace, caFile))
            );

        string ReadMount(string method, string fallback) =>
            settings.Read(method + ".mount", fallback, VaultPath).Trim('/');
    }

    private AwsKms? ReadAws(string section)
    {
        var key = Require(section + ".key", SettingTypes.TextWhere(KmsKeyRing.IsName, "a key ID, alias or ARN"));
        var region = settings.Read(
            section + ".region",
            key?.Split(':') is ["arn", _, "kms", var inArn, ..] ? inArn : "",
            SettingTypes.TextWhere(
                text => text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '-'),
                "a region code such as eu-central-1"
            )
        );
        var endpoint = settings.Read(section + ".endpoint_url", "", Address);
        var accessKey = settings.Read(section + ".access_key_id", null, SettingTypes.OptionalText, allowsFile: true);
        var secretKey = settings.Read(section + ".secret_access_key", null, SettingTypes.OptionalText, isSecret: true);
        var useManagedIdentity = ManagedIdentitySetting.Read(
            settings,
            section,
            accessKey is null ? null : "access_key_id"
        );
        if (accessKey is null != secretKey is null)
        {
            settings.Reject(
                section + ".access_key_id",
                $"must be set together with {section}.secret_access_key.",
                required: section + ".secret_access_key"
            );
        }

        var keys = settings.WatchAwsKeys(section);
        return key is null ? null : new AwsKms(key, () =>
            {
                var aws = new AwsCredentials(region is "" ? null : region, environment);
                return new AwsKmsAccess(
                    aws.Region ?? throw new CloudCredentialsException($"Set {section}.region or AWS_REGION."),
                    endpoint is "" ? FindEndpoint(aws, section) : endpoint,
                    FindKeys()
                        ?? aws.Find(useManagedIdentity)
                        ?? throw new CloudCredentialsException(
                            $"No AWS credentials were found. Set {section}.access_key_id or use_managed_identity."
                        )
                );
            });

        AWSCredentials? FindKeys() =>
            keys.IsFixed
                ? AwsCredentials.FromKeys(accessKey, secretKey, sessionToken: null)
                : new RotatingAwsKeys(keys);
    }

    // AWS_ENDPOINT_URL and a profile's endpoint usually name an S3 server, such as the backup target, which must never receive a key.
    private string? FindEndpoint(AwsCredentials aws, string section)
    {
        var endpoint = aws.FindEndpoint("KMS");
        return
            endpoint is null
            || (endpoint == environment.GetValueOrDefault("AWS_ENDPOINT_URL_KMS") && IsAddress(endpoint))
            ? endpoint
            : throw new CloudCredentialsException(
                $"The AWS environment or profile names an endpoint that is not specific to KMS, or is not an https:// URL. Set {section}.endpoint_url."
            );
    }

    private string? Require(string key, SettingType<string> type, bool isSecret = false)
    {
        var errors = settings.Errors.Count;
        var value = settings.Read(key, "", type, isSecret);
        if (value is "" && settings.Errors.Count == errors)
        {
            settings.Reject(key, "must be set.", isSecret);
        }

        return value is "" ? null : value;
    }

    /// <summary>Returns a secret whose file is first read when it is needed, because an agent may create it later.</summary>
    public static VaultSecret Secret(string key, string path) =>
        new(key, path, new RotatingSecret("", () => ReadSecret(key, path)));

    private static (string? Secret, string? Error) ReadSecret(string key, string path)
    {
        var (text, error) = SecretFile.Read(key, path);
        var secret = text?.Trim();
        return
            secret is not null
            && key.EndsWith(".vault.token_file", StringComparison.Ordinal)
            && !VaultLogin.IsToken(secret)
            ? (null, "the Vault token file must contain only the token, on one line.")
            : (secret, error);
    }

    private sealed record Engine(VaultClient Client, string Mount);
}
