using System.Net;
using System.Text.Json.Nodes;
using BleepStore.Events;

namespace BleepStore.Tests.Events;

/// <summary>Keeps an index of the readable objects, by the rules under "Keep an index or mirror" in docs/use/events.md.</summary>
/// <param name="findETag">Looks up a bucket and key, and returns null if the key is not readable.</param>
internal sealed class IndexingConsumer(Func<string, string, Task<string?>> findETag)
{
    private readonly Dictionary<string, (string Sequencer, string? ETag)> _keys = [];

    /// <summary>One line for each object: its bucket, key and ETag.</summary>
    public string[] Objects =>
        [
            .. _keys
                .Where(entry => entry.Value.ETag is not null)
                .Select(entry => $"{entry.Key} {entry.Value.ETag}")
                .Order(StringComparer.Ordinal),
        ];

    public async Task ApplyAsync(EventMessage message)
    {
        var body = JsonNode.Parse(message.Body.Span)!;
        if (body["data"] is { } data)
            ApplyServerWide((string)body["type"]!, data);
        else if (body["Records"]?[0] is { } record)
            await ApplyNotificationAsync((string)record["eventName"]!, record["s3"]!);
    }

    private void ApplyServerWide(string type, JsonNode data)
    {
        string[] keys = type switch
        {
            "object.created" or "multipart.completed" or "object.deleted" => [(string)data["key"]!],
            "objects.deleted" => [.. data["keys"]!.AsArray().Select(key => (string)key!)],
            _ => [],
        };
        foreach (var key in keys)
            Set((string)data["bucket"]!, key, (string)data["sequencer"]!, (string?)data["etag"]);
    }

    private async Task ApplyNotificationAsync(string name, JsonNode s3)
    {
        var bucket = (string)s3["bucket"]!["name"]!;
        var entry = s3["object"]!;
        var key = WebUtility.UrlDecode((string)entry["key"]!);
        var eTag = name.StartsWith("ObjectCreated:", StringComparison.Ordinal) ? (string?)entry["eTag"] : null;
        if (name.EndsWith(":Delete", StringComparison.Ordinal) && entry["versionId"] is not null)
            eTag = await findETag(bucket, key);

        Set(bucket, key, (string)entry["sequencer"]!, eTag);
    }

    private void Set(string bucket, string key, string sequencer, string? eTag)
    {
        var name = $"{bucket}/{key}";
        if (string.CompareOrdinal(sequencer, _keys.GetValueOrDefault(name).Sequencer) > 0)
            _keys[name] = (sequencer, eTag);
    }
}
