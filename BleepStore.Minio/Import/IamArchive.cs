using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Common;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Minio.Import;

/// <summary>
/// The contents of the archive that <c>mc admin cluster iam export</c> writes. Each property holds one JSON file of the archive, parsed
/// into a dictionary that is keyed by name.
/// </summary>
internal sealed record IamArchive(
    Dictionary<string, JsonElement>? Policies = null,
    Dictionary<string, IamArchive.User?>? Users = null,
    Dictionary<string, IamArchive.Group?>? Groups = null,
    [property: JsonPropertyName("svcaccts")] Dictionary<string, IamArchive.ServiceAccount?>? ServiceAccounts = null,
    [property: JsonPropertyName("user_mappings")] Dictionary<string, IamArchive.Mapping?>? UserMappings = null,
    [property: JsonPropertyName("group_mappings")] Dictionary<string, IamArchive.Mapping?>? GroupMappings = null,
    [property: JsonPropertyName("stsuser_mappings")] Dictionary<string, IamArchive.Mapping?>? ExternalMappings = null
)
{
    /// <summary>The maximum uncompressed size of the archive.</summary>
    public const int MaxBytes = 24 << 20;

    private const int MaxFiles = 1000;

    // Importing without one of these files could drop a deny policy, or report every identity as deleted.
    private static readonly string[] RequiredFiles =
    [
        "policies",
        "users",
        "groups",
        "svcaccts",
        "user_mappings",
        "group_mappings",
    ];

    /// <summary>Whether every required file is present.</summary>
    [JsonIgnore]
    public bool IsComplete =>
        this
            is {
                Policies: not null,
                Users: not null,
                Groups: not null,
                ServiceAccounts: not null,
                UserMappings: not null,
                GroupMappings: not null
            };

    /// <summary>Combines the files of a ZIP archive into one JSON object, with a property for each file.</summary>
    /// <exception cref="InvalidDataException">The file is not a complete IAM export, or is too large.</exception>
    public static async Task<string> ReadZipAsync(string path, CancellationToken cancellationToken)
    {
        await using var zip = await ZipFile.OpenReadAsync(path, cancellationToken);
        if (zip.Entries.Count > MaxFiles)
        {
            throw new InvalidDataException($"The archive has more than {MaxFiles} files.");
        }

        using var combined = new MemoryStream();
        await using var writer = new Utf8JsonWriter(combined);
        writer.WriteStartObject();
        var size = new IamArchiveSize();
        var remaining = (long)MaxBytes;
        foreach (var name in RequiredFiles.Append("stsuser_mappings"))
        {
            var entries = zip.Entries.Where(entry => entry.Name == name + ".json").ToArray();
            if (entries.Length == 0 && !RequiredFiles.Contains(name, StringComparer.Ordinal))
            {
                continue;
            }

            var file = entries is [var single]
                ? single
                : throw new InvalidDataException($"The archive must contain exactly one {name}.json.");
            if (file.Length < 0 || (remaining -= file.Length) < 0)
            {
                throw TooLarge();
            }

            var bytes = new byte[file.Length];
            await using var stream = await file.OpenAsync(cancellationToken);
            await stream.ReadExactlyAsync(bytes, cancellationToken);
            if (System.IO.Hashing.Crc32.HashToUInt32(bytes) != file.Crc32)
            {
                throw new InvalidDataException($"The checksum of {file.Name} is wrong.");
            }

            Append(writer, name, bytes, size);
        }

        writer.WriteEndObject();
        await writer.FlushAsync(cancellationToken);
        return combined.Length <= MaxBytes
            ? Encoding.UTF8.GetString(combined.GetBuffer(), 0, (int)combined.Length)
            : throw TooLarge();
    }

    private static InvalidDataException TooLarge() => new($"The contents are larger than {MaxBytes >> 20} MiB.");

    private static void Append(Utf8JsonWriter writer, string name, byte[] bytes, IamArchiveSize size)
    {
        try
        {
            // An editor may have added a byte order mark, or saved the file as UTF-16.
            var text = StrictText.DecodeFile(bytes)
                ?? throw new InvalidDataException($"{name}.json contains invalid bytes or a NUL character.");
            var json = Encoding.UTF8.GetBytes(text);
            size.Add(json, entryDepth: 1);
            using var document = JsonDocument.Parse(json, new JsonDocumentOptions { AllowDuplicateProperties = false });
            writer.WriteStartObject(name);
            if (document.RootElement.ValueKind is not (JsonValueKind.Object or JsonValueKind.Null))
            {
                throw new InvalidDataException($"{name}.json must contain a JSON object.");
            }

            foreach (
                var entry in document.RootElement.ValueKind == JsonValueKind.Null
                    ? []
                    : (IEnumerable<JsonProperty>)document.RootElement.EnumerateObject()
            )
            {
                // Escaping can make an entry six times as long as it was in the file.
                entry.WriteTo(writer);
                writer.Flush();
                if (writer.BytesCommitted > MaxBytes)
                {
                    throw TooLarge();
                }
            }

            writer.WriteEndObject();
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"{name}.json is not valid JSON.", e);
        }
    }

    internal sealed record User(string? SecretKey = null, string? Status = null)
    {
        public override string ToString() => nameof(User);
    }

    internal sealed record Group(string? Status = null, string?[]? Members = null);

    /// <summary>The policies of a user or group.</summary>
    /// <param name="Policy">Policy names, separated by commas.</param>
    internal sealed record Mapping(string? Policy = null);

    internal sealed record ServiceAccount(
        string? Parent = null,
        string? SecretKey = null,
        Dictionary<string, JsonElement>? Claims = null,
        JsonElement SessionPolicy = default,
        string? Status = null,
        string? Name = null,
        string? Description = null,
        DateTimeOffset? Expiration = null
    )
    {
        /// <summary>Returns the DN of the LDAP user that owns the key, or null. MinIO normalizes <c>ldapUser</c> in a way that can lose characters.</summary>
        public string? FindLdapUser() =>
            Claims?.ContainsKey("ldapUser") == true ? FindClaim("ldapActualUser") ?? FindClaim("ldapUser") ?? "" : null;

        public string? FindClaim(string name) =>
            Claims?.GetValueOrDefault(name) is { ValueKind: JsonValueKind.String } claim
            && claim.GetString() is { Length: > 0 } text
                ? text
                : null;

        public override string ToString() => nameof(ServiceAccount);
    }
}

/// <summary>Source-generated JSON metadata for <see cref="IamArchive"/>.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    GenerationMode = JsonSourceGenerationMode.Metadata,
    Converters = [typeof(TimestampConverter)]
)]
[JsonSerializable(typeof(IamArchive))]
internal sealed partial class IamArchiveJson : JsonSerializerContext;
