using System.Text.Json;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Admin.Routes;

/// <summary>Selects the parameters of an admin request that appear in its audit record.</summary>
internal static class AdminAudit
{
    public static void AddQuery(AuditRecord record, AdminRoute route, S3Query query) =>
        record.Details.AddRange(route.Query.Select(parameter => (parameter.Name, query[parameter.Name])));

    /// <summary>Records a JSON body's numbers, Booleans and audited text fields. The caller must already have validated the body.</summary>
    public static void AddBody(AuditRecord record, AdminRoute route, byte[] json)
    {
        using var document = JsonDocument.Parse(json);
        if (document.RootElement.ValueKind != JsonValueKind.Object)
        {
            return;
        }

        foreach (var property in document.RootElement.EnumerateObject())
        {
            record.Details.Add(
                (
                    property.Name,
                    property.Value.ValueKind switch
                    {
                        JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False =>
                            property.Value.GetRawText(),
                        JsonValueKind.String when route.AuditedFields.Contains(property.Name, StringComparer.Ordinal) =>
                            property.Value.GetString(),
                        _ => null,
                    }
                )
            );
        }
    }
}
