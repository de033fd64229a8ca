using System.Collections.Frozen;
using System.IO.Compression;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.WebConsole;

/// <summary>A static console asset.</summary>
/// <param name="ContentType">The media type.</param>
/// <param name="Compressed">The gzip-compressed content.</param>
/// <param name="Tag">The ETag.</param>
internal sealed record ConsoleFile(string ContentType, ReadOnlyMemory<byte> Compressed, string Tag);

/// <summary>Provides the console's embedded assets, which are loaded and compressed on first use.</summary>
internal sealed class ConsoleFiles
{
    private const string Prefix = "console/";
    private const string PagePrefix = "pages/";
    private const string KeyActions = "generated/key-actions.js";

    private readonly Lazy<FrozenDictionary<string, ConsoleFile>> _files = new(Load);

    /// <summary>The paths of the JavaScript modules in the <c>pages</c> folder. The console loads all of them.</summary>
    public IEnumerable<string> Pages =>
        _files
            .Value.Keys.Where(name =>
                name.StartsWith(PagePrefix, StringComparison.Ordinal) && name.EndsWith(".js", StringComparison.Ordinal)
            )
            .Order(StringComparer.Ordinal);

    /// <summary>Returns the asset at a path such as <c>lib/dom.js</c>, or null.</summary>
    public ConsoleFile? Find(string name) => _files.Value.GetValueOrDefault(name);

    private static FrozenDictionary<string, ConsoleFile> Load()
    {
        var assembly = typeof(ConsoleFiles).Assembly;
        var files = assembly
            .GetManifestResourceNames()
            .Where(name => name.StartsWith(Prefix, StringComparison.Ordinal))
            .ToDictionary(
                name => name[Prefix.Length..].Replace('\\', '/'),
                name => Read(assembly, name),
                StringComparer.Ordinal
            );
        using var actions = new MemoryStream(
            Encoding.UTF8.GetBytes($"export default {BucketKeyPolicy.FormatLists()};")
        );
        files[KeyActions] = Compress(KeyActions, actions);
        return files.ToFrozenDictionary(StringComparer.Ordinal);
    }

    private static ConsoleFile Read(Assembly assembly, string name)
    {
        using var input = assembly.GetManifestResourceStream(name)!;
        return Compress(name, input);
    }

    private static ConsoleFile Compress(string name, Stream input)
    {
        using var output = new MemoryStream();
        using (var gzip = new GZipStream(output, CompressionLevel.Optimal, leaveOpen: true))
        {
            input.CopyTo(gzip);
        }

        var bytes = output.ToArray();
        return new ConsoleFile(
            ContentTypeOf(name),
            bytes,
            $"\"{Convert.ToHexStringLower(SHA256.HashData(bytes).AsSpan(0, 8))}\""
        );
    }

    private static string ContentTypeOf(string name) =>
        Path.GetExtension(name) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".svg" => "image/svg+xml",
            _ => "application/octet-stream",
        };
}
