using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Import;

/// <summary>
/// The private protocol between <c>bleepstore import</c> and the server: <c>POST /BUCKET?bleepstore-import=ACTION</c> on the S3 port. It
/// exists because the S3 API cannot set a version's ID, time or ETag. Only the server's root credentials are accepted, and bucket policies
/// do not apply.
/// </summary>
internal static class ImportProtocol
{
    public const string Operation = "Import";
    public const string Parameter = "bleepstore-import";

    /// <summary>
    /// The header that holds the <see cref="VersionRequest"/> as Base64-encoded JSON. The body is reserved for the object data.
    /// </summary>
    public const string VersionHeader = "x-amz-bleepstore-import";

    public const string Settings = "settings";
    public const string List = "list";
    public const string Add = "add";
    public const string Update = "update";
    public const string Remove = "remove";
    public const string StartUpload = "start-upload";
    public const string AddPart = "add-part";
    public const string AbortUpload = "abort-upload";
    public const string Describe = "describe";
    public const string Reveal = "reveal";

    private const long MaxDocumentBytes = 4L << 20;

    public static ImmutableArray<S3Route> Routes =>
        [
            Route(Settings, services => ActivatorUtilities.CreateInstance<ImportSettingsHandler>(services)),
            Route(Describe, services => ActivatorUtilities.CreateInstance<ImportSourceHandler>(services)),
            Route(Reveal, services => ActivatorUtilities.CreateInstance<ImportRevealHandler>(services)),
            .. new[] { List, Update, Remove }.Select(action =>
                Route(action, services => ActivatorUtilities.CreateInstance<ImportChangeHandler>(services))
            ),
            .. new[] { Add, StartUpload, AddPart, AbortUpload }.Select(action =>
                Route(action, services => ActivatorUtilities.CreateInstance<ImportDataHandler>(services))
            ),
        ];

    /// <summary>Returns the bucket that the request names.</summary>
    /// <exception cref="S3Exception">NoSuchBucket.</exception>
    public static async ValueTask<BucketRecord> GetBucketAsync(
        IMetadataStore metadata,
        S3Request request,
        CancellationToken cancellationToken
    ) =>
        await metadata.FindBucketAsync(request.Incoming.Bucket ?? "", cancellationToken)
        ?? throw new S3Exception(Authorizer.MissingBucket(request.Incoming.Bucket ?? ""));

    /// <summary>Parses the JSON body of a request.</summary>
    /// <exception cref="S3Exception">The body is not a valid request.</exception>
    public static async ValueTask<T> ReadBodyAsync<T>(
        S3Request request,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken
    )
    {
        using var body = request.OpenBody(BodyRequirements.Document(MaxDocumentBytes));
        return Parse(await body.ReadAllAsync(cancellationToken), type);
    }

    /// <summary>Parses the header that describes the imported version.</summary>
    /// <exception cref="S3Exception">The header does not contain a valid <see cref="VersionRequest"/>.</exception>
    public static VersionRequest ReadVersion(S3Request request)
    {
        var text = request.Header(VersionHeader) ?? "";
        var bytes = new byte[text.Length];
        var sent = Parse(
            bytes.AsSpan(0, Convert.TryFromBase64String(text, bytes, out var length) ? length : 0),
            ImportJson.Default.VersionRequest
        );
        return
            sent.Version
                is {
                    Key.Length: > 0,
                    VersionId: not null,
                    Size: >= 0,
                    UserMetadata.IsDefault: false,
                    Tags.IsDefault: false,
                    Acl.Grants.IsDefault: false
                }
            ? sent
            : throw Invalid("The import request is incomplete.");
    }

    public static S3Response Respond<T>(T value, JsonTypeInfo<T> type)
    {
        var bytes = JsonSerializer.SerializeToUtf8Bytes(value, type);
        return S3Response
            .FromContent(StatusCodes.Status200OK, new MemoryStream(bytes), bytes.Length, HeldContent.None)
            .With("Content-Type", "application/json");
    }

    /// <summary>
    /// Converts the status of a metadata write to a response. A success response includes <paramref name="losses"/>, which describes the
    /// properties that could not be imported. Any other status becomes an S3 error.
    /// </summary>
    public static S3Response Respond(
        WriteStatus status,
        BucketRecord bucket,
        List<string> losses,
        string? uploadId = null,
        bool isUnverified = false
    ) =>
        status switch
        {
            WriteStatus.Done => Respond(
                new VersionResponse([.. losses], uploadId, isUnverified),
                ImportJson.Default.VersionResponse
            ),
            WriteStatus.VersioningRequired => S3Errors.InvalidRequest.WithMessage(
                "The target bucket does not have versioning."
            ),
            WriteStatus.BucketNotLocked => S3Errors.InvalidRequest.WithMessage(
                "The version is locked, but the target bucket does not have Object Lock."
            ),
            WriteStatus.ObjectLocked => S3Errors.InvalidRequest.WithMessage(
                "Object Lock protects the version in the target bucket."
            ),
            WriteStatus.ObjectChanged => S3Errors.OperationAborted.WithMessage(
                "The key was written to during the import. Run the import again."
            ),
            _ => OutcomeErrors.Map(status, bucket.Name)!,
        };

    public static S3Exception Invalid(string message) => new(S3Errors.InvalidRequest.WithMessage(message));

    private static T Parse<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
    {
        try
        {
            return JsonSerializer.Deserialize(json, type) ?? throw new JsonException();
        }
        catch (JsonException)
        {
            throw Invalid("The import request is malformed. Use the same release for the command and the server.");
        }
    }

    private static S3Route Route(string action, Func<IServiceProvider, IS3Handler> createHandler) =>
        new(
            new S3OperationDefinition(Operation, "POST", S3Resource.Bucket)
            {
                Summary = "Runs one step of a bucket import.",
                Query = [$"{Parameter}={action}"],
                RequestBody = action is Settings or List
                    ? S3Body.Json with
                    {
                        MaxDocumentBytes = MaxDocumentBytes,
                    }
                    : S3Body.Bytes,
                Validate = request =>
                    request.Caller is Caller.Account { IsRoot: true }
                        ? null
                        : S3Errors.AccessDenied.WithMessage("An import requires the server's root credentials."),
                Requirements = _ => [],
            },
            createHandler
        );
}
