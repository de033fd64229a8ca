using System.Text.Json.Nodes;
using BleepStore.Metadata.Firestore.Api;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Storage.CloudCredentials;

/// <summary>Maps requests to the permissions that each cloud requires. An unknown request maps to a permission that is never granted.</summary>
internal static class RequiredPermissions
{
    private const string CosmosAccount = "Microsoft.DocumentDB/databaseAccounts/";
    private const string CosmosContainer = CosmosAccount + "sqlDatabases/containers/";

    private static readonly string[] S3Parameters =
    [
        "x-id",
        "prefix",
        "versionId",
        "partNumber",
        "max-keys",
        "max-uploads",
        "encoding-type",
        "delimiter",
        "continuation-token",
        "key-marker",
        "version-id-marker",
        "upload-id-marker",
    ];

    public static IEnumerable<string> S3(HttpRequest request, byte[] _)
    {
        // An import sends this only to a source that has identified itself as BleepStore, and continues if it is denied.
        if (request.Query.ContainsKey("bleepstore-import"))
            yield break;
        var isObject = request.Path.ToString().Trim('/').Contains('/', StringComparison.Ordinal);
        var version = request.Query.ContainsKey("versionId") ? "Version" : "";
        yield return "s3:"
            + (isObject, request.Method, string.Join('&', request.Query.Keys.Except(S3Parameters))) switch
            {
                (true, "GET" or "HEAD", "") => $"GetObject{version}",
                (true, "GET", "tagging") => $"GetObject{version}Tagging",
                (true, "GET", "acl") => $"GetObject{version}Acl",
                (true, "GET", "retention") => "GetObjectRetention",
                (true, "GET", "legal-hold") => "GetObjectLegalHold",
                (true, "PUT" or "POST", "" or "uploads" or "uploadId") => "PutObject",
                (true, "DELETE", "") => $"DeleteObject{version}",
                (true, "DELETE", "uploadId") => "AbortMultipartUpload",
                (false, "GET" or "HEAD", "" or "list-type") => "ListBucket",
                (false, "GET", "uploads") => "ListBucketMultipartUploads",
                (false, "GET", "versions") => "ListBucketVersions",
                (false, "GET", "versioning") => "GetBucketVersioning",
                (false, "GET", "object-lock") => "GetBucketObjectLockConfiguration",
                (false, "GET", "tagging") => "GetBucketTagging",
                (false, "GET", "cors") => "GetBucketCORS",
                (false, "GET", "lifecycle") => "GetLifecycleConfiguration",
                (false, "GET", "policy") => "GetBucketPolicy",
                (false, "GET", "acl") => "GetBucketAcl",
                (false, "GET", "publicAccessBlock") => "GetBucketPublicAccessBlock",
                (false, "GET", "ownershipControls") => "GetBucketOwnershipControls",
                (false, "GET", "encryption") => "GetEncryptionConfiguration",
                (false, "GET", "website") => "GetBucketWebsite",
                (false, "GET", "requestPayment") => "GetBucketRequestPayment",
                (false, "GET", "accelerate") => "GetAccelerateConfiguration",
                (false, "GET", "notification") => "GetBucketNotification",
                (false, "GET", "logging") => "GetBucketLogging",
                (false, "GET", "replication") => "GetReplicationConfiguration",
                (false, "GET", "inventory") => "GetInventoryConfiguration",
                (false, "GET", "analytics") => "GetAnalyticsConfiguration",
                (false, "GET", "metrics") => "GetMetricsConfiguration",
                (false, "GET", "intelligent-tiering") => "GetIntelligentTieringConfiguration",
                _ => Unknown(request),
            };
        // A new store has no store.json. Without ListBucket, S3 reports a missing object as 403 instead of 404.
        if (request.Method == "GET" && Segments(request) is [.., "store.json"])
            yield return "s3:ListBucket";
        if (request.Headers["x-amz-copy-source"] is [{ } source])
        {
            yield return source.Contains("versionId", StringComparison.Ordinal)
                ? "s3:GetObjectVersion"
                : "s3:GetObject";
        }
    }

    public static IEnumerable<string> DynamoDb(HttpRequest request, byte[] body) =>
        JsonNode.Parse(body)!["TransactItems"] is JsonArray actions
            ? actions.Select(action => $"dynamodb:{action!.AsObject().Single().Key}Item")
            : ["dynamodb:" + request.Headers["X-Amz-Target"].ToString().Split('.')[^1]];

