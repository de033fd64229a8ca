using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Xml;
using BleepStore.Common;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Wire.Xml;

/// <summary>
/// An element of a small XML request body, parsed with DTDs and external entities disabled. An element is either a value, which is read
/// with <see cref="Text"/>, or a container, which is checked with <see cref="Allow"/>. Each rejects the content of the other, so that no
/// part of a document is ignored.
/// </summary>
internal sealed record XmlNode
{
    private const int MaxQuotedLength = 64;
    private const int MaxParserMessageLength = 256;

    // Character checking is disabled because object keys may contain control characters, sent as character references.
    private static readonly XmlReaderSettings Settings = new()
    {
        DtdProcessing = DtdProcessing.Prohibit,
        XmlResolver = null,
        MaxCharactersInDocument = S3Limits.MaxCompleteXmlBytes,
        IgnoreComments = true,
        IgnoreProcessingInstructions = true,
        CheckCharacters = false,
    };

    private readonly string _text;

    // The element's place in the original document. A modified copy keeps it, so errors describe what the client sent.
    private XmlNode? _parent;
    private int _position;

    private XmlNode(string name, string text, ImmutableArray<XmlNode> children)
    {
        Name = name;
        _text = text;
        Children = children;
        for (var i = 0; i < children.Length; i++)
        {
            children[i]._parent = this;
            children[i]._position = i;
        }
    }

    /// <summary>The local name.</summary>
    public string Name { get; init; }

    /// <summary>The child elements, in order.</summary>
    public ImmutableArray<XmlNode> Children { get; init; }

    /// <summary>The <c>xsi:type</c> attribute, if present.</summary>
    public string? Type { get; private init; }

    /// <summary>Whether the element is outside the S3 namespace. Only <see cref="ParseInAnyNamespace"/> accepts such an element.</summary>
    public bool IsForeign { get; private init; }

    /// <summary>The value, untrimmed.</summary>
    /// <exception cref="S3Exception">MalformedXML: the element has child elements.</exception>
    public string Text =>
        Children.IsEmpty
            ? _text
            : throw Malformed($"must be a value, but contains the element {Shorten(Children[0].Name)}");

    private string Path
    {
        get
        {
            if (_parent is null)
            {
                return Shorten(Name);
            }

            var name = _parent.Children[_position].Name;
            var number = _parent.Children.Take(_position + 1).Count(sibling => sibling.Name == name);
            return _parent.All(name).Skip(1).Any()
                ? string.Create(CultureInfo.InvariantCulture, $"{_parent.Path}/{Shorten(name)}[{number}]")
                : $"{_parent.Path}/{Shorten(name)}";
        }
    }

    public static XmlNode Value(string name, string text) => new(name, text, []);

    public static XmlNode Container(string name, ImmutableArray<XmlNode> children) => new(name, "", children);

    /// <summary>
    /// Parses a document. Its root element must be named <paramref name="root"/>, and must have either the S3 namespace or no namespace.
    /// </summary>
    /// <exception cref="S3Exception">MalformedXML: the document is invalid.</exception>
    public static XmlNode Parse(ReadOnlyMemory<byte> document, string root) =>
        Parse(document) is var node && node.Name == root
            ? node
            : throw node.Malformed($"is the wrong root element; expected {root}");

    /// <summary>Parses a document with any root element.</summary>
    /// <exception cref="S3Exception">MalformedXML.</exception>
    public static XmlNode Parse(ReadOnlyMemory<byte> document) => Load(document, allowsForeign: false);

    /// <inheritdoc cref="Parse(ReadOnlyMemory{byte})"/>
    public static XmlNode ParseInAnyNamespace(ReadOnlyMemory<byte> document) => Load(document, allowsForeign: true);

    /// <summary>Writes the element and its content without a namespace.</summary>
    public void WriteTo(S3XmlWriter writer)
    {
        if (Type is null)
        {
            writer.Start(Name);
        }
        else
        {
            writer.Start(Name, Type);
        }

        writer.Text(_text);
        foreach (var child in Children)
        {
            child.WriteTo(writer);
        }

        writer.End();
    }

    private static XmlNode Load(ReadOnlyMemory<byte> document, bool allowsForeign)
    {
        try
        {
            // Decode before parsing so that an XML declaration or byte order mark cannot select another encoding.
            var text = StrictText.Utf8.GetString(StripBom(document.Span));
            RejectLongTags(text);
            using var source = new StringReader(text);
            using var reader = XmlReader.Create(source, Settings);
            reader.MoveToContent();
            var node = Read(reader, depth: 0, allowsForeign);
            while (reader.Read())
            {
                if (reader.NodeType is not (XmlNodeType.Whitespace or XmlNodeType.None))
                {
                    throw node.Malformed("is followed by other content");
                }
            }

            return node;
        }
        catch (Exception e)
            when (e is XmlException or ArgumentException or InvalidOperationException or NotSupportedException)
        {
            throw XmlValues.Malformed(
                e is DecoderFallbackException
                    ? "The document is not UTF-8."
                    : LogText.Escape(e.Message, MaxParserMessageLength),
                e
            );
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
                found = found is null ? child : throw Malformed($"must not have more than one {name}");
            }
        }

