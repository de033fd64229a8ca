using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Replicas;

/// <summary>
/// The protocol by which a BleepStore server sends replicas to another: <c>POST /BUCKET?bleepstore-replica=ACTION&amp;key=KEY</c> on the S3
/// port. The body is a JSON <see cref="ReplicaMessage"/> followed by the object data, if any. A signed header holds the message's SHA-256,
/// and the message holds the data's digest.
/// </summary>
internal static class ReplicaProtocol
{
    public const int Version = 1;
    public const string Parameter = "bleepstore-replica";
    public const string KeyParameter = "key";

    /// <summary>Carries <see cref="ReplicaMessage.Origin"/> in a <see cref="Describe"/> request, which has no body.</summary>
    public const string OriginParameter = "bleepstore-origin";

    /// <summary>The header that holds the protocol version, and the length and SHA-256 of the message, separated by spaces.</summary>
    public const string Header = "x-amz-bleepstore-replica";

    /// <summary>Returns the supported versions. It is a GET request, which other S3 servers take for a listing.</summary>
    public const string Describe = "describe";
    public const string Check = "check";

    /// <summary>Adds a version, from the request's data or from an upload. Never changes a stored version, so it is safe to arrive late.</summary>
    public const string Put = "put";
    public const string Marker = "marker";
    public const string Update = "update";

    /// <summary>Reports whether the bucket has a version, as <see cref="Update"/> does, but changes nothing.</summary>
    public const string Find = "find";
    public const string Remove = "remove";

    /// <summary>Makes a stored version current, unless that would hide what others wrote.</summary>
    public const string Promote = "promote";
    public const string StartUpload = "start-upload";
    public const string AddPart = "add-part";
    public const string AbortUpload = "abort-upload";
    public const string List = "list";
    public const string Hash = "hash";

    public const string ReplicateObject = "s3:ReplicateObject";
    public const string ReplicateDelete = "s3:ReplicateDelete";
    public const string ReplicateTags = "s3:ReplicateTags";

    private const int MaxMessageBytes = 64 << 10;

    /// <summary>The definitions of the POST requests, by action.</summary>
    public static readonly ImmutableDictionary<string, S3OperationDefinition> Definitions = new Dictionary<
        string,
        S3OperationDefinition
    >(StringComparer.Ordinal)
    {
        [Check] = Define(Check),
        [Put] = Define(Put) with { Event = EventTypes.ObjectCreated, Notification = "s3:ObjectCreated:Put" },
        [Marker] = Define(Marker, ReplicateDelete) with
        {
            Event = EventTypes.ObjectDeleted,
            Notification = "s3:ObjectRemoved",
        },
        [Update] = Define(Update),
        [Find] = Define(Find),
        [Promote] = Define(Promote) with { Event = EventTypes.ObjectCreated, Notification = "s3:ObjectCreated:Put" },

        // On AWS, s3:ReplicateDelete allows only delete markers. A policy written for that meaning must not allow destroying data.
        [Remove] = Define(Remove, ReplicateDelete, "s3:DeleteObjectVersion") with
        {
            Event = EventTypes.ObjectDeleted,
            Notification = "s3:ObjectRemoved",
        },
        [StartUpload] = Define(StartUpload),
        [AddPart] = Define(AddPart),
        [AbortUpload] = Define(AbortUpload),
        [Hash] = Define(Hash, "s3:GetObjectVersion"),
        [List] = Define(List) with
        {
            OptionalQuery = ["prefix"],

            // Policy conditions would see these parameters, which the listing does not obey.
            Validate = request =>
                RequireSignedHeaders(request)
                ?? (
                    (request.Query["delimiter"] ?? request.Query["max-keys"]) is null
                        ? null
                        : S3Errors.InvalidRequest.WithMessage(
                            "A replication listing has no delimiter or max-keys parameter."
                        )
                ),
            Requirements = request =>
                [
                    RequireReplication(List, request),
                    AccessRequirement.OnBucket("s3:ListBucketVersions", permission: null, request) with
                    {
                        ListedKey = request.Query[KeyParameter] ?? "",
                    },
                ],
        },
    }.ToImmutableDictionary(StringComparer.Ordinal);

