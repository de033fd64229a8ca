using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Operations.Buckets;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.WebConsole;

/// <summary>
/// Reports which of the visible files in the console's list are public or archived, using the checks of a real download. A file that the
/// caller may not read has no marks, like a file that does not exist. For a planned file, it reports whether the name is public.
/// </summary>
internal sealed class FileMarks(
    AccessRules rules,
    ArchiveGate archive,
    ObjectKeys keys,
    VerifiedRequest.Verifier verifier,
    IMetadataStore metadata,
    RequestAdmission admission,
    ListingLimiter listings
)
{
    // Limits the access checks in one request.
    public const int MaxFiles = 50;

    private const int MaxBodyBytes = 512 << 10;
    private const int Parallelism = 8;

    // An address that is reserved for documentation stands for a stranger, so that a policy for one network does not count as public.
    private static readonly IPAddress Stranger = IPAddress.Parse("192.0.2.1");

    private static readonly S3Error Malformed = S3Errors.InvalidArgument.WithMessage(
        $"The body must be a JSON array of at most {MaxFiles} objects, each with a key and an optional version."
    );

    /// <summary>Writes a JSON array with the marks of each file in the request's body.</summary>
    public async Task WriteAsync(HttpContext context, VerifiedRequest request, string bucketName)
    {
        var cancellationToken = context.RequestAborted;
        var files = await ReadFilesAsync(context, request);
        var bucket = await metadata.FindBucketAsync(bucketName, cancellationToken)
            ?? throw new S3Exception(Authorizer.MissingBucket(bucketName));
        var unsigned = request.Incoming with
        {
            Headers = new HeaderDictionary(),
            Query = S3Query.Empty,
            RemoteAddress = Stranger,
        };
        var anonymous = await verifier.VerifyAsync(unsigned, cancellationToken);
        RequesterPays.Charges(anonymous, AuthorizedRecords.None with { Bucket = bucket }, out var needsPayer);
        AuthorizationBatch.Begin(request);
        anonymous.BatchBudget = request.BatchBudget;
        var result = new JsonArray();
        using (await listings.AcquireAsync(new Tenant(((Caller.Account)request.Caller).AccountId), cancellationToken))
        {
            // With a shared database, each file costs a round trip. Overlap them, but authorize in turn, because the batch shares one budget.
            foreach (var chunk in files.Chunk(Parallelism))
            {
                var records = await Task.WhenAll(chunk.Select(file => FindAsync(bucket, file, cancellationToken)));
                foreach (var (file, record) in chunk.Zip(records))
                {
                    var marks = new JsonObject();
                    if (file.IsPlanned && await MayReadAsync(request, bucket, file, record: null, cancellationToken))
                    {
                        marks["public"] =
                            !needsPayer && await MayReadAsync(anonymous, bucket, file, record: null, cancellationToken);
                    }
                    else if (
                        !file.IsPlanned
                        && record is { IsDeleteMarker: false }
                        && await MayReadAsync(request, bucket, file, record, cancellationToken)
                    )
                    {
                        var needsCredentials =
                            needsPayer
                            || record.Encryption?.Mode == EncryptionMode.SseC
                            || KmsPermissions.IsHiddenFromAnonymous(anonymous, record.Encryption)
                            || !keys.MayUse(record.Encryption, S3Request.AnonymousId);
                        marks["public"] =
                            !needsCredentials && await MayReadAsync(anonymous, bucket, file, record, cancellationToken);
                        marks["archived"] = await archive.CheckAsync(record, cancellationToken) is not null;
                    }

                    result.Add((JsonNode)marks);
                }
            }
        }

        context.Response.ContentType = "application/json";
        await context.Response.WriteAsync(result.ToJsonString(), cancellationToken);
    }

    private async Task<ListedFile[]> ReadFilesAsync(HttpContext context, VerifiedRequest request)
    {
        var (incoming, document) = admission.OpenDocument(context, request.Incoming, MaxBodyBytes);
        await using var memory = document;
        document.Caller = request.Caller;
        using var body = RequestBody.Open(incoming, request.Payload, BodyRequirements.Document(MaxBodyBytes));
        var bytes = await body.ReadAllAsync(context.RequestAborted);
        try
        {
            using var json = JsonDocument.Parse(bytes);
            return json.RootElement.GetArrayLength() <= MaxFiles
                ? [.. json.RootElement.EnumerateArray().Select(ReadFile)]
                : throw new S3Exception(Malformed);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw new S3Exception(Malformed);
        }
    }

    private static ListedFile ReadFile(JsonElement file) =>
        new(
            file.GetProperty("key").GetString() is { Length: > 0 and <= S3Limits.MaxKeyBytes } key
                ? key
                : throw new S3Exception(Malformed),
            file.TryGetProperty("version", out var version) ? version.GetString() : null,
            file.TryGetProperty("planned", out var planned) && planned.GetBoolean()
        );

    private async Task<ObjectRecord?> FindAsync(
        BucketRecord bucket,
        ListedFile file,
        CancellationToken cancellationToken
    ) =>
        file.VersionId is null
            ? await metadata.FindObjectAsync(bucket.BucketId, file.Key, cancellationToken)
            : await metadata.FindVersionAsync(bucket.BucketId, file.Key, file.VersionId, cancellationToken);

    private ValueTask<bool> MayReadAsync(
        VerifiedRequest caller,
        BucketRecord bucket,
        ListedFile file,
        ObjectRecord? record,
        CancellationToken cancellationToken
    )
    {
        var query = file.VersionId is null
            ? null
            : new S3Query([new QueryParameter(ObjectVersions.Parameter, file.VersionId, HasValue: true)]);
        var read = VerifiedRequest.Verifier.ForObject(caller, bucket.Name, file.Key, query);
        var check = new AuthorizationRequest(
            read,
            GetObject.Definition,
            GetObject.Definition.Requirements(read.Incoming)[0],
            bucket,
            record
        );
        return rules.IsAllowedAsync(record is null ? check.WithoutObject() : check, cancellationToken);
    }

    private sealed record ListedFile(string Key, string? VersionId, bool IsPlanned);
}
