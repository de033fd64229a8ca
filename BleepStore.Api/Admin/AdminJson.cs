using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Cluster;
using BleepStore.Maintenance.Integrity;
using BleepStore.S3.Authentication.Identities;

namespace BleepStore.Api.Admin;

/// <summary>Source-generated JSON metadata for the admin API. See <see cref="AdminResponse.Json"/> for the options.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Strict, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(AdminError))]
[JsonSerializable(typeof(BackupRequest))]
[JsonSerializable(typeof(BackupRoutes.BackupView))]
[JsonSerializable(typeof(BucketOwnerRoutes.ReassignRequest))]
[JsonSerializable(typeof(BucketOwnerRoutes.ReassignResult))]
[JsonSerializable(typeof(CheckJson.CheckView))]
[JsonSerializable(typeof(ClusterStatus))]
[JsonSerializable(typeof(ClusterRemoval))]
[JsonSerializable(typeof(ClusterRoutes.AddNodeRequest))]
[JsonSerializable(typeof(ClusterRoutes.AddedNode))]
[JsonSerializable(typeof(ClusterRoutes.RaftStats))]
[JsonSerializable(typeof(ClusterSnapshot))]
[JsonSerializable(typeof(CredentialRoutes.CreatedCredential))]
[JsonSerializable(typeof(CredentialRoutes.CredentialPage))]
[JsonSerializable(typeof(CredentialRoutes.NewStatus))]
[JsonSerializable(typeof(DiskRoutes.AddDiskRequest))]
[JsonSerializable(typeof(DiskRoutes.DiskRequest))]
[JsonSerializable(typeof(Disks.DisksView))]
[JsonSerializable(typeof(EventRoutes.EventsView))]
[JsonSerializable(typeof(EventRoutes.DeadLetterPage))]
[JsonSerializable(typeof(EventRoutes.EventCountView))]
[JsonSerializable(typeof(Minio.Import.IamImportReport))]
[JsonSerializable(typeof(IdentityRoutes.AccountPage))]
[JsonSerializable(typeof(IdentityRoutes.GroupPage))]
[JsonSerializable(typeof(IdentityRoutes.NewIdentity))]
[JsonSerializable(typeof(IdentityRoutes.NewKey))]
[JsonSerializable(typeof(IdentityRoutes.UserPage))]
[JsonSerializable(typeof(IdentityView))]
[JsonSerializable(typeof(IntegrityRoutes.IdleView))]
[JsonSerializable(typeof(IntegrityRoutes.ScrubView))]
[JsonSerializable(typeof(MetricsRoutes.MetricsView))]
[JsonSerializable(typeof(MetricsRoutes.HistoryView))]
[JsonSerializable(typeof(NewCredential))]
[JsonSerializable(typeof(OverviewView))]
[JsonSerializable(typeof(OwnershipView))]
[JsonSerializable(typeof(PolicyRoutes.PoliciesView))]
[JsonSerializable(typeof(QuotaRoutes.QuotaLimits))]
[JsonSerializable(typeof(QuotaRoutes.QuotaPage))]
[JsonSerializable(typeof(RestoreRequest))]
[JsonSerializable(typeof(RestoreRoutes.RestoreView))]
[JsonSerializable(typeof(RootKeyRoutes.RootKeyView))]
[JsonSerializable(typeof(ServerRoutes.ServerStatus))]
[JsonSerializable(typeof(SettingsView))]
[JsonSerializable(typeof(StorageSummaryRoutes.BackendStatus))]
[JsonSerializable(typeof(StorageSummaryRoutes.StoreTotals))]
[JsonSerializable(typeof(TaskRoutes.TaskView))]
internal sealed partial class AdminJson : JsonSerializerContext;