    public static ImmutableArray<S3Route> Routes =>
        [
            .. Definitions
                .Values.Append(
                    Define(Describe) with
                    {
                        Method = "GET",
                        RequestBody = S3Body.None,
                        Requirements = _ => [],
                    }
                )
                .Select(definition => new S3Route(definition, services =>
                    services.GetRequiredService<ReplicaHandler>()
                )),
        ];

    /// <summary>Rejects anonymous and presigned requests. The holder of a presigned URL could choose what its signature does not cover.</summary>
    public static S3Error? RequireSignedHeaders(VerifiedRequest request) =>
        request is { IsSigned: true, IsPresigned: false }
            ? null
            : S3Errors.AccessDenied.WithMessage("Replication requires an Authorization header.");

    /// <summary>Returns the value of <see cref="Header"/> for a serialized message.</summary>
    public static string FormatHeader(ReadOnlySpan<byte> message) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Version} {message.Length} {Convert.ToHexStringLower(SHA256.HashData(message))}"
        );

    /// <summary>Reads the message. Returns it with a request whose body is the remaining data.</summary>
    /// <exception cref="S3Exception">The message is malformed, or has an unsupported version.</exception>
    public static async ValueTask<(ReplicaMessage Message, S3Request Data)> ReadAsync(
        S3Request request,
        Stream body,
        CancellationToken cancellationToken
    )
    {
        var header = request.Header(Header) ?? "";
        var incoming = request.Incoming;
        if (
            header.Split(' ') is not ["1", var text, _]
            || !S3Number.TryParse(text, out int length)
            || length is < 0 or > MaxMessageBytes
            || !(length <= incoming.ContentLength)
        )
        {
            throw ImportProtocol.Invalid($"The request does not follow version {Version} of the replication protocol.");
        }

        var bytes = new byte[length];
        if (
            await body.ReadAtLeastAsync(bytes, length, throwOnEndOfStream: false, cancellationToken) < length
            || FormatHeader(bytes) != header
        )
        {
            throw new S3Exception(S3Errors.BadDigest.WithMessage("The replication message does not match its digest."));
        }

        try
        {
            return (
                JsonSerializer.Deserialize(bytes, ReplicaJson.Default.ReplicaMessage) ?? throw new JsonException(),
                request.With(
                    request.Verified.WithContent(body, incoming.ContentLength.GetValueOrDefault() - length),
                    bucket: null
                )
            );
        }
        catch (JsonException)
        {
            throw ImportProtocol.Invalid("The replication request is malformed.");
        }
    }

    private static AccessRequirement OnKey(string action, IncomingRequest request) =>
        new(action, S3Resource.Bucket, Permission: null, request.Bucket, request.Query[KeyParameter] ?? "");

    // A step defers its settings, and so cannot commit before it has checked them, unless it is known to store none.
    private static AccessRequirement RequireReplication(string action, IncomingRequest request) =>
        OnKey(ReplicateObject, request) with
        {
            Settings = action is Remove or AbortUpload ? SettingsCheck.None : SettingsCheck.Deferred,
        };

    private static S3OperationDefinition Define(string action, params string[] permissions) =>
        new("Replicate", "POST", S3Resource.Bucket)
        {
            Summary = "Runs one step of bucket replication.",
            Query = [$"{Parameter}={action}"],
            RequestBody = S3Body.Bytes,

            // These requests concern objects, so they belong in the access log and not in the audit log.
            Notification = "",
            Validate = RequireSignedHeaders,
            Requirements = request =>
                [RequireReplication(action, request), .. permissions.Select(permission => OnKey(permission, request))],
        };
}
