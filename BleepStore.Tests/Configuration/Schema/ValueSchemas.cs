using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using BleepStore.Configuration.Reading;

namespace BleepStore.Tests.Configuration.Schema;

/// <summary>Describes the values of a setting type in JSON Schema. The type's parser confirms each word and limit that its description names.</summary>
internal static partial class ValueSchemas
{
    /// <summary>The server reads every value as text, so quotes around a number or a Boolean make no difference.</summary>
    public const string Definitions = """
        {
          "text": { "type": ["string", "number", "boolean", "null"] },
          "variable": { "type": ["string", "null"], "pattern": "\\$\\{|^\\$[A-Z_][A-Z0-9_]*$" },
          "flag": {
            "type": ["boolean", "integer", "string"],
            "minimum": 0,
            "maximum": 1,
            "pattern": "^([tT][rR][uU][eE]|[fF][aA][lL][sS][eE]|[yY][eE][sS]|[nN][oO]|[oO][nN]|[oO][fF][fF]|0|1)$"
          },
          "duration": { "type": ["string", "integer"], "minimum": 0, "maximum": 0, "pattern": "^(0|[0-9]+ *(ms|s|m|h|d))$" },
          "count": { "type": ["integer", "string"], "minimum": 0, "pattern": "^[0-9]+$" },
          "size": { "type": ["string", "integer"], "minimum": 0, "pattern": "^[0-9.]+ *(([kKmMgGtT][iI]?)?[bB])?$" },
          "document": { "type": ["object", "array", "string", "boolean", "integer", "null"] }
        }
        """;

    public static JsonObject Refer(string definition) => new() { ["$ref"] = $"#/definitions/{definition}" };

    /// <summary>Returns alternatives that together accept every valid value. They also accept some that only the server can reject.</summary>
    public static IEnumerable<JsonObject> List<T>(SettingType<T> type)
    {
        var kind = Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T);
        if (Accepts("true") && type.Allowed == SettingTypes.Flag.Allowed)
        {
            return [Refer("flag"), Refer("variable")];
        }

        string[] choices = [.. Choices().Match(type.Allowed).Groups["word"].Captures.Select(word => word.Value)];
        string[] words = [.. ((string[])["", "auto", "false", "none", "off"]).Where(Accepts)];
        if (choices.Length > 0 && choices.All(Accepts))
        {
            return [.. DescribeWords([.. choices.Union(words)]), Refer("variable")];
        }

        var forms = ListNumericForms();
        return forms.Length == 0 ? [Refer("text")] : [.. forms, .. DescribeWords(words), Refer("variable")];

        bool Accepts(string text) => type.Parse(text, out _);

        JsonObject[] ListNumericForms()
        {
            if (kind == typeof(TimeSpan))
            {
                return Accepts("60") ? [Refer("duration"), Refer("count")] : [Refer("duration")];
            }

            if (kind == typeof(long))
            {
                return [Refer("size")];
            }

            var limits = Limits().Match(type.Allowed).Groups["limit"].Captures.Select(limit => limit.Value).ToArray();
            return limits is [var min, var max] && limits.All(Accepts) ? [DescribeRange(min, max)] : [];
        }
    }

    private static JsonObject DescribeRange(string min, string max) =>
        new()
        {
            ["type"] = new JsonArray("integer", "string"),
            ["minimum"] = long.Parse(min, CultureInfo.InvariantCulture),
            ["maximum"] = long.Parse(max, CultureInfo.InvariantCulture),
            ["pattern"] = "^[0-9]+$",
        };

    // Editors offer the first form. The second accepts any capitalization, for which JSON Schema has no flag.
    private static JsonObject[] DescribeWords(string[] words)
    {
        var patterns = words.Select(word => string.Concat(word.Select(IgnoreCase)));
        return words.Length == 0
            ? []
            :
            [
                new()
                {
                    ["enum"] = new JsonArray([.. words.Where(word => word != "" || words.Length == 1).Select(ToValue)]),
                },
                new() { ["type"] = "string", ["pattern"] = $"^({string.Join('|', patterns)})$" },
            ];

        static string IgnoreCase(char letter) =>
            char.IsLetter(letter) ? $"[{char.ToLowerInvariant(letter)}{char.ToUpperInvariant(letter)}]" : $"{letter}";

        static JsonNode? ToValue(string word) =>
            word is "true" or "false" || long.TryParse(word, CultureInfo.InvariantCulture, out _)
                ? JsonNode.Parse(word)
                : word;
    }

    [GeneratedRegex(
        @"^(one of |.*: )?(?<word>[\w-]+)((, | or )(?<word>[\w-]+))+$",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Choices();

    [GeneratedRegex(
        @"^a (\w+ )?number from (?<limit>\d+) (\(.*\) )?to (?<limit>\d+)(, or off)?$",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Limits();
}
