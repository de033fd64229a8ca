using System.Net;
using System.Xml;
using System.Xml.Linq;
using BleepStore.Common;

namespace BleepStore.Transfer.Remote;

/// <summary>A request to an S3 server.</summary>
/// <param name="Query">The query parameters. A parameter with a null value is omitted.</param>
internal sealed record S3Call(
    HttpMethod Method,
    string? Bucket,
    string? Key,
    params (string Name, string? Value)[] Query
)
{
    /// <summary>Additional headers, with lowercase names.</summary>
    public (string Name, string Value)[] Headers { get; init; } = [];

    /// <summary>Whether to send <c>Accept-Encoding: gzip</c>. The header is not signed, because Google rewrites it.</summary>
    public bool AcceptsGzip { get; init; }

    /// <summary>Whether to send the request without a signature or a session token.</summary>
    public bool IsAnonymous { get; init; }

    /// <summary>A buffered request body. Its hash is included in the request signature.</summary>
    public byte[]? Document { get; init; }

    /// <summary>A streamed request body.</summary>
    public HttpContent? Content { get; init; }

    /// <summary>The hexadecimal SHA-256 of <see cref="Content"/>, or null to send it as <c>UNSIGNED-PAYLOAD</c>.</summary>
    public string? ContentSha256 { get; init; }

    /// <summary>A URL path that replaces <c>/bucket/key</c>. Used for non-S3 APIs, such as the MinIO admin API.</summary>
    public string? Path { get; init; }
}

/// <summary>An error response from an S3 server.</summary>
internal sealed class S3CallException(string server, HttpStatusCode status, string code, string message)
    : Exception($"{server} returned {code}{(message.Length == 0 ? "." : ": " + message)}")
{
    public HttpStatusCode Status { get; } = status;

    public string Code { get; } = code;

    /// <summary>The error message from the response.</summary>
    public string Reason { get; } = message;

    /// <summary>The response's <c>Server</c> header.</summary>
    public string Software { get; init; } = "";

    /// <summary>Whether the server does not implement the operation. Servers use different status and error codes for this.</summary>
    public bool IsUnsupported =>
        Status is HttpStatusCode.NotImplemented or HttpStatusCode.MethodNotAllowed
        || Code is "NotImplemented" or "XNotImplemented";

    /// <summary>Set if the server has throttled the request.</summary>
    public Rejection? Rejection { get; init; }

    /// <summary>Whether the server has looked at the request and refused it, so that the error says something about the request.</summary>
    public bool IsRefusal =>
        Status < HttpStatusCode.InternalServerError
        && RetryableErrors.Classify(Status, Code) == TransferFault.Permanent;
}

/// <summary>Parses the XML responses of S3 servers. Ignores XML namespaces, which vary by server, and accepts control characters.</summary>
internal static class S3Documents
{
    private const long MaxCharacters = 64L << 20;

    private static readonly XmlReaderSettings Settings = new()
    {
        DtdProcessing = DtdProcessing.Prohibit,
        XmlResolver = null,
        CheckCharacters = false,
        MaxCharactersInDocument = MaxCharacters,
    };

    /// <summary>Parses a document and removes the namespaces of its elements.</summary>
    /// <exception cref="XmlException">The text is not XML.</exception>
    public static XElement Parse(string text)
    {
        using var source = new StringReader(text.TrimStart());
        using var reader = XmlReader.Create(source, Settings);
        var root = XElement.Load(reader, LoadOptions.PreserveWhitespace);
        foreach (var element in root.DescendantsAndSelf())
        {
            element.Name = element.Name.LocalName;
            element.Attribute("xmlns")?.Remove();
        }

        return root;
    }

    public static string Format(XElement element) => element.ToString(SaveOptions.DisableFormatting);

    /// <summary>Returns the text of the first child with this name, or null if there is none.</summary>
    public static string? Text(this XElement element, string name) => element.Element(name)?.Value;
}
