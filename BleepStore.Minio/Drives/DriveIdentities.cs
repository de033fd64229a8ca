using System.Buffers.Text;
using System.Text;
using System.Text.Json.Nodes;
using BleepStore.Minio.Admin;
using BleepStore.Minio.Drives.Formats;
using BleepStore.Minio.Import;

namespace BleepStore.Minio.Drives;

/// <summary>Converts the IAM files on MinIO's drives to the JSON of an <see cref="IamArchive"/>. Temporary credentials are omitted.</summary>
internal static class DriveIdentities
{
    private const string Root = "config/iam/";

    private static readonly Section[] Sections =
    [
        new("policies", "policies/", "/policy.json", file => (file["Policy"] ?? file).DeepClone()),
        new("users", "users/", "/identity.json", ToUser),
        new("groups", "groups/", "/members.json", file => file),
        new("svcaccts", "service-accounts/", "/identity.json", ToServiceAccount),
        new("user_mappings", "policydb/users/", ".json", file => file),
        new("group_mappings", "policydb/groups/", ".json", file => file),
        new("stsuser_mappings", "policydb/sts-users/", ".json", file => file),
    ];

    /// <summary>Reads every policy, user, group, service account and mapping.</summary>
    /// <exception cref="InvalidDataException">A file cannot be read. It might hold a Deny, so the others are not returned either.</exception>
    public static string Read(MinioDrives drives, CancellationToken cancellationToken)
    {
        if (drives.Omissions.List() is [var omission, ..])
        {
            throw new InvalidDataException(omission.Reason);
        }

        if (Find(drives, Root + "format.json", file => file)?["version"]?.ToJsonString() != "1")
        {
            throw new InvalidDataException(
                $"{Drive.SystemBucket}/{Root}format.json is missing or has an unsupported version. Use mc admin cluster iam export instead."
            );
        }

        var archive = new JsonObject();
        var bytes = 0L;
        foreach (var section in Sections)
        {
            var entries = new JsonObject();
            archive[section.Name] = entries;
            var prefix = Root + section.Directory;
            foreach (var (key, _) in drives.List(Drive.SystemBucket, prefix))
            {
                cancellationToken.ThrowIfCancellationRequested();
                var name = key[prefix.Length..];
                if (
                    Find(drives, key, section.Convert) is not { } entry
                    || !name.EndsWith(section.Suffix, StringComparison.Ordinal)
                )
                {
                    throw new InvalidDataException($"{Drive.SystemBucket}/{key} is not a known IAM file.");
                }

                bytes += name.Length + entry.ToJsonString().Length;
                entries[name[..^section.Suffix.Length]] =
                    bytes <= IamArchive.MaxBytes
                        ? entry
                        : throw new InvalidDataException(
                            $"The IAM files are larger than {IamArchive.MaxBytes >> 20} MiB."
                        );
            }
        }

        // MinIO stores a built-in policy only if it was overwritten.
        foreach (var (name, document) in PolicyCatalog.BuiltIn)
        {
            archive.GetObject("policies")[name] ??= StoredJson.Parse(Encoding.UTF8.GetBytes(document));
        }

        return drives.FindChange() is { } change ? throw new InvalidDataException(change) : archive.ToJsonString();
    }

    private static JsonNode? Find(MinioDrives drives, string name, Func<JsonObject, JsonNode> convert) =>
        drives.FindFile(name, bytes =>
            convert(StoredJson.Parse(drives.Key.OpenFile($"{Drive.SystemBucket}/{name}", bytes)))
        );

    private static JsonObject ToUser(JsonObject file)
    {
        var credentials = file.GetObject("credentials");
        return new JsonObject { ["secretKey"] = credentials.GetText("secretKey"), ["status"] = StatusOf(credentials) };
    }

    private static string StatusOf(JsonObject credentials) =>
        credentials.GetText("status") switch
        {
            "on" or "enabled" => "enabled",
            "off" or "disabled" => "disabled",
            var other => throw new InvalidDataException($"The status {other} is not supported."),
        };

    // The policy that restricts a service account is a claim in its token.
    private static JsonObject ToServiceAccount(JsonObject file)
    {
        var credentials = file.GetObject("credentials");
        var claims =
            credentials.GetText("sessionToken").Split('.') is [_, var payload, _] && Base64Url.IsValid(payload)
                ? StoredJson.Parse(Base64Url.DecodeFromChars(payload))
                : throw new InvalidDataException("The service account's token is malformed.");
        var account = ToUser(file);
        account["parent"] = credentials.GetText("parentUser");
        account["claims"] = claims;
        foreach (var name in (string[])["name", "description", "expiration"])
        {
            account[name] = credentials[name]?.DeepClone();
        }

        if (claims.ContainsKey("sessionPolicy") && claims["sa-policy"]?.ToString() != "inherited-policy")
        {
            account["sessionPolicy"] = StoredJson.Parse(claims.GetBytes("sessionPolicy"));
            claims.Remove("sessionPolicy");
        }

        return account;
    }

    private sealed record Section(string Name, string Directory, string Suffix, Func<JsonObject, JsonNode> Convert);
}
