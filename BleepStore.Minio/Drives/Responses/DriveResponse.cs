using System.Net;
using System.Text;
using System.Xml;
using System.Xml.Linq;

namespace BleepStore.Minio.Drives.Responses;

/// <summary>Creates the responses of <see cref="DriveHandler"/> that contain a document.</summary>
internal static class DriveResponse
{
    // Tags, and the paths in messages, can contain control characters.
    private static readonly XmlWriterSettings Settings = new()
    {
        CheckCharacters = false,
        OmitXmlDeclaration = true,
        NewLineHandling = NewLineHandling.Entitize,
    };

    public static HttpResponseMessage Text(string document, HttpStatusCode status = HttpStatusCode.OK) =>
        new(status) { Content = new StringContent(document), Headers = { { "Server", "MinIO" } } };

    public static HttpResponseMessage Xml(XElement document, HttpStatusCode status = HttpStatusCode.OK)
    {
        var text = new StringBuilder();
        using (var writer = XmlWriter.Create(text, Settings))
        {
            document.WriteTo(writer);
        }

        return Text(text.ToString(), status);
    }

    public static HttpResponseMessage Error(HttpStatusCode status, string code, string message = "") =>
        Xml(new XElement("Error", new XElement("Code", code), new XElement("Message", message)), status);
}
