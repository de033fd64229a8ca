using System.IO.Compression;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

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
    [property: JsonPropertyName("stsuser_mappings")] Dictionary<string, IamArchive.Mapping?>? ExternalMappings = null)
{
    /// <summary>The maximum uncompressed size of the archive.</summary>
    public const int MaxBytes = 24 << 20;

    // Importing without one of these files could drop a deny policy, or report every identity as deleted.
    private static readonly string[] RequiredFiles = ["policies", "users", "groups", "svcaccts", "user_mappings", "group_mappings"];

    /// <summary>Whether every required file is present.</summary>
    [JsonIgnore]
    public bool IsComplete
        => this is { Policies: not null, Users: not null, Groups: not null, ServiceAccounts: not null, UserMappings: not null, GroupMappings: not null };

    /// <summary>Combines the files of a ZIP archive into one JSON object, with a property for each file.</summary>
    /// <exception cref="InvalidDataException">The file is not a complete IAM export, or is too large.</exception>
    public static async Task<string> ReadZipAsync(string path, CancellationToken cancellationToken)
    {
        await using var zip = await ZipFile.OpenReadAsync(path, cancellationToken);
        var combined = new JsonObject();
        var remaining = (long)MaxBytes;
        foreach (var name in RequiredFiles.Append("stsuser_mappings"))
        {
            var entries = zip.Entries.Where(entry => entry.Name == name + ".json").ToArray();
            if (entries.Length == 0 && !RequiredFiles.Contains(name, StringComparer.Ordinal))
            {
                continue;
            }

            var file = entries is [var single] ? single : throw new InvalidDataException($"The archive must contain exactly one {name}.json.");
            if (file.Length < 0 || (remaining -= file.Length) < 0)
            {
                throw new InvalidDataException($"The contents are larger than {MaxBytes >> 20} MiB.");
            }

            var bytes = new byte[file.Length];
            await using var stream = await file.OpenAsync(cancellationToken);
            await stream.ReadExactlyAsync(bytes, cancellationToken);
            if (System.IO.Hashing.Crc32.HashToUInt32(bytes) != file.Crc32)
            {
                throw new InvalidDataException($"The checksum of {file.Name} is wrong.");
            }

            combined[name] = await ParseAsync(bytes, file.Name, cancellationToken) ?? new JsonObject();
        }

        return combined.ToJsonString();
    }

    private static async Task<JsonNode?> ParseAsync(byte[] bytes, string name, CancellationToken cancellationToken)
    {
        try
        {
            // The reader removes a byte order mark and decodes UTF-16, in case the file was edited.
            using var reader = new StreamReader(new MemoryStream(bytes));
            return JsonNode.Parse(
                await reader.ReadToEndAsync(cancellationToken), documentOptions: new JsonDocumentOptions { AllowDuplicateProperties = false });
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"{name} is not valid JSON.", e);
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
        DateTimeOffset? Expiration = null)
    {
        public override string ToString() => nameof(ServiceAccount);
    }
}

/// <summary>Source-generated JSON metadata for <see cref="IamArchive"/>.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(IamArchive))]
internal sealed partial class IamArchiveJson : JsonSerializerContext;
