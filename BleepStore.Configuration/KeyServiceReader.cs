using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Encryption.KeyServices;
using BleepStore.Storage.CloudCredentials;

namespace BleepStore.Configuration;

/// <summary>Reads the key service of the root key or of an SSE-KMS key. It opens no file and sends no request, so every command can load it.</summary>
internal sealed class KeyServiceReader(SettingReader settings, IReadOnlyDictionary<string, string> environment)
{
    private const string ServiceAccountToken = "/var/run/secrets/kubernetes.io/serviceaccount/token";

    private static readonly SettingType<string> Address = SettingTypes.TextWhere(
        IsAddress, "an https:// URL, or an http:// URL of this host, because keys are sent to it");

    private static readonly SettingType<string> VaultName = SettingTypes.TextWhere(IsVaultName, "a name of letters, digits, '-', '_' and '.'");
    private static readonly SettingType<string> VaultPath = SettingTypes.TextWhere(
        text => text.Trim('/').Split('/').All(IsVaultName), "a path of letters, digits, '-', '_', '.' and '/'");

    // Later sections that have no address share this connection and its token.
    private (VaultClient Client, string Mount)? _firstVault;

    /// <summary>Returns whether a section names a key service, even an invalid one.</summary>
    public bool IsSet(string section) => settings.IsSection(section + ".vault") || settings.IsSection(section + ".aws_kms");

    /// <summary>Returns null if the section names no service, or if an error was recorded.</summary>
    public KeyProtector? Read(string section)
    {
        var (service, previous) = (ReadService(section), ReadService(section + ".previous"));
        if (previous is not null && !IsSet(section))
        {
            settings.Reject(section + ".previous", $"requires {section}.vault or {section}.aws_kms.");
        }

        return service is null ? null : new KeyProtector(service, previous);
    }

    private static bool IsAddress(string text)
        => Uri.TryCreate(text, UriKind.Absolute, out var url) && (url.Scheme == Uri.UriSchemeHttps || (url.Scheme == Uri.UriSchemeHttp && url.IsLoopback))
            && url is { UserInfo: "", Query: "", Fragment: "" };

    private static bool IsVaultName(string text)
        => text.Trim('.').Length > 0 && text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.');

    private IKeyService? ReadService(string section)
    {
        var vault = settings.IsSection(section + ".vault") ? ReadVault(section + ".vault") : null;
        var aws = settings.IsSection(section + ".aws_kms") ? ReadAws(section + ".aws_kms") : null;
        if (vault is not null && aws is not null)
        {
            settings.Reject(section + ".aws_kms", $"cannot be combined with {section}.vault. To change the service, move the old one to {section}.previous.");
        }

        return (IKeyService?)vault ?? aws;
    }

    private VaultTransit? ReadVault(string section)
    {
        var key = Require(section + ".key", VaultName);
        var isShared = _firstVault is not null && settings.OptionsOf(section).All(option => option[(section.Length + 1)..] is "key" or "mount");
        var client = isShared ? _firstVault!.Value.Client : ReadConnection(section);
        var mount = settings.Read(section + ".mount", isShared ? _firstVault!.Value.Mount : "transit", VaultPath).Trim('/');
        if (client is null || key is null)
        {
            return null;
        }

        _firstVault ??= (client, mount);
        return new VaultTransit(client, mount, key);
    }

    private VaultClient? ReadConnection(string section)
    {
        var address = Require(section + ".address", Address);
        var vaultNamespace = settings.Read(section + ".namespace", "", VaultPath);
        var caFile = settings.Read(section + ".ca_file", null, SettingTypes.OptionalText);
        var logins = new List<VaultLogin>();
        if (settings.Read(section + ".token_file", null, SettingTypes.OptionalText, isSecret: true) is { } tokenFile)
        {
            logins.Add(VaultLogin.WithToken(Secret(section + ".token_file", tokenFile)));
        }

        if (section + ".approle" is var role && settings.IsSection(role))
        {
            var file = Require(role + ".secret_id_file", SettingTypes.Text, isSecret: true) ?? "";
            logins.Add(VaultLogin.WithAppRole(
                ReadMount(role, "approle"), Require(role + ".role_id", SettingTypes.Text) ?? "", Secret(role + ".secret_id_file", file)));
        }

        if (section + ".kubernetes" is var pod && settings.IsSection(pod))
        {
            var file = settings.Read(pod + ".token_file", ServiceAccountToken, SettingTypes.Text, isSecret: true);
            logins.Add(VaultLogin.WithKubernetes(
                ReadMount(pod, "kubernetes"), Require(pod + ".role", SettingTypes.Text) ?? "", Secret(pod + ".token_file", file)));
        }

        if (logins.Count != 1)
        {
            settings.Reject(section, "must have exactly one of token_file, approle and kubernetes.");
        }

        return address is null || logins.Count != 1
            ? null
            : new VaultClient(new Uri(address), logins[0], vaultNamespace is "" ? null : vaultNamespace, caFile, TimeProvider.System);

        string ReadMount(string method, string fallback) => settings.Read(method + ".mount", fallback, VaultPath).Trim('/');
    }

    private AwsKms? ReadAws(string section)
    {
        var key = Require(section + ".key", SettingTypes.TextWhere(KmsKeyRing.IsName, "a key ID, alias or ARN"));
        var region = settings.Read(
            section + ".region",
            key?.Split(':') is ["arn", _, "kms", var inArn, ..] ? inArn : "",
            SettingTypes.TextWhere(text => text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '-'), "a region code such as eu-central-1"));
        var endpoint = settings.Read(section + ".endpoint_url", "", Address);
        var accessKey = settings.Read(section + ".access_key_id", null, SettingTypes.OptionalText, allowsFile: true);
        var secretKey = settings.Read(section + ".secret_access_key", null, SettingTypes.OptionalText, isSecret: true);
        var useManagedIdentity = ManagedIdentitySetting.Read(settings, section, accessKey is null ? null : "access_key_id");
        if (accessKey is null != secretKey is null)
        {
            settings.Reject(section + ".access_key_id", $"must be set together with {section}.secret_access_key.");
        }

        return key is null ? null : new AwsKms(key, () =>
        {
            var aws = new AwsCredentials(region is "" ? null : region, environment);
            return new AwsKmsAccess(
                aws.Region ?? throw new CloudCredentialsException($"Set {section}.region or AWS_REGION."),
                endpoint is "" ? FindEndpoint(aws, section) : endpoint,
                AwsCredentials.FromKeys(accessKey, secretKey, sessionToken: null) ?? aws.Find(useManagedIdentity)
                    ?? throw new CloudCredentialsException($"No AWS credentials were found. Set {section}.access_key_id or use_managed_identity."));
        });
    }

    // AWS_ENDPOINT_URL and a profile's endpoint usually name an S3 server, such as the backup target, which must never receive a key.
    private string? FindEndpoint(AwsCredentials aws, string section)
    {
        var endpoint = aws.FindEndpoint("KMS");
        return endpoint is null || (endpoint == environment.GetValueOrDefault("AWS_ENDPOINT_URL_KMS") && IsAddress(endpoint))
            ? endpoint
            : throw new CloudCredentialsException(
                $"The AWS environment or profile names an endpoint that is not specific to KMS, or is not an https:// URL. Set {section}.endpoint_url.");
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

    // The file is read at each use, because an agent may replace it.
    private static Func<string> Secret(string key, string path)
        => () => SecretFile.Read(key, path) switch
        {
            ({ } secret, _) => secret.Trim(),
            var (_, error) => throw new KeyServiceException($"{key}: {error}"),
        };
}