    public static IEnumerable<string> AzureBlob(HttpRequest request, byte[] _)
    {
        yield return "Microsoft.Storage/storageAccounts/blobServices/containers/blobs/"
            + (request.Method, request.Query["restype"].ToString(), request.Query["comp"].ToString()) switch
            {
                ("GET" or "HEAD", "", "" or "blocklist") or ("GET", "container", "list") => "read",
                ("PUT", "", "" or "block" or "blocklist") => "write",
                ("DELETE", "", "") => request.Query.ContainsKey("versionid") ? "deleteBlobVersion/action" : "delete",
                _ => Unknown(request),
            };
    }

    public static IEnumerable<string> Gcs(HttpRequest request, byte[] _) =>
        (request.Method, Segments(request)) switch
        {
            (_, ["upload", ..]) => ["storage.objects.create"],
            ("GET", ["storage", "v1", "b", _]) => ["storage.buckets.get"],
            ("GET", ["storage", "v1", "b", _, "o"]) => ["storage.objects.list"],
            ("GET", ["storage", "v1", "b", _, "o", _]) => ["storage.objects.get"],
            ("DELETE", ["storage", "v1", "b", _, "o", _]) => ["storage.objects.delete"],
            ("POST", ["storage", "v1", "b", _, "o", _, "rewriteTo", ..]) =>
            [
                "storage.objects.get",
                "storage.objects.create",
            ],
            _ => [Unknown(request)],
        };

    public static IEnumerable<string> Firestore(HttpRequest request, byte[] body)
    {
        const int GrpcHeaderBytes = 5;
        var actions = Segments(request)[^1] switch
        {
            "BatchGetDocuments" => ["get"],
            "RunQuery" => ["get", "list"],
            "Commit" => CommitRequest
                .Parser.ParseFrom(body.AsSpan(GrpcHeaderBytes))
                .Writes.SelectMany<Write, string>(write =>
                    write switch
                    {
                        { Update: null } => ["delete"],
                        { CurrentDocument: null } => ["create", "update"],
                        { CurrentDocument: { UpdateTime: null, Exists: false } } => ["create"],
                        _ => ["update"],
                    }
                ),
            _ => [Unknown(request)],
        };
        return actions.Select(action => "datastore.entities." + action);
    }

    public static IEnumerable<string> Cosmos(HttpRequest request, byte[] body) =>
        (request.Method, Segments(request)) switch
        {
            ("GET", [] or ["dbs", _] or ["dbs", _, "colls", _] or [.., "pkranges"]) => [CosmosAccount + "readMetadata"],
            ("GET", [.., "docs", _]) => [CosmosContainer + "items/read"],
            ("POST", [.., "docs"]) when request.Headers.ContainsKey("x-ms-cosmos-is-batch-request") => CosmosBatch(
                body
            ),
            // Microsoft requires both actions for queries through an SDK.
            ("POST", [.., "docs"]) when request.ContentType?.Contains("query+json", StringComparison.Ordinal) == true =>
                [CosmosContainer + "executeQuery", CosmosContainer + "readChangeFeed"],
            ("POST", [.., "docs"]) when !request.Headers.ContainsKey("x-ms-documentdb-is-upsert") =>
            [
                CosmosContainer + "items/create",
            ],
            ("PUT", [.., "docs", _]) => [CosmosContainer + "items/replace"],
            _ => [Unknown(request)],
        };

    // A batch is a segment header followed by one HybridRow record per operation.
    private static IEnumerable<string> CosmosBatch(byte[] body)
    {
        const int RecordHeaderBytes = 13,
            LengthOffset = 5,
            FirstFieldOffset = 6;
        for (
            var at = BitConverter.ToInt32(body, FirstFieldOffset);
            at < body.Length;
            at += RecordHeaderBytes + BitConverter.ToInt32(body, at + LengthOffset)
        )
        {
            yield return CosmosContainer
                + "items/"
                + BitConverter.ToInt32(body, at + RecordHeaderBytes + FirstFieldOffset) switch
                {
                    0 => "create",
                    // A patch is authorized as a replacement.
                    1 or 5 => "replace",
                    2 => "read",
                    4 => "delete",
                    20 => "upsert",
                    var other => $"unknown operation {other}",
                };
        }
    }

    private static string[] Segments(HttpRequest request) =>
        request.Path.Value!.Split('/', StringSplitOptions.RemoveEmptyEntries);

    private static string Unknown(HttpRequest request) =>
        $"unknown request {request.Method} {request.Path}{request.QueryString}";
}
