using System.Text.Encodings.Web;
using System.Text.Json;

namespace BleepStore.Api.Server.Admin;

/// <summary>An admin API response: a status code and an optional JSON body.</summary>
/// <param name="Body">Written as JSON with snake_case names; null for no body.</param>
internal sealed record AdminAnswer(int Status, object? Body)
{
    /// <summary>Strict JSON options with snake_case names.</summary>
    public static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Strict)
    {
        TypeInfoResolver = AdminJson.Default,
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        Encoder = JavaScriptEncoder.Default,
        WriteIndented = true,
        MaxDepth = 16,
    };

    /// <summary>Value of the Allow header of a 405.</summary>
    public string? Allow { get; init; }

    /// <summary>Documents to stream as JSON Lines until the client disconnects, or null for a regular response.</summary>
    public Func<CancellationToken, IAsyncEnumerable<ReadOnlyMemory<byte>>>? Documents { get; init; }

    public static readonly AdminAnswer NoContent = new(StatusCodes.Status204NoContent, Body: null);

    public static AdminAnswer Ok(object body) => new(StatusCodes.Status200OK, body);

    /// <summary>Creates a streaming JSON Lines response.</summary>
    public static AdminAnswer Lines(Func<CancellationToken, IAsyncEnumerable<ReadOnlyMemory<byte>>> documents)
        => new(StatusCodes.Status200OK, Body: null) { Documents = documents };

    public static AdminAnswer Accepted(object body) => new(StatusCodes.Status202Accepted, body);

    public static AdminAnswer Created(object body) => new(StatusCodes.Status201Created, body);

    /// <summary>Creates an error response. The pipeline adds the request ID.</summary>
    public static AdminAnswer Refuse(int status, string code, string message) => new(status, new AdminRefusal(code, message));

    public static AdminAnswer BadRequest(string message) => Refuse(StatusCodes.Status400BadRequest, "BadRequest", message);

    public static AdminAnswer Conflict(string message) => Refuse(StatusCodes.Status409Conflict, "Conflict", message);

    public static AdminAnswer NotFound(string message) => Refuse(StatusCodes.Status404NotFound, "NotFound", message);
}

/// <summary>An error code and message returned by a handler.</summary>
internal sealed record AdminRefusal(string Code, string Message);

/// <summary>The JSON body of an error response.</summary>
internal sealed record AdminError(string Code, string Message, string RequestId);

/// <summary>Aborts an admin request with an error response.</summary>
internal sealed class AdminException(AdminAnswer answer, Exception? innerException = null) : Exception((answer.Body as AdminRefusal)?.Message, innerException)
{
    public AdminAnswer Answer { get; } = answer;
}
