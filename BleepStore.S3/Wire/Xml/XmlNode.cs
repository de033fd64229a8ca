using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Xml;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Wire.Xml;

/// <summary>An element of a small XML request body, parsed with DTDs and external entities disabled.</summary>
/// <param name="Name">Local name.</param>
/// <param name="Text">The element's own text content, untrimmed.</param>
/// <param name="Children">Child elements in order.</param>
/// <param name="Type">The <c>xsi:type</c> attribute, if present.</param>
internal sealed record XmlNode(string Name, string Text, ImmutableArray<XmlNode> Children, string? Type)
{
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    // Character checking is disabled because object keys may contain control characters, sent as character references.
    private static readonly XmlReaderSettings Settings = new()
    {
        DtdProcessing = DtdProcessing.Prohibit,
        XmlResolver = null,
        MaxCharactersInDocument = S3Limits.MaxDeleteXmlBytes,
        IgnoreComments = true,
        IgnoreProcessingInstructions = true,
        CheckCharacters = false,
    };

    /// <summary>
    /// Parses a document. Its root element must be named <paramref name="root"/>, and must have either the S3 namespace or no namespace.
    /// </summary>
    /// <exception cref="S3Exception">MalformedXML: the document is invalid.</exception>
    public static XmlNode Parse(ReadOnlyMemory<byte> document, string root)
        => Parse(document) is var node && node.Name == root ? node : throw new S3Exception(S3Errors.MalformedXML);

    /// <summary>Parses a document with any root element.</summary>
    /// <exception cref="S3Exception">MalformedXML.</exception>
    public static XmlNode Parse(ReadOnlyMemory<byte> document)
    {
        try
        {
            // Decode before parsing so that an XML declaration or byte order mark cannot select another encoding.
            var text = StrictUtf8.GetString(StripBom(document.Span));
            RejectLongTags(text);
            using var source = new StringReader(text);
            using var reader = XmlReader.Create(source, Settings);
            reader.MoveToContent();
            var node = Read(reader, depth: 0);
            while (reader.Read())
            {
                if (reader.NodeType is not (XmlNodeType.Whitespace or XmlNodeType.None))
                {
                    throw new S3Exception(S3Errors.MalformedXML);
                }
            }

            return node;
        }
        catch (Exception e) when (e is XmlException or ArgumentException or InvalidOperationException or NotSupportedException)
        {
            throw new S3Exception(S3Errors.MalformedXML, e);
        }
    }

    /// <summary>The only child of that name; null when absent.</summary>
    /// <exception cref="S3Exception">MalformedXML: the element appears more than once.</exception>
    public XmlNode? Child(string name)
    {
        XmlNode? found = null;
        foreach (var child in Children)
        {
            if (child.Name == name)
            {
                found = found is null ? child : throw new S3Exception(S3Errors.MalformedXML);
            }
        }

        return found;
    }

    /// <summary>The text of the only child of that name; null when absent.</summary>
    public string? ChildText(string name) => Child(name)?.Text;

    /// <summary>Returns the text of a child that must appear exactly once.</summary>
    public string RequiredText(string name) => ChildText(name) ?? throw new S3Exception(S3Errors.MalformedXML);

    /// <summary>Throws MalformedXML if any child has a name that is not listed.</summary>
    public XmlNode Allow(params ReadOnlySpan<string> names)
    {
        foreach (var child in Children)
        {
            if (!names.Contains(child.Name))
            {
                throw new S3Exception(S3Errors.MalformedXML);
            }
        }

        return this;
    }

    private static XmlNode Read(XmlReader reader, int depth)
    {
        if (depth > S3Limits.MaxXmlDepth
            || reader.NodeType != XmlNodeType.Element
            || reader.NamespaceURI is not ("" or S3Xml.Namespace or S3Xml.DocumentationNamespace))
        {
            throw new S3Exception(S3Errors.MalformedXML);
        }

        var name = reader.LocalName;
        var type = reader.GetAttribute("type", S3Xml.SchemaInstance);
        var children = ImmutableArray.CreateBuilder<XmlNode>();
        if (reader.IsEmptyElement)
        {
            return new XmlNode(name, "", [], type);
        }

        // Use a StringBuilder, because XML comments can split the text into hundreds of thousands of nodes.
        var pieces = new StringBuilder();

        while (reader.Read() && reader.NodeType != XmlNodeType.EndElement)
        {
            switch (reader.NodeType)
            {
                case XmlNodeType.Element:
                    children.Add(Read(reader, depth + 1));
                    break;
                case XmlNodeType.Text or XmlNodeType.CDATA or XmlNodeType.SignificantWhitespace or XmlNodeType.Whitespace:
                    pieces.Append(reader.Value);
                    break;
                default:
                    throw new S3Exception(S3Errors.MalformedXML);
            }
        }

        // A character reference can produce an unpaired surrogate, which is invalid in an object key.
        var text = pieces.ToString();
        if (!IsWellFormed(text))
        {
            throw new S3Exception(S3Errors.MalformedXML);
        }

        // White space between child elements is layout, not content.
        return new XmlNode(name, children.Count > 0 && string.IsNullOrWhiteSpace(text) ? "" : text, children.DrainToImmutable(), type);
    }

    private static ReadOnlySpan<byte> StripBom(ReadOnlySpan<byte> document) => document.StartsWith("\uFEFF"u8) ? document[3..] : document;

    /// <summary>
    /// Rejects overlong XML tags before parsing. XmlReader keeps all of a tag's attributes in memory, and needs about 100 bytes for each
    /// attribute. Also rejects a document with too many elements, each of which becomes an object.
    /// </summary>
    private static void RejectLongTags(ReadOnlySpan<char> text)
    {
        var elements = 0;
        while (text.IndexOf('<') is var start and >= 0)
        {
            text = text[start..];
            if (text is not ['<', '/' or '!' or '?', ..] && ++elements > S3Limits.MaxXmlElements)
            {
                throw new S3Exception(S3Errors.MalformedXML.WithMessage($"The document has more than {S3Limits.MaxXmlElements} elements."));
            }

            var end = text switch
            {
                ['<', '!', '-', '-', ..] => text.IndexOf("-->"),
                ['<', '!', '[', ..] => text.IndexOf("]]>"),
                _ => text[..Math.Min(text.Length, S3Limits.MaxXmlTagLength)].IndexOf('>'),
            };
            if (end < 0)
            {
                throw new S3Exception(S3Errors.MalformedXML);
            }

            text = text[end..];
        }
    }

    private static bool IsWellFormed(string text)
    {
        for (var rest = text.AsSpan(); !rest.IsEmpty;)
        {
            if (Rune.DecodeFromUtf16(rest, out _, out var length) != OperationStatus.Done)
            {
                return false;
            }

            rest = rest[length..];
        }

        return true;
    }
}
