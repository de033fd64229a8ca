using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using BleepStore.Admin.Disks;
using BleepStore.Admin.Routes;
using BleepStore.Admin.Status;
using BleepStore.Cli.Disks;
using BleepStore.Provisioning.Store.Declarations;

namespace BleepStore.Cli.Connection;

/// <summary>Reads the responses of the admin API. It ignores unknown fields, which a newer server may send.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(BucketSpaceRoutes.SpaceView))]
[JsonSerializable(typeof(Transfer.Moves.ClaimReport))]
[JsonSerializable(typeof(DeclarationReport))]
[JsonSerializable(typeof(DisksView))]
[JsonSerializable(typeof(IntegrityRoutes.ScopeView))]
[JsonSerializable(typeof(JsonObject))]
[JsonSerializable(typeof(OverviewView))]
[JsonSerializable(typeof(RestartView))]
[JsonSerializable(typeof(PlanResponse))]
[JsonSerializable(typeof(ReplicationRoutes.ReplicationView))]
[JsonSerializable(typeof(StorageCommands.OrphanLine))]
internal sealed partial class ClientJson : JsonSerializerContext;
