using System.Collections.Immutable;
using System.Text.Json;
using BleepStore.Events.Messages;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Minio;

/// <summary>
/// Writes events in MinIO's JSON format. Also collects the request details that only this format needs, such as the user agent.
/// </summary>
internal sealed class MinioEventFormat(MinioOptions options, IMetadataStore metadata) : IEventDetails
{
    private const string Principal = "principal";
    private const string UserAgent = "user-agent";
    private const string Endpoint = "endpoint";
    private const string ContentType = "content-type";
    private const int MaxHeaderLength = 512;

    private static readonly ImmutableDictionary<string, string> Internal = ImmutableDictionary<
        string,
        string
    >.Empty.Add(UserAgent, "Internal");

    // MinIO reports an empty region unless one is configured.
    private readonly string _region = options.IsRegionConfigured ? options.S3.Region : "";

    public ImmutableDictionary<string, string> Describe(VerifiedRequest? request)
    {
        if (request is null)
        {
            return Internal;
        }

        return Internal
            .SetItem(UserAgent, Truncate(request.Incoming.Header("User-Agent") ?? ""))
            .SetItem(Endpoint, Truncate($"{(request.Incoming.IsTls ? "https" : "http")}://{request.Incoming.Host}"))
            .SetItem(Principal, PrincipalOf(request));

        static string PrincipalOf(VerifiedRequest verified) =>
            verified.Caller is Caller.Account caller
                ? caller.User ?? caller.SourceKey?.AccessKey ?? caller.AccessKey
                : "";
    }

    /// <summary>
    /// Writes the message for a notification target, such as a webhook. The object key inside <c>Records</c> is URL-encoded.
    /// </summary>
    public void WriteMessage(Utf8JsonWriter json, OutboxEvent row)
    {
        json.WriteStartObject();
        json.WriteString("EventName", NameOf(row));
        json.WriteString("Key", $"{row.Bucket}/{row.Key}");
        WriteRecords(
            json,
            row,
            PercentEncoding.Encode(row.Key, keepSlash: false).Replace("%20", "+", StringComparison.Ordinal),
            showsDetails: true
        );
        json.WriteEndObject();
    }

    /// <summary>Writes one line of a <see cref="ListenNotification"/> stream. The object key is not URL-encoded.</summary>
    /// <param name="showsDetails">False to omit the content type, the user metadata, and who made the change or owns the bucket.</param>
    public void WriteLine(Utf8JsonWriter json, OutboxEvent row, bool showsDetails)
    {
        json.WriteStartObject();
        WriteRecords(json, row, row.Key, showsDetails);
        json.WriteEndObject();
    }

    private void WriteRecords(Utf8JsonWriter json, OutboxEvent row, string key, bool showsDetails)
    {
        var intent = showsDetails
            ? row.Intent
            : row.Intent with
            {
                Principal = "",
                BucketOwner = "",
                SourceAddress = "",
            };
        var details = row.Intent.Details ?? Internal;
        details = showsDetails ? details : details.RemoveRange([Principal, UserAgent]);
        var principal = details.GetValueOrDefault(Principal, intent.Principal);
        json.WriteStartArray("Records");
        json.WriteStartObject();
        json.WriteString("eventVersion", "2.0");
        json.WriteString("eventSource", "minio:s3");
        json.WriteString("awsRegion", _region);
        json.WriteString("eventTime", S3EventRecord.Format(intent.Time));
        json.WriteString("eventName", NameOf(row));
        WriteMap(json, "userIdentity", ("principalId", principal));
        WriteMap(
            json,
            "requestParameters",
            ("principalId", principal),
            ("region", _region),
            ("sourceIPAddress", intent.SourceAddress)
        );
        WriteMap(
            json,
            "responseElements",
            ("x-amz-id-2", RequestIds.HostId(intent.RequestId)),
            ("x-amz-request-id", intent.RequestId),
            ("x-minio-deployment-id", Guid.TryParse(metadata.StoreId, out var id) ? id.ToString() : metadata.StoreId),
            ("x-minio-origin-endpoint", details.GetValueOrDefault(Endpoint, ""))
        );
        json.WriteStartObject("s3");
        json.WriteString("s3SchemaVersion", "1.0");
        json.WriteString("configurationId", "Config");
        json.WriteStartObject("bucket");
        json.WriteString("name", row.Bucket);
        WriteMap(
            json,
            "ownerIdentity",
            ("principalId", intent.BucketOwner.Length > 0 ? intent.BucketOwner : intent.Principal)
        );
        json.WriteString("arn", BucketName.ToArn(row.Bucket));
        json.WriteEndObject();
        WriteObject(json, row, key, showsDetails ? details : null);
        json.WriteEndObject();
        WriteMap(
            json,
            "source",
            ("host", intent.SourceAddress),
            ("port", ""),
            ("userAgent", details.GetValueOrDefault(UserAgent, ""))
        );
        json.WriteEndObject();
        json.WriteEndArray();
    }

    private static void WriteObject(
        Utf8JsonWriter json,
        OutboxEvent row,
        string key,
        ImmutableDictionary<string, string>? details
    )
    {
        json.WriteStartObject("object");
        json.WriteString("key", key);
        var isCreated = NameOf(row).StartsWith("s3:ObjectCreated:", StringComparison.Ordinal);
        if (isCreated)
        {
            json.WriteNumber("size", row.Size);
            json.WriteString("eTag", row.ETag);
        }

        if (isCreated && details is not null)
        {
            var contentType = details.GetValueOrDefault(ContentType) is { Length: > 0 } stored
                ? stored
                : "binary/octet-stream";
            var userMetadata = details
                .Where(detail => detail.Key.StartsWith("x-amz-meta-", StringComparison.Ordinal))
                .OrderBy(detail => detail.Key, StringComparer.Ordinal)
                .Select(detail => (ListingMetadata.Capitalize(detail.Key), detail.Value));
            json.WriteString("contentType", contentType);
            WriteMap(json, "userMetadata", [.. userMetadata, (ContentType, contentType)]);
        }

        if (S3EventRecord.FindVersionId(row) is { } versionId)
        {
            json.WriteString("versionId", versionId);
        }

        json.WriteString("sequencer", S3EventRecord.Sequencer(row));
        json.WriteEndObject();
    }

    private static void WriteMap(
        Utf8JsonWriter json,
        string name,
        params ReadOnlySpan<(string Name, string Value)> entries
    )
    {
        json.WriteStartObject(name);
        foreach (var entry in entries)
        {
            json.WriteString(entry.Name, entry.Value);
        }

        json.WriteEndObject();
    }

    private static string NameOf(OutboxEvent row) => MinioEventNames.Find(row.Intent) ?? row.Intent.Name;

    // Limits the length of a value, because it is stored with every queued event. Never splits a surrogate pair, because half of a pair
    // cannot be encoded.
    private static string Truncate(string text) =>
        text.Length <= MaxHeaderLength
            ? text
            : text[..(char.IsHighSurrogate(text[MaxHeaderLength - 1]) ? MaxHeaderLength - 1 : MaxHeaderLength)];
}
