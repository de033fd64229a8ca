using System.Text.Json;
using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Authorization;
using BleepStore.Api.Operations;
using BleepStore.Api.Operations.Buckets;
using BleepStore.Api.Operations.Service;
using BleepStore.Api.Requests;
using BleepStore.Api.Wire.Protocol;
using BleepStore.Metadata;

namespace BleepStore.Api.WebConsole;

/// <summary>
/// Reports the caller's allowed operations and a bucket's usage, so that the console can hide unavailable actions. A caller without ListBuckets
/// permission also gets the names of the buckets whose objects it can list. The result is only a hint: each operation is still authorized when
/// called.
/// </summary>
internal sealed class ConsolePermissions(Authorizer authorizer, IMetadataStore metadata)
{
    private const int BucketPageSize = 1000;

    /// <summary>Writes the names of the allowed operations as JSON.</summary>
    /// <param name="context">The context to write the response to.</param>
    /// <param name="request">The authenticated request. Its <c>key</c> query parameter is the object key used to evaluate object permissions.</param>
    /// <param name="bucket">The bucket to check, or null for service-level operations.</param>
    public async Task WriteAsync(HttpContext context, VerifiedRequest request, string? bucket)
    {
        var cancellationToken = context.RequestAborted;
        var record = bucket is null ? null : await metadata.FindBucketAsync(bucket, cancellationToken) ?? throw new S3Exception(Authorizer.MissingBucket(bucket));
        var sampleRequest = VerifiedRequest.Verifier.ForObject(request, bucket, bucket is null ? null : request.Query["key"] ?? "any");
        var allowed = new HashSet<string>(StringComparer.Ordinal);
        foreach (var definition in S3Operations.All.Select(route => route.Definition).Where(definition => definition.Header is null && !definition.TakesForm))
        {
            if (await IsAllowedAsync(sampleRequest, definition, cancellationToken))
            {
                allowed.Add(definition.Name);
            }
        }

        context.Response.ContentType = "application/json";
        await using var json = new Utf8JsonWriter(context.Response.BodyWriter);
        json.WriteStartObject();
        json.WriteStartArray("operations");
        foreach (var name in allowed)
        {
            json.WriteStringValue(name);
        }

        json.WriteEndArray();
        if (record is not null && allowed.Contains(nameof(ListObjectsV2)))
        {
            var counters = await metadata.CountAsync(record.BucketId, cancellationToken);
            json.WriteNumber("objects", counters.Objects);
            json.WriteNumber("bytes", counters.Bytes);
        }
        else if (bucket is null && !allowed.Contains(nameof(ListBuckets)))
        {
            await WriteAccessibleBucketsAsync(json, request, cancellationToken);
        }

        json.WriteEndObject();
        await json.FlushAsync(cancellationToken);
    }

    private async Task WriteAccessibleBucketsAsync(Utf8JsonWriter json, VerifiedRequest request, CancellationToken cancellationToken)
    {
        json.WriteStartArray("buckets");
        var account = ((Caller.Account)request.Caller).AccountId;
        for (string? after = null; ;)
        {
            var page = await metadata.ListBucketsAsync(account, prefix: "", after, BucketPageSize, cancellationToken);
            foreach (var bucket in page)
            {
                if (await IsAllowedAsync(VerifiedRequest.Verifier.ForObject(request, bucket.Name, key: null), ListObjectsV2.Definition, cancellationToken))
                {
                    json.WriteStartObject();
                    json.WriteString("name", bucket.Name);
                    json.WriteString("created", bucket.CreatedAt);
                    json.WriteEndObject();
                }
            }

            if (page.Length < BucketPageSize)
            {
                break;
            }

            after = page[^1].Name;
        }

        json.WriteEndArray();
    }

    private async ValueTask<bool> IsAllowedAsync(VerifiedRequest request, S3OperationDefinition definition, CancellationToken cancellationToken)
    {
        try
        {
            return (await authorizer.AuthorizeAsync(request, definition, cancellationToken)).Refusal is null;
        }
        catch (S3Exception)
        {
            // The decision depends on the actual request, so show the action.
            return true;
        }
    }
}
