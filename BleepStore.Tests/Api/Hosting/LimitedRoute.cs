using BleepStore.Admin.Routes;
using BleepStore.Minio.Admin;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Requests;
using BleepStore.Tests.Support.Http;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Api.Hosting;

/// <summary>A route from one of the server's route tables, with its limit on the request body.</summary>
/// <param name="Group">The text that identifies the route's row in the documented table of limits, if the row does not name the route.</param>
/// <param name="MaxBytes">The limit on a buffered body, 0 if the route reads no body, or null if the body is streamed.</param>
internal sealed record LimitedRoute(string Name, string Group, string Method, string Target, long? MaxBytes)
{
    public const string Bucket = "limits";

    public bool IsOnAdminPort => Target.StartsWith("/admin/", StringComparison.Ordinal);

    /// <summary>The header that selects the route.</summary>
    public string? Header { get; init; }

    /// <summary>The root element of an XML body, or empty.</summary>
    public string Root { get; init; } = "";

    /// <summary>The start of an IAM or STS form.</summary>
    public string? Form { get; init; }

    /// <summary>Lists every route of a server in MinIO mode, which has all of them.</summary>
    public static List<LimitedRoute> ListAll(IServiceProvider services) =>
        [
            .. services.GetRequiredService<S3Router>().Definitions.Select(FromS3),
            .. services
                .GetServices<IQueryActions>()
                .SelectMany(group => group.Actions)
                .Select(action => new LimitedRoute(action.Name, "IAM and STS", "POST", "/", QueryPipeline.MaxFormBytes)
                {
                    Form = $"Action={action.Name}&UserName=",
                }),
            .. services
                .GetServices<IAdminOperations>()
                .SelectMany(group => group.Operations)
                .Select(operation => new LimitedRoute(
                    operation.Name,
                    "MinIO admin API",
                    operation.Method,
                    $"/minio/admin/v3/{operation.Name}?accessKey=name&name=name",
                    AdminCall.MaxBodyBytes
                )),
            .. services
                .GetServices<IAdminRoutes>()
                .SelectMany(group => group.Routes, (_, route) => route.Definition)
                .Select(route => new LimitedRoute(
                    route.Name,
                    route.Id switch
                    {
                        nameof(IamImportRoutes.ImportMinioIam) => "`bleepstore import iam`",
                        nameof(DeclarationRoutes.ApplyDeclarations) => "`bleepstore config apply`",
                        _ => "Admin API",
                    },
                    route.Method,
                    route.Path.Replace("{}", Bucket, StringComparison.Ordinal),
                    route.MaxBodyBytes
                )),
        ];

    public TestRequest CreateRequest(Uri endpoint)
    {
        var request = new TestRequest(Method, Target, endpoint.Authority);
        return Form is not null ? request.With("Content-Type", "application/x-www-form-urlencoded")
            : Header is not null ? request.With(Header, $"{Bucket}/key")
            : request;
    }

    private static LimitedRoute FromS3(S3OperationDefinition definition)
    {
        var path = definition.Resource switch
        {
            S3Resource.Service => "/",
            S3Resource.Bucket => $"/{Bucket}",
            _ => $"/{Bucket}/key",
        };
        var target = definition.Query.IsEmpty ? path : $"{path}?{string.Join('&', definition.Query)}";
        var body = definition.RequestBody;
        var isStreamed = body.Kind is S3BodyKind.Bytes or S3BodyKind.Form;
        var group = definition.Name switch
        {
            "Import" or "Replicate" or "ReplicateObject" or "ReplicatePart" when isStreamed => "object data from",
            "Import" => "Settings and listing requests",
            "ReplicateCompletion" => "CompleteMultipartUpload",
            _ => "Other S3 operations",
        };
        return new(definition.Name, group, definition.Method, target, definition.TakesBody ? body.MaxDocumentBytes : 0)
        {
            Header = definition.Header,
            Root = body.Root,
        };
    }
}
