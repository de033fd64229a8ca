using System.Runtime.CompilerServices;
using System.Text.Json;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Admin.Routes;

/// <summary>Defines an admin route. Routing, the audit details, the CLI's calls and the OpenAPI document are derived from it (ADR 87).</summary>
internal abstract class AdminRoute
{
    private readonly string[] _segments;
    private readonly int _argumentIndex;

    /// <summary>Defines a route.</summary>
    /// <param name="request">The method and path, with at most one parameter, such as <c>GET /admin/buckets/{bucket}/quota</c>.</param>
    protected AdminRoute(string request, string summary, string id)
    {
        var parts = request.Split(' ', 2);
        Method = parts[0];
        Template = parts[1];
        Summary = summary;
        Id = id;
        _segments = Template.Split('/');
        _argumentIndex = Array.FindIndex(_segments, segment => segment.StartsWith('{'));
        Path = Fill("{}");
        Name = $"{Method} {Path}";
    }

    /// <summary>The OpenAPI operation ID. Generated clients name their methods after it, so it never changes.</summary>
    public string Id { get; }

    public string Method { get; }

    public string Template { get; }

    public string Summary { get; }

    /// <summary>The <see cref="Template"/> with <c>{}</c> for its parameter.</summary>
    public string Path { get; }

    /// <summary>The route's name in traces and audit records.</summary>
    public string Name { get; }

    public string? ArgumentName => _argumentIndex < 0 ? null : _segments[_argumentIndex][1..^1];

    /// <summary>Null if the route takes no body.</summary>
    public abstract Type? BodyType { get; }

    /// <summary>The type of a successful response, or of each line of a stream.</summary>
    public abstract Type ResponseType { get; }

    /// <summary>The query parameters. Audit records contain all of them, so none may hold a secret.</summary>
    public AdminParameter[] Query { get; init; } = [];

    /// <summary>The body's text fields that audit records contain. Numbers and Booleans are always recorded.</summary>
    public string[] AuditedFields { get; init; } = [];

    /// <summary>The status codes of a successful response.</summary>
    public int[] Statuses
    {
        get => field ?? [ResponseType == typeof(NoContent) ? StatusCodes.Status204NoContent : StatusCodes.Status200OK];
        init;
    }

    /// <summary>True if the response is JSON Lines.</summary>
    public bool IsStream { get; init; }

    /// <summary>The type of a stream's last line, if it is not the <see cref="ResponseType"/>.</summary>
    public Type? LastLineType { get; init; }

    /// <summary>The maximum size of the request body. Only a caller with the <see cref="Role"/> gets far enough to send one.</summary>
    public int MaxBodyBytes { get; init; } = 64 << 10;

    /// <summary>
    /// The lowest role that may call the route. Leave it at root if the route reveals a secret, a hash of one or object data, or can
    /// lead to them (ADR 126).
    /// </summary>
    public ServerRole Role { get; init; } = ServerRole.Root;

    /// <summary>A policy action that the holder of a server role must be allowed too, or null.</summary>
    public string? Action { get; init; }

    /// <summary>True if the root user's temporary credentials suffice. A browser stores them, so the route must only read, and reveal no secret.</summary>
    public bool AcceptsRootSession { get; init; }

    /// <summary>True if a read-only server allows the route, whatever its method.</summary>
    public bool RunsReadOnly { get; init; }

    /// <summary>True if the route is allowed while a conversion holds back writes. The store is writable then, so a scrub would repair shards.</summary>
    public bool RunsDuringHold { get; init; }

    /// <summary>True unless the method only reads. Requests to such a route are written to the audit log.</summary>
    public bool IsChange => Method is not ("GET" or "HEAD");

    public bool HasParameter(string name) => Array.Exists(Query, parameter => parameter.Name == name);

    /// <summary>Returns the name of a query parameter. Keeps handlers and commands from using one that the definition lacks.</summary>
    public string RequireParameter(string name) =>
        HasParameter(name)
            ? name
            : throw new InvalidOperationException($"{Name} does not define the parameter {name}.");

    /// <summary>Matches a path against the template. <paramref name="argument"/> receives the route parameter, still percent-encoded.</summary>
    public bool Matches(string path, out string? argument)
    {
        argument = null;
        var segments = path.Split('/');
        if (_segments.Length != segments.Length)
        {
            return false;
        }

        for (var i = 0; i < segments.Length; i++)
        {
            if (i == _argumentIndex && segments[i].Length > 0)
            {
                argument = segments[i];
            }
            else if (_segments[i] != segments[i])
            {
                return false;
            }
        }

        return true;
    }

    protected string TargetOf(string? argument) =>
        (argument is null) == (ArgumentName is null)
            ? Fill(Uri.EscapeDataString(argument ?? ""))
            : throw new ArgumentException($"The argument does not fit {Name}.", nameof(argument));

    private string Fill(string text) =>
        _argumentIndex < 0 ? Template : Template.Replace(_segments[_argumentIndex], text, StringComparison.Ordinal);
}

/// <summary>A route that takes no body.</summary>
internal sealed class AdminRoute<TResponse>(string request, string summary, [CallerMemberName] string id = "")
    : AdminRoute(request, summary, id)
{
    public override Type? BodyType => null;

    public override Type ResponseType => typeof(TResponse);

    public RouteCall<TResponse> Call(string? argument = null) => new(this, TargetOf(argument), Body: null);
}

/// <summary>A route that takes a JSON body.</summary>
internal sealed class AdminRoute<TBody, TResponse>(string request, string summary, [CallerMemberName] string id = "")
    : AdminRoute(request, summary, id)
{
    public override Type? BodyType => typeof(TBody);

    public override Type ResponseType => typeof(TResponse);

    public RouteCall<TResponse> Call(TBody body) => Call(argument: null, body);

    public RouteCall<TResponse> Call(string? argument, TBody body)
    {
        var json = body is RawDocument raw
            ? raw.Text
            : JsonSerializer.Serialize(body, typeof(TBody), AdminJson.Default);
        return new(this, TargetOf(argument), json);
    }
}

/// <summary>The response type of a route that responds with status 204.</summary>
internal sealed record NoContent;

/// <summary>A JSON body that is sent verbatim, because another product defines its format.</summary>
internal sealed record RawDocument(string Text);
