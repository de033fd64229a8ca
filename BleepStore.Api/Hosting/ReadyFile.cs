using System.Buffers;
using System.Text.Json;
using BleepStore.Api.Startup;

namespace BleepStore.Api.Hosting;

/// <summary>Atomically writes the process ID and listener URLs to a file once the server is ready.</summary>
internal static class ReadyFile
{
    public static async Task WriteAsync(string path, Uri s3, Uri? admin, CancellationToken cancellationToken)
    {
        var content = ToJson(s3, admin);
        var temporaryPath = path + ".new";
        try
        {
            await File.WriteAllBytesAsync(temporaryPath, content, cancellationToken);
            File.Move(temporaryPath, path, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartException(ExitCodes.Usage, $"--ready-file = {path}: cannot be written: {e.Message}", e);
        }
    }

    /// <summary>
    /// Writes the JSON by hand, because JsonSerializer would keep its type metadata in memory just for these three values.
    /// </summary>
    private static ReadOnlyMemory<byte> ToJson(Uri s3, Uri? admin)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            json.WriteNumber("pid", Environment.ProcessId);
            json.WriteStartObject("urls");
            json.WriteString("s3", s3.GetLeftPart(UriPartial.Authority));
            json.WriteString("admin", admin?.GetLeftPart(UriPartial.Authority));
            json.WriteEndObject();
            json.WriteEndObject();
        }

        return buffer.WrittenMemory;
    }
}
