using System.Text.RegularExpressions;

namespace BleepStore.Metadata.Postgres;

/// <summary>
/// Splits a libpq connection string into parameters. libpq is the client library that psql uses. Errors never quote the input, which may
/// contain a password.
/// </summary>
internal static partial class LibpqSyntax
{
    [GeneratedRegex(
        @"^[a-zA-Z]+://((?<user>[^:@/]*)(:(?<password>[^@/]*))?@)?(?<hosts>[^/?]*)(/(?<dbname>[^?]*))?(\?(?<query>.*))?\z",
        RegexOptions.ExplicitCapture | RegexOptions.Singleline,
        Timeout.Infinite
    )]
    private static partial Regex Url { get; }

    [GeneratedRegex(
        @"^(\[(?<host>[^\]]+)\]|(?<host>[^:@\[]*))(:(?<port>[^:@]*))?\z",
        RegexOptions.ExplicitCapture,
        Timeout.Infinite
    )]
    private static partial Regex HostAndPort { get; }

    [GeneratedRegex(
        @"\G(?<name>[a-z_]+)\s*=(?>\s*)('(?<value>(\\.|[^\\'])*)'|(?!')(?<value>(\\.|[^\\\s])*))\s*",
        RegexOptions.ExplicitCapture | RegexOptions.Singleline,
        Timeout.Infinite
    )]
    private static partial Regex Pair { get; }

    [GeneratedRegex(@"\\(?<character>.)", RegexOptions.Singleline, Timeout.Infinite)]
    private static partial Regex Escape { get; }

    public static bool IsUrl(string text) =>
        text.StartsWith("postgres://", StringComparison.OrdinalIgnoreCase)
        || text.StartsWith("postgresql://", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Parses a URL. <see cref="Uri"/> cannot parse these URLs, because libpq allows several hosts, no host, and an unescaped # or ? in the
    /// password.
    /// </summary>
    public static Dictionary<string, string> ParseUrl(string text)
    {
        var url = Url.Match(text).Groups;
        var hosts = url["hosts"].Value.Split(',').Select(host => HostAndPort.Match(host)).ToArray();
        if (!hosts.All(host => host.Success))
        {
            throw new FormatException(
                "Expected postgres://USER:PASSWORD@HOST:PORT/DATABASE, with special characters percent-encoded."
            );
        }

        (string Name, string Value)[] parts =
        [
            ("user", url["user"].Value),
            ("password", url["password"].Value),
            ("host", string.Join(',', hosts.Select(host => host.Groups["host"].Value))),
            ("port", string.Join(',', hosts.Select(host => host.Groups["port"].Value))),
            ("dbname", url["dbname"].Value.Trim('/')),
        ];
        var parameters = parts
            .Where(part => part.Value.Length > 0)
            .ToDictionary(part => part.Name, part => Decode(part.Value), StringComparer.Ordinal);
        foreach (var pair in url["query"].Value.Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            if (pair.Split('=', 2) is not [var name, var value])
            {
                throw new FormatException("Each URL parameter must have the form NAME=VALUE.");
            }

            Add(parameters, Decode(name), Decode(value));
        }

        return parameters;
    }

    /// <summary>Parses the keyword/value form, such as <c>host=db password='a b'</c>. Returns null if the text has another form.</summary>
    public static Dictionary<string, string>? TryParsePairs(string text)
    {
        var parameters = new Dictionary<string, string>(StringComparer.Ordinal);
        var length = 0;
        for (var pair = Pair.Match(text); pair.Success; pair = pair.NextMatch())
        {
            Add(parameters, pair.Groups["name"].Value, Escape.Replace(pair.Groups["value"].Value, "${character}"));
            length += pair.Length;
        }

        return length == text.Length ? parameters : null;
    }

    /// <summary>Returns the parameters in one section of a connection service file, or null if the section does not exist.</summary>
    public static KeyValuePair<string, string>[]? FindService(IEnumerable<string> lines, string service) =>
        lines.Select(line => line.Trim()).SkipWhile(line => line != $"[{service}]").ToArray() is [_, .. var rest]
            ?
            [
                .. rest.TakeWhile(line => !line.StartsWith('['))
                    .Where(line => line.Length > 0 && line[0] != '#')
                    .Select(ParseServiceLine),
            ]
            : null;

    private static KeyValuePair<string, string> ParseServiceLine(string line) =>
        line.Split('=', 2) is [var name, var value]
            ? new(name, value)
            : throw new FormatException("Each line in the service file must have the form NAME=VALUE.");

    private static void Add(Dictionary<string, string> parameters, string name, string value)
    {
        (name, value) = (name, value) switch
        {
            ("ssl", "true") or ("requiressl", "1") => ("sslmode", "require"),
            ("requiressl", _) => ("sslmode", "prefer"),
            _ => (name, value),
        };
        parameters[name] = value;
    }

    private static string Decode(string text) =>
        text.Contains("%00", StringComparison.Ordinal)
            ? throw new FormatException("The URL must not contain %00.")
            : Uri.UnescapeDataString(text);
}
