using System.Text.Json;
using System.Text.Json.Nodes;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Printing;

/// <summary>Formats a command's JSON output for <c>--table</c>. A list becomes rows, and any other object becomes a line per field.</summary>
internal sealed class JsonTable
{
    private string[] _streamedColumns = [];
    private int[] _streamedWidths = [];

    /// <summary>Formats a JSON document, or one line of a stream of JSON lines. Returns other text unchanged.</summary>
    public string Format(string text)
    {
        try
        {
            return JsonNode.Parse(text) switch
            {
                JsonArray list => FormatList(list),
                JsonObject line when !text.Contains('\n', StringComparison.Ordinal) => FormatStreamed([
                    .. Flatten("", line),
                ]),
                JsonObject document => FormatDocument(document),
                _ => text,
            };
        }
        catch (JsonException)
        {
            return text;
        }
    }

    private static string FormatDocument(JsonObject document)
    {
        // The commands read every page, so a page's continuation marker is always null.
        var fields = document.Where(field => field is not { Key: "next" or "next_after", Value: null }).ToList();
        if (fields is [{ Value: JsonArray only }])
        {
            return FormatList(only);
        }

        var lists = fields.Where(field => field.Value is JsonArray and [JsonObject, ..]).ToList();
        var values = fields
            .Except(lists)
            .SelectMany(field => Flatten(field.Key, field.Value))
            .Select(field => new[] { field.Name, field.Text });
        return string.Join(
                "\n\n",
                lists
                    .Select(list => $"{list.Key}:\n{FormatList(list.Value!.AsArray())}")
                    .Prepend(FormatRows([.. values]))
            )
            .Trim('\n');
    }

    private static string FormatList(JsonArray list)
    {
        var items = list.Select(item =>
                Flatten("", item).ToLookup(field => field.Name, field => field.Text, StringComparer.Ordinal)
            )
            .ToList();
        var columns = items
            .SelectMany(item => item.Select(field => field.Key))
            .Distinct(StringComparer.Ordinal)
            .ToArray();
        var rows = items.Select(item => Array.ConvertAll(columns, column => item[column].FirstOrDefault("-")));
        return items.Count == 0 ? "None" : FormatRows([Headings(columns), .. rows]);
    }

    // A stream may never end, so its columns widen as longer values arrive.
    private string FormatStreamed((string Name, string Text)[] fields)
    {
        var columns = Array.ConvertAll(fields, field => field.Name);
        var cells = Array.ConvertAll(fields, field => field.Text);
        var isNew = !columns.AsSpan().SequenceEqual(_streamedColumns);
        _streamedColumns = columns;
        _streamedWidths =
        [
            .. cells.Select(
                (cell, index) => Math.Max(cell.Length, isNew ? columns[index].Length : _streamedWidths[index])
            ),
        ];
        return (isNew ? TextTable.Pad(Headings(columns), _streamedWidths) + "\n" : "")
            + TextTable.Pad(cells, _streamedWidths);
    }

    private static IEnumerable<(string Name, string Text)> Flatten(string name, JsonNode? node) =>
        node switch
        {
            JsonObject { Count: > 0 } inner => inner.SelectMany(field => Flatten(Join(name, field.Key), field.Value)),
            JsonArray and [JsonObject, ..] => node.AsArray()
                .SelectMany((item, index) => Flatten($"{name}[{index}]", item)),
            JsonArray { Count: > 0 } values => [(name, LogText.EscapeControls(string.Join(", ", values)))],
            JsonValue value => [(name, LogText.EscapeControls(value.ToString()))],
            _ => [(name, "-")],
        };

    private static string Join(string parent, string name) =>
        LogText.EscapeControls(parent.Length == 0 ? name : $"{parent}.{name}");

    private static string[] Headings(string[] columns) =>
        Array.ConvertAll(columns, column => column.ToUpperInvariant());

    private static string FormatRows(string[][] rows) => string.Join('\n', TextTable.Align(rows));
}
