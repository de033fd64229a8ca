using System.Text.Json;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Admin.Routes;

/// <summary>Selects the parameters of an admin request that appear in its audit record.</summary>
internal static class AdminAudit
{
    // Only these text fields are recorded, because other fields, such as secret_key and session_token, can hold secrets.
    private static readonly string[] TextFields =
    [
        "name",
        "path",
        "account",
        "id",
        "arn",
        "bucket",
        "prefix",
        "from",
        "to",
        "to_bucket",
        "target",
        "snapshot",
        "addr",
        "access_key",
        "letter",
        "since",
        "all",
        "force",
        "rate",
        "disk",
        "node",
        "keep_after",
        "user",
        "group",
    ];

    public static void AddQuery(AuditRecord record, S3Query query) =>
        record.Details.AddRange(TextFields.Select(name => (name, query[name])));

    /// <summary>Records a JSON body's numbers, Booleans and allowed text fields. The caller must already have validated the body.</summary>
    public static void AddBody(AuditRecord record, byte[] json)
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
                        JsonValueKind.String when TextFields.Contains(property.Name, StringComparer.Ordinal) =>
                            property.Value.GetString(),
                        _ => null,
                    }
                )
            );
        }
    }
}
