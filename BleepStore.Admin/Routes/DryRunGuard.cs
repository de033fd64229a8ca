using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Admin.Routes;

/// <summary>Rejects a request for a dry run that its route would overlook, and so would make the change.</summary>
internal static partial class DryRunGuard
{
    private const string Name = "dry_run";

    /// <summary>Checks a request before its handler runs.</summary>
    /// <exception cref="AdminException">The request asks for a dry run that the handler would not read.</exception>
    public static async ValueTask CheckAsync(
        AdminRoute route,
        S3Query query,
        AdminRequest request,
        CancellationToken cancellationToken
    )
    {
        if (!route.IsChange || IsReadFromQuery(route, query))
        {
            return;
        }

        if (query.Parameters.Any(each => IsName(each.Name) && !IsFalse(each.Value)))
        {
            var isAlsoInBody = IsInBody(route) && IsRequested(route, await request.ReadBytesAsync(cancellationToken));
            if (!isAlsoInBody)
            {
                throw Reject(route);
            }
        }
        else if (route.BodyType is null && request.HasBody)
        {
            // The handler ignores the body. Reading it runs CheckBody.
            _ = await request.ReadBytesAsync(cancellationToken);
        }
    }

    /// <summary>Checks a body when it is read. A handler decides when that is, because it may first reserve the memory.</summary>
    /// <exception cref="AdminException">The body asks for a dry run that the handler would not read.</exception>
    public static void CheckBody(AdminRoute route, S3Query query, byte[] body)
    {
        if (!IsInBody(route) && !IsReadFromQuery(route, query) && IsRequested(route, body))
        {
            throw Reject(route);
        }
    }

    // The handler reads the first value, and rejects an invalid one.
    private static bool IsReadFromQuery(AdminRoute route, S3Query query) =>
        route.HasParameter(Name) && query[Name] is not (null or "false");

    private static bool IsRequested(AdminRoute route, byte[] body)
    {
        try
        {
            return IsRequestedInJson(body);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // A route that takes a body rejects invalid JSON itself.
            return route.BodyType is null && IsRequestedInText(Encoding.UTF8.GetString(body));
        }
    }

    private static bool IsInBody(AdminRoute route) =>
        route.BodyType is { } type
        && AdminJson.Default.GetTypeInfo(type)?.Properties.Any(property => property.Name == Name) == true;

    private static bool IsName(string name) => name.ToLowerInvariant() is Name or "dry-run" or "dryrun";

    private static bool IsFalse(string value) => value.ToLowerInvariant() is "false" or "0" or "no" or "off" or "null";

    // A reader needs no memory beyond the body, which can have many megabytes.
    private static bool IsRequestedInJson(byte[] body)
    {
        var reader = new Utf8JsonReader(body);
        while (reader.Read())
        {
            var isField =
                reader is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 } && IsName(reader.GetString()!);
            if (isField && reader.Read() && !IsFalse(Encoding.UTF8.GetString(reader.ValueSpan)))
            {
                return true;
            }
        }

        return false;
    }

    // Covers a form, as from curl -d dry_run=true, and JSON whose quotes a shell has removed.
    private static bool IsRequestedInText(string body) =>
        Assignment().Matches(body).Any(match => !IsFalse(match.Groups["value"].Value));

    private static AdminException Reject(AdminRoute route)
    {
        var advice = (route.HasParameter(Name), IsInBody(route)) switch
        {
            (true, _) => "For a dry run of this route, put dry_run=true in the query.",
            (_, true) => "For a dry run of this route, set dry_run to true in the JSON body.",
            _ => "This route does not support dry_run.",
        };
        return new AdminException(AdminResponse.BadRequest($"{advice} Nothing was changed."));
    }

    [GeneratedRegex(
        @"\bdry[-_]?run\b\W*(?<value>\w*)",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex Assignment();
}