        return found;
    }

    /// <summary>The text of the only child of that name; null when absent.</summary>
    public string? ChildText(string name) => Child(name)?.Text;

    /// <summary>Returns a child that must appear exactly once.</summary>
    public XmlNode Required(string name) => Child(name) ?? throw Missing(name);

    /// <summary>Returns the text of a child that must appear exactly once.</summary>
    public string RequiredText(string name) => Required(name).Text;

    /// <summary>Throws MalformedXML if the element contains text, or a child whose name is not listed.</summary>
    public XmlNode Allow(params ReadOnlySpan<string> names)
    {
        if (!string.IsNullOrWhiteSpace(_text))
        {
            throw Malformed($"must not contain the text '{Shorten(_text.Trim())}'{Expected(names)}");
        }

        foreach (var child in Children)
        {
            if (!names.Contains(child.Name))
            {
                throw Malformed($"must not contain {Shorten(child.Name)}{Expected(names)}");
            }
        }

        return this;

        static string Expected(ReadOnlySpan<string> names) =>
            names.IsEmpty
                ? ""
                : $"; it can contain {string.Join(", ", names.ToArray().Where(name => name.Length > 0))}";
    }

    /// <summary>Creates a MalformedXML error that names this element.</summary>
    /// <param name="problem">Completes a sentence whose subject is the element's path.</param>
    public S3Exception Malformed(string problem) => XmlValues.Malformed($"{Path} {problem}.");

    /// <summary>Creates the error for a required child that is absent.</summary>
    public S3Exception Missing(string name) => Malformed($"is missing {name}");

    /// <summary>Creates the error for an invalid value.</summary>
    /// <param name="allowed">Completes the sentence "must be …".</param>
    public S3Exception MustBe(string allowed) => Malformed($"must be {allowed}, but is '{Shorten(Text)}'");

    public override string ToString() => Path;

    private static string Shorten(string text) => text.Length == 0 ? "" : LogText.Escape(text, MaxQuotedLength);

    private static S3Exception MalformedAt(XmlReader reader, string name, string problem) =>
        XmlValues.Malformed(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{Shorten(name)} (line {((IXmlLineInfo)reader).LineNumber}) {problem}."
            )
        );

    // Namespace declarations and attributes from other namespaces, such as xsi:schemaLocation, do not belong to the S3 document.
    private static string? ReadType(XmlReader reader, string name)
    {
        string? type = null;
        while (reader.MoveToNextAttribute())
        {
            if (IsS3Namespace(reader.NamespaceURI))
            {
                throw MalformedAt(
                    reader,
                    name,
                    $"must not have the attribute {Shorten(reader.Name)}='{Shorten(reader.Value)}'"
                );
            }

            type = reader is { LocalName: "type", NamespaceURI: S3Xml.SchemaInstance } ? reader.Value : type;
        }

        reader.MoveToElement();
        return type;
    }

    private static bool IsS3Namespace(string uri) =>
        uri is "" or S3Xml.Namespace or S3Xml.DocumentationNamespace or S3Xml.ControlNamespace;

    private static XmlNode Read(XmlReader reader, int depth, bool allowsForeign)
    {
        var name =
            reader.NodeType == XmlNodeType.Element
                ? reader.LocalName
                : throw XmlValues.Malformed("The document has no root element.");
        if (depth > S3Limits.MaxXmlDepth)
        {
            throw MalformedAt(reader, name, "is nested too deeply");
        }

        var isForeign = !IsS3Namespace(reader.NamespaceURI);
        if (isForeign && !allowsForeign)
        {
            throw MalformedAt(
                reader,
                name,
                $"must be in the namespace {S3Xml.Namespace}, but is in '{Shorten(reader.NamespaceURI)}'"
            );
        }

        var type = ReadType(reader, name);
        if (reader.IsEmptyElement)
        {
            return new XmlNode(name, "", []) { Type = type, IsForeign = isForeign };
        }

        var children = ImmutableArray.CreateBuilder<XmlNode>();

        // Use a StringBuilder, because XML comments can split the text into hundreds of thousands of nodes.
        var pieces = new StringBuilder();

        while (reader.Read() && reader.NodeType != XmlNodeType.EndElement)
        {
            switch (reader.NodeType)
            {
                case XmlNodeType.Element:
                    children.Add(Read(reader, depth + 1, allowsForeign));
                    break;
                case XmlNodeType.Text
                or XmlNodeType.CDATA
                or XmlNodeType.SignificantWhitespace
                or XmlNodeType.Whitespace:
                    pieces.Append(reader.Value);
                    break;
                default:
                    throw MalformedAt(reader, name, "has unsupported content");
            }
        }

        // A character reference can produce an unpaired surrogate, which is invalid in an object key.
        var text = pieces.ToString();
        if (!IsWellFormed(text))
        {
            throw MalformedAt(reader, name, "contains an unpaired surrogate");
        }

        // White space between child elements is layout, not content.
        return new XmlNode(
            name,
            children.Count > 0 && string.IsNullOrWhiteSpace(text) ? "" : text,
            children.DrainToImmutable()
        )
        {
            Type = type,
            IsForeign = isForeign,
        };
    }

    private static ReadOnlySpan<byte> StripBom(ReadOnlySpan<byte> document) =>
        document.StartsWith("\uFEFF"u8) ? document[3..] : document;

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
            if (text is not ['<', '/' or '!' or '?', ..])
            {
                elements++;
            }

            if (elements > S3Limits.MaxXmlElements)
            {
                throw new S3Exception(
                    S3Errors.MalformedXML.WithMessage($"The document has more than {S3Limits.MaxXmlElements} elements.")
                );
            }

            var end = text switch
            {
                ['<', '!', '-', '-', ..] => text.IndexOf("-->"),
                ['<', '!', '[', ..] => text.IndexOf("]]>"),
                _ => text[..Math.Min(text.Length, S3Limits.MaxXmlTagLength)].IndexOf('>'),
            };
            if (end < 0)
            {
                var beginning = text[..Math.Min(text.Length, MaxQuotedLength)].ToString();
                throw XmlValues.Malformed($"The tag that begins with '{Shorten(beginning)}' is unclosed or too long.");
            }

            text = text[end..];
        }
    }

    private static bool IsWellFormed(string text)
    {
        for (var rest = text.AsSpan(); !rest.IsEmpty; )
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
