using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using BleepStore.Common;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Admin.Routes;

/// <summary>An authenticated admin API request.</summary>
/// <param name="incoming">The parsed request.</param>
/// <param name="payload">Says how to verify the body against the request signature.</param>
/// <param name="route">The definition of the requested route.</param>
/// <param name="argument">The route parameter, or null if the route has none.</param>
/// <param name="audit">The request's audit record.</param>
internal sealed class AdminRequest(
    IncomingRequest incoming,
    PayloadMode payload,
    AdminRoute route,
    string? argument,
    AuditRecord audit
)
{
    private byte[]? _body;

    public required bool HasBody { get; init; }

    /// <summary>The caller's role, which is at least that of the route.</summary>
    public required ServerRole Role { get; init; }

    /// <summary>The decoded route parameter.</summary>
    public string Argument { get; } = argument ?? "";

    /// <summary>The request's audit record. A handler can add results to it, such as the ID of a new access key.</summary>
    public AuditRecord Audit { get; } = audit;

    /// <summary>The declared length of the body, or null if it is unknown.</summary>
    public long? ContentLength => incoming.ContentLength;

    /// <summary>Rejects a caller whose role is too low.</summary>
    /// <param name="subject">What needs the role, as the start of a sentence.</param>
    /// <exception cref="AdminException">The role is too low.</exception>
    public static void RequireRole(ServerRole role, ServerRole needed, string subject)
    {
        if (role < needed)
        {
            var message = $"{subject} needs {ServerRoles.Describe(needed)}.";
            throw new AdminException(AdminResponse.Error(StatusCodes.Status403Forbidden, "AccessDenied", message));
        }
    }

    /// <summary>A query parameter, null when absent.</summary>
    public string? Query(string name) => incoming.Query[route.RequireParameter(name)];

    /// <summary>Returns true if the query has a parameter that the route does not define.</summary>
    public bool HasUndefined(string name) => !route.HasParameter(name) && incoming.Query.Contains(name);

    /// <summary>All values of a query parameter that can be repeated.</summary>
    public IEnumerable<string> QueryValues(string name) =>
        incoming
            .Query.Parameters.Where(parameter => parameter.Name == route.RequireParameter(name))
            .Select(parameter => parameter.Value);

    /// <summary>Returns the value of a Boolean query parameter, which is false if the parameter is absent.</summary>
    public bool Flag(string name) =>
        Query(name) switch
        {
            null or "false" => false,
            "true" or "" => true,
            _ => throw new AdminException(AdminResponse.BadRequest($"{name} must be true or false.")),
        };

    /// <summary>Reads the body as one JSON object, rejecting unknown properties, duplicates and trailing data.</summary>
    /// <exception cref="AdminException">The body is invalid or too large.</exception>
    public async ValueTask<T> ReadJsonAsync<T>(CancellationToken cancellationToken)
    {
        var bytes = await ReadBytesAsync(cancellationToken);
        try
        {
            var body = JsonSerializer.Deserialize(
                bytes,
                (JsonTypeInfo<T>)AdminResponse.Json.GetTypeInfo(route.BodyType!)
            ) ?? throw new AdminException(AdminResponse.BadRequest("The body must be a JSON object."));
            AdminAudit.AddBody(Audit, route, bytes);
            return body;
        }
        catch (JsonException e)
        {
            throw new AdminException(AdminResponse.BadRequest(DescribeError<T>(e)), e);
        }
    }

    /// <summary>Reads the body as text, for documents that are stored verbatim.</summary>
    /// <exception cref="AdminException">The body is not UTF-8 or is too large.</exception>
    public async ValueTask<string> ReadTextAsync(CancellationToken cancellationToken)
    {
        var bytes = await ReadBytesAsync(cancellationToken);
        try
        {
            return StrictText.Utf8.GetString(bytes);
        }
        catch (DecoderFallbackException e)
        {
            throw new AdminException(AdminResponse.BadRequest("The body must be UTF-8."), e);
        }
    }

    /// <summary>Reads and verifies the body.</summary>
    public async ValueTask<byte[]> ReadBytesAsync(CancellationToken cancellationToken) =>
        _body ??= await ReceiveAsync(cancellationToken);

    private async ValueTask<byte[]> ReceiveAsync(CancellationToken cancellationToken)
    {
        using var body = RequestBody.Open(incoming, payload, BodyRequirements.Document(route.MaxBodyBytes));
        var bytes = await body.ReadAllAsync(cancellationToken);

        // Disk, cluster and backup routes make changes without a metadata command of this request.
        await AccessGuard.CheckAsync(cancellationToken);
        DryRunGuard.CheckBody(route, incoming.Query, bytes);
        return bytes;
    }

    // JsonException messages mention internal type names, which are meaningless to API clients.
    private static string DescribeError<T>(JsonException e)
    {
        var names = string.Join(", ", AdminResponse.Json.GetTypeInfo<T>().Properties.Select(property => property.Name));
        var location = e.Path is { Length: > 1 } path ? $"; the error is at {path}" : "";
        return $"The body must be one JSON object without duplicate properties. Allowed properties: {names}{location}.";
    }
}
