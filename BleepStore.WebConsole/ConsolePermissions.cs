using System.Text.Json;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations;
using BleepStore.S3.Operations.Access;
using BleepStore.S3.Operations.Buckets;
using BleepStore.S3.Operations.Configurations;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Operations.Service;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Rules.Policies.Minio;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Protocol;
using BleepStore.WebConsole.Identities;

namespace BleepStore.WebConsole;

/// <summary>
/// Reports which operations the caller is allowed to use, so that the console can hide the other actions. Also reports a bucket's usage. If
/// the caller lacks ListBuckets permission, the response also names the buckets in which the caller can list at least one folder. The
/// result is only a hint: each operation is still authorized when called.
/// </summary>
internal sealed class ConsolePermissions(
    Authorizer authorizer,
    AccessRules rules,
    S3Denials denials,
    ServerRoles roles,
    QueryAuthorizer iam,
    ScopedSamples samples,
    ListableFolders folders,
    IMetadataStore metadata,
    ListingLimiter listings,
    StorageClassRules classes,
    IDeclaredBuckets declared
)
{
    private const int BucketPageSize = 1000;

    /// <summary>The name under which DeleteObject with a version ID is reported, because that request needs its own permission.</summary>
    private const string DeleteObjectVersion = "DeleteObjectVersion";

    // A caller who can list the bucket is authorized for any operation on a missing object, so as to learn that it is missing. These
    // operations are checked against an imagined object too. Reading is not, because an ACL or a tag can allow it for some objects.
    private static readonly string[] NeedObject =
    [
        nameof(GetObjectRetention),
        nameof(GetObjectLegalHold),
        nameof(PutObjectRetention),
        nameof(PutObjectLegalHold),
        nameof(PutObjectTagging),
        nameof(RestoreObject),
    ];

    private static readonly S3Query AnyVersion = new([
        new QueryParameter(ObjectVersions.Parameter, "null", HasValue: true),
    ]);

    /// <summary>Writes the names of the allowed operations as JSON.</summary>
    /// <param name="context">The context to write the response to.</param>
    /// <param name="request">
    /// The authenticated request. Its <c>key</c> query parameter is the object key used to evaluate object permissions. If it has a
    /// <c>prefix</c> parameter, the response includes a <c>folders</c> array: the folders at or below that prefix that the caller is
    /// allowed to list.
    /// </param>
    /// <param name="bucket">The bucket to check, or null for service-level operations.</param>
    public async Task WriteAsync(HttpContext context, VerifiedRequest request, string? bucket)
    {
        var cancellationToken = context.RequestAborted;
        var record = bucket is null
            ? null
            : await metadata.FindBucketAsync(bucket, cancellationToken)
                ?? throw new S3Exception(Authorizer.MissingBucket(bucket));
        var sampleRequest = VerifiedRequest.Verifier.ForObject(
            request,
            bucket,
            bucket is null ? null : request.Query["key"] ?? "any"
        );
        var allowed = new HashSet<string>(StringComparer.Ordinal);
        foreach (
            var definition in S3Operations
                .All.Select(route => route.Definition)
                .Where(definition => definition.Header is null && !definition.TakesForm)
        )
        {
            if (await IsAllowedAsync(sampleRequest, definition, record, cancellationToken))
            {
                allowed.Add(definition.Name);
            }
        }

        var versionRequest = VerifiedRequest.Verifier.ForObject(
            request,
            bucket,
            sampleRequest.Incoming.Key,
            AnyVersion
        );
        if (
            record is not null
            && await IsAllowedAsync(versionRequest, DeleteObject.Definition, record, cancellationToken)
        )
        {
            allowed.Add(DeleteObjectVersion);
        }

        var prefix = request.Query["prefix"];
        await AddScopedAsync(allowed, request, record, prefix, cancellationToken);
        var listable =
            record is null || prefix is null
                ? null
                : await folders.ListAsync(request, record, prefix, cancellationToken);
        if (
            listable is not null
            && await IsAllowedAsync(
                ListableFolders.ListRequest(request, record!.Name, prefix!),
                ListObjectVersions.Definition,
                record,
                cancellationToken
            )
        )
        {
            allowed.Add(nameof(ListObjectVersions));
        }

        context.Response.ContentType = "application/json";
        await using var json = new Utf8JsonWriter(context.Response.BodyWriter);
        json.WriteStartObject();
        WriteArray(json, "operations", allowed);
        if (bucket is null)
        {
            await WriteAdministrationAsync(json, request, cancellationToken);
        }

        if (allowed.Contains(nameof(PutBucketLifecycleConfiguration)))
        {
            WriteArray(json, "tier_classes", classes.ListTierClasses(request.Incoming.Dialect.IsMinio));
        }

        if (
            record is not null
            && prefix is null
            && request.Incoming.Dialect.IsMinio
            && allowed.Contains(nameof(GetBucketPolicy))
        )
        {
            WriteAnonymousPolicy(json, record);
        }

        if (
            record is not null
            && allowed.Overlaps([nameof(PutBucketPolicy), nameof(PutBucketLifecycleConfiguration)])
            && await declared.FindSourceAsync(record, cancellationToken) is { } source
        )
        {
            json.WriteString("declared_in", source);
        }

        if (listable is not null)
        {
            WriteArray(json, "folders", listable);
        }

        if (record is not null && allowed.Contains(nameof(ListObjectsV2)))
        {
            var quota = await GetVisibleQuotaAsync(request, record, cancellationToken);
            WriteUsage(json, await metadata.GetUsageAsync(record.BucketId, cancellationToken), quota);
        }
        else if (bucket is null && !allowed.Contains(nameof(ListBuckets)))
        {
            await WriteAccessibleBucketsAsync(json, request, cancellationToken);
        }

        json.WriteEndObject();
        await json.FlushAsync(cancellationToken);
    }

    private async Task WriteAdministrationAsync(
        Utf8JsonWriter json,
        VerifiedRequest request,
        CancellationToken cancellationToken
    )
    {
        var query = new QueryRequest(S3Query.Empty, request.Caller, request.Incoming);
        var role = await roles.FindAsync(query.Caller, request.Incoming, action: null, cancellationToken);
        json.WriteString("server_role", role.ToString());
        json.WriteBoolean("lists_users", await iam.IsAllowedAsync(query, "iam:ListUsers", "*", cancellationToken));
    }

    // Adds CreateBucket or PutObject if the caller may use it for some names.
    private async Task AddScopedAsync(
        HashSet<string> allowed,
        VerifiedRequest request,
        BucketRecord? record,
        string? prefix,
        CancellationToken cancellationToken
    )
    {
        var bucket = record?.Name;
        var definition = CreateBucket.Definition;
        var folder = "";
        if (bucket is not null)
        {
            definition = PutObject.Definition;
            folder = $"{bucket}/{prefix}";
        }

        foreach (var name in await samples.ListAsync((Caller.Account)request.Caller, folder, cancellationToken))
        {
            var sample = VerifiedRequest.Verifier.ForObject(
                request,
                bucket ?? name,
                bucket is null ? null : prefix + name
            );
            if (
                !allowed.Contains(definition.Name)
                && await IsAllowedAsync(sample, definition, record, cancellationToken)
            )
            {
                allowed.Add(definition.Name);
            }
        }
    }

    // The console is another route to what mc quota info shows.
    private async Task<BucketQuota> GetVisibleQuotaAsync(
        VerifiedRequest request,
        BucketRecord bucket,
        CancellationToken cancellationToken
    )
    {
        var reading = AccessRequirement.OnService("admin:GetBucketQuota");
        var check = new AuthorizationRequest(request, ListObjectsV2.Definition, reading, Bucket: null, Object: null);
        var quota = BucketQuota.Of(bucket);
        return await denials.NamesAsync(check, cancellationToken)
            ? quota with
            {
                MaxBytes = null,
                MaxObjects = null,
            }
            : quota;
    }

    private static void WriteArray(Utf8JsonWriter json, string name, IEnumerable<string> values)
    {
        json.WriteStartArray(name);
        foreach (var value in values)
        {
            json.WriteStringValue(value);
        }

        json.WriteEndArray();
    }

    private static void WriteAnonymousPolicy(Utf8JsonWriter json, BucketRecord bucket)
    {
        if (
            bucket.Configurations.TryGetValue(BucketAccess.PolicyName, out var policy)
            && MinioBucketPolicy.FindAnonymousForm(policy, bucket.Name) is { } form
        )
        {
            json.WriteString("anonymous_policy", form);
        }
    }

    private static void WriteUsage(Utf8JsonWriter json, BucketUsage usage, BucketQuota quota)
    {
        json.WriteNumber("objects", usage.Counters.Objects);
        json.WriteNumber("bytes", usage.Counters.Bytes);
        json.WriteStartObject("quota");
        json.WriteNumber("used_objects", usage.Objects);
        json.WriteNumber("used_bytes", usage.Bytes);
        if (quota.MaxObjects is { } maxObjects)
        {
            json.WriteNumber("max_objects", maxObjects);
        }

        if (quota.MaxBytes is { } maxBytes)
        {
            json.WriteNumber("max_bytes", maxBytes);
        }

        json.WriteEndObject();
    }

    private async Task WriteAccessibleBucketsAsync(
        Utf8JsonWriter json,
        VerifiedRequest request,
        CancellationToken cancellationToken
    )
    {
        json.WriteStartArray("buckets");
        var account = ((Caller.Account)request.Caller).AccountId;
        using var lease = await listings.AcquireAsync(new Tenant(account), cancellationToken);
        await foreach (
            var bucket in metadata.EnumerateBucketsAsync(
                account,
                prefix: "",
                after: null,
                BucketPageSize,
                cancellationToken
            )
        )
        {
            if ((await folders.ListAsync(request, bucket, prefix: "", cancellationToken)).Count > 0)
            {
                json.WriteStartObject();
                json.WriteString("name", bucket.Name);
                json.WriteString("created", bucket.CreatedAt);
                json.WriteEndObject();
            }
        }

        json.WriteEndArray();
    }

    private async ValueTask<bool> IsAllowedAsync(
        VerifiedRequest request,
        S3OperationDefinition definition,
        BucketRecord? bucket,
        CancellationToken cancellationToken
    )
    {
        try
        {
            if (bucket is not null && NeedObject.Contains(definition.Name, StringComparer.Ordinal))
            {
                var requirement = definition.Requirements(request.Incoming)[0];
                var check = new AuthorizationRequest(request, definition, requirement, bucket, Object: null);
                return await rules.IsAllowedAsync(check.WithoutObject(), cancellationToken);
            }

            return (await authorizer.AuthorizeAsync(request, definition, cancellationToken)).Refusal is null;
        }
        catch (S3Exception)
        {
            // The decision depends on details of the actual request, which are unknown here. Report the operation as allowed, so that the
            // console shows it.
            return true;
        }
    }
}
