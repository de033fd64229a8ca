using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using BleepStore.Configuration.Sources;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace BleepStore.Configuration.Declarations;

/// <summary>Writes settings so that <see cref="YamlSource"/> reads back the same text. Every value must be a string.</summary>
internal static partial class DeclarationWriter
{
    private static readonly VariableExpander Expander = new(new Dictionary<string, string>());

    /// <summary>Returns a copy in which nothing is taken for an environment variable.</summary>
    public static JsonNode? Escape(JsonNode? node, string path = "") =>
        node switch
        {
            _ when DeclaredKeys.IsPolicy(path.TrimStart(':')) => node?.DeepClone(),
            JsonObject map => new JsonObject(
                map.Select(entry => KeyValuePair.Create(entry.Key, Escape(entry.Value, $"{path}:{entry.Key}")))
            ),
            JsonArray list => new JsonArray([.. list.Select(item => Escape(item, path + ":0"))]),
            _ => JsonValue.Create(EscapeText((string?)node ?? "")),
        };

    public static string ToYaml(JsonNode root)
    {
        using var yaml = new StringWriter(CultureInfo.InvariantCulture);
        var emitter = new Emitter(yaml, EmitterSettings.Default.WithNewLine("\n").WithIndentedSequences());
        emitter.Emit(new StreamStart());
        emitter.Emit(new DocumentStart());
        Emit(emitter, root);
        emitter.Emit(new DocumentEnd(isImplicit: true));

        // Escaping everything outside ASCII keeps the file intact when a terminal or a shell changes the encoding of the output.
        var runes = yaml.ToString().TrimEnd().EnumerateRunes();
        return string.Concat(runes.Select(rune => rune.IsAscii ? rune.ToString() : $"\\U{rune.Value:X8}"));
    }

    private static string EscapeText(string text) =>
        Placeholder().Replace(text, "$0$0") is var escaped && Expander.Expand(escaped) == (text, null)
            ? escaped
            : "$" + escaped;

    private static void Emit(Emitter emitter, JsonNode node)
    {
        switch (node)
        {
            case JsonObject map:
                emitter.Emit(new MappingStart());
                foreach (var (key, value) in map)
                {
                    emitter.Emit(ToScalar(key));
                    Emit(emitter, value!);
                }

                emitter.Emit(new MappingEnd());
                break;
            case JsonArray list:
                emitter.Emit(new SequenceStart(AnchorName.Empty, TagName.Empty, isImplicit: true, SequenceStyle.Block));
                foreach (var item in list)
                {
                    Emit(emitter, item!);
                }

                emitter.Emit(new SequenceEnd());
                break;
            default:
                emitter.Emit(ToScalar((string)node!));
                break;
        }
    }

    private static Scalar ToScalar(string text) =>
        new(AnchorName.Empty, TagName.Empty, text, StyleOf(text), isPlainImplicit: true, isQuotedImplicit: true);

    private static ScalarStyle StyleOf(string text)
    {
        // Only double quotes allow escapes.
        if (text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            return ScalarStyle.DoubleQuoted;
        }

        var isNull = text.Equals("null", StringComparison.OrdinalIgnoreCase);
        return Plain().IsMatch(text) && !isNull ? ScalarStyle.Plain : ScalarStyle.SingleQuoted;
    }

    [GeneratedRegex(@"\$+(?=\{)", RegexOptions.CultureInvariant, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex Placeholder();

    [GeneratedRegex(
        @"^[A-Za-z0-9_/][A-Za-z0-9_./@+=-]*\z",
        RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex Plain();
}
