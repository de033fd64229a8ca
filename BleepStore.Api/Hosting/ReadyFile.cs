using System.Buffers;
using System.Text.Json;
using BleepStore.Common;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Api.Hosting;

/// <summary>Atomically writes the process ID and listener URLs to a file once the server is ready.</summary>
internal static class ReadyFile
{
    public static void Write(string path, Uri s3, Uri? admin)
    {
        var content = ToJson(s3, admin);
        try
        {
            DurableFile.Write(path, file => file.Write(content.Span));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCodes.Usage, $"--ready-file = {path}: cannot be written: {e.Message}", e);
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
