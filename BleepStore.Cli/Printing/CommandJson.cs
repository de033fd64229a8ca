using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Backups;
using BleepStore.Cli.Buckets;
using BleepStore.Cli.Declarations;
using BleepStore.Cli.Disks;
using BleepStore.Cli.Security;

namespace BleepStore.Cli.Printing;

/// <summary>Source-generated JSON metadata for command output that the admin API does not return.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Strict,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(BackupCommand.PruneView))]
[JsonSerializable(typeof(BackupCommand.SnapshotView))]
[JsonSerializable(typeof(BucketKey))]
[JsonSerializable(typeof(BucketCommands.BucketPage))]
[JsonSerializable(typeof(BucketCommands.BucketView))]
[JsonSerializable(typeof(ConfigCheckResult))]
[JsonSerializable(typeof(KeyProtectCommand.ProtectResult))]
[JsonSerializable(typeof(KeyUsageCommand.UsageResult))]
[JsonSerializable(typeof(RestoreMetadataCommand.RestoredMetadata))]
internal sealed partial class CommandJson : JsonSerializerContext
{
    /// <summary>The admin API's options, with these types in place of its own.</summary>
    public static JsonSerializerOptions Output => field ??= new(AdminResponse.Json) { TypeInfoResolver = Default };
}
