using System.Buffers;
using System.Collections.Frozen;
using System.IO.Compression;
using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Net.Http.Headers;
using Swashbuckle.AspNetCore.SwaggerUI;

namespace BleepStore.S3.Operations.OpenApi;

/// <summary>A static asset for the API documentation page.</summary>
/// <param name="ContentType">The media type.</param>
/// <param name="Compressed">The gzip-compressed content.</param>
internal sealed record DocumentationFile(string ContentType, ReadOnlyMemory<byte> Compressed);

/// <summary>
/// Serves <c>/openapi.json</c> and a self-contained Swagger UI at <c>/docs</c>. Under <c>/docs/</c>, only the paths of the built-in assets
/// are served. A request for any other path is an S3 request to a bucket named "docs".
/// </summary>
internal sealed class ApiDocumentEndpoints(OpenApiDocument document)
{
    private const int SliceBytes = 32 << 10;

    // Anyone can request these files, and the largest exceeds 1 MiB, so all requests share one decompressed copy.
    private static readonly ConditionalWeakTable<DocumentationFile, byte[]> Decompressed = [];
    private static readonly Lock Decompressing = new();

    private const string ContentSecurityPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; "
        + "form-action 'none'; frame-ancestors 'none'";

    private readonly Lazy<FrozenDictionary<string, DocumentationFile>> _files = new(LoadFiles);

    /// <summary>Returns the asset at the exact path, or null.</summary>
    public DocumentationFile? FindPage(ReadOnlySpan<char> path) =>
        path.StartsWith("/docs", StringComparison.Ordinal) ? _files.Value.GetValueOrDefault(path.ToString()) : null;

    public async Task WriteOpenApiAsync(HttpContext context)
    {
        var bytes = new ArrayBufferWriter<byte>(128 * 1024);
        document.Write(bytes, $"{context.Request.Scheme}://{context.Request.Headers.Host}");
        context.Response.ContentType = "application/json";
        context.Response.ContentLength = bytes.WrittenCount;
        context.Response.Headers.CacheControl = "no-cache";
        await context.Response.BodyWriter.WriteAsync(bytes.WrittenMemory, context.RequestAborted);
    }

    /// <summary>Writes the landing page shown when a browser opens the S3 endpoint.</summary>
    public static Task WriteWelcomeAsync(HttpContext context, string region, string? console)
    {
        context.Response.Headers.Vary = "Accept";
        return WritePageAsync(
            context,
            new("text/html; charset=utf-8", Compress(WelcomePage.Html(context.Request, region, console)))
        );
    }

    public static async Task WritePageAsync(HttpContext context, DocumentationFile file)
    {
        var headers = context.Response.Headers;
        context.Response.ContentType = file.ContentType;
        headers.CacheControl = "no-cache";
        headers.ContentSecurityPolicy = ContentSecurityPolicy;
        headers["Referrer-Policy"] = "no-referrer";
        headers.Append("Vary", "Accept-Encoding");
        var bytes = file.Compressed;
        if (AcceptsGzip(context.Request.Headers.AcceptEncoding.ToString()))
        {
            headers.ContentEncoding = "gzip";
        }
        else
        {
            // The table alone would let each of the first concurrent requests make a copy.
            lock (Decompressing)
            {
                bytes = Decompressed.GetValue(file, static key => Decompress(key.Compressed));
            }
        }

        context.Response.ContentLength = bytes.Length;

        // Kestrel copies each write, so a client that does not read holds only one slice.
        for (var offset = 0; offset < bytes.Length; offset += SliceBytes)
        {
            await context.Response.BodyWriter.WriteAsync(
                bytes[offset..Math.Min(bytes.Length, offset + SliceBytes)],
                context.RequestAborted
            );
        }
    }

    private static bool AcceptsGzip(string acceptEncoding) =>
        StringWithQualityHeaderValue.TryParseList([acceptEncoding], out var encodings)
        && encodings.Any(encoding =>
            encoding.Value.Equals("gzip", StringComparison.OrdinalIgnoreCase) && encoding.Quality is not 0
        );

    private static FrozenDictionary<string, DocumentationFile> LoadFiles()
    {
        var page = new DocumentationFile("text/html; charset=utf-8", Compress(SwaggerPage.Html));
        return new Dictionary<string, DocumentationFile>(StringComparer.Ordinal)
        {
            ["/docs"] = page,
            ["/docs/"] = page,
            [WelcomePage.StylePath] = new("text/css; charset=utf-8", Compress(WelcomePage.Style)),
            ["/docs/start.js"] = new("text/javascript; charset=utf-8", Compress(SwaggerPage.Script)),
            ["/docs/swagger-ui.css"] = new("text/css; charset=utf-8", Embedded("swagger-ui.css")),
            ["/docs/swagger-ui-bundle.js"] = new("text/javascript; charset=utf-8", Embedded("swagger-ui-bundle.js")),
            ["/docs/favicon-32x32.png"] = new("image/png", Embedded("favicon-32x32.png")),
        }.ToFrozenDictionary(StringComparer.Ordinal);
    }

    /// <summary>Loads a gzip-compressed resource from the Swagger UI package.</summary>
    private static byte[] Embedded(string name)
    {
        var resource = "Swashbuckle.AspNetCore.SwaggerUI.node_modules.swagger_ui_dist." + name;
        using var stream = typeof(SwaggerUIOptions).Assembly.GetManifestResourceStream(resource)
            ?? throw new InvalidOperationException($"Resource {resource} was not found in the Swagger UI package.");
        var bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return bytes;
    }

    private static byte[] Compress(string text)
    {
        using var output = new MemoryStream();
        using (var gzip = new GZipStream(output, CompressionLevel.Optimal, leaveOpen: true))
        {
            gzip.Write(Encoding.UTF8.GetBytes(text));
        }

        return output.ToArray();
    }

    private static byte[] Decompress(ReadOnlyMemory<byte> compressed)
    {
        using var input = new MemoryStream(compressed.ToArray());
        using var gzip = new GZipStream(input, CompressionMode.Decompress);
        using var output = new MemoryStream();
        gzip.CopyTo(output);
        return output.ToArray();
    }
}
