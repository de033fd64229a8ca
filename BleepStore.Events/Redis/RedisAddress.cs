using System.Net;
using StackExchange.Redis;

namespace BleepStore.Events.Redis;

/// <summary>
/// Parses Redis URLs (https://www.iana.org/assignments/uri-schemes/prov/redis) and StackExchange.Redis connection strings
/// (https://stackexchange.github.io/StackExchange.Redis/Configuration).
/// </summary>
internal static class RedisAddress
{
    public static bool IsValid(string text)
    {
        try
        {
            // The Redis client parses a mistyped URL as one long host name, which would include the password. To catch that mistake, reject
            // host names that contain '/' or '@'.
            return Parse(text).EndPoints is { Count: > 0 } endpoints
                && !endpoints.OfType<DnsEndPoint>().Any(endpoint => endpoint.Host.AsSpan().ContainsAny('/', '@'));
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            return false;
        }
    }

    /// <summary>Returns the options of an address, except the user and the password.</summary>
    public static string WithoutCredentials(string text)
    {
        var options = Parse(text);
        options.User = null;
        options.Password = null;
        return options.ToString(includePassword: false);
    }

    /// <summary>Converts an address to client options.</summary>
    /// <exception cref="FormatException">The address is invalid.</exception>
    public static ConfigurationOptions Parse(string text)
    {
        if (!text.Contains("://", StringComparison.Ordinal))
        {
            return ConfigurationOptions.Parse(text);
        }

        if (
            !Uri.TryCreate(text, UriKind.Absolute, out var url)
            || url.Scheme is not ("redis" or "rediss")
            || url.Host.Length == 0
            || url.Query.Length > 0
        )
        {
            throw new FormatException("Invalid Redis URL.");
        }

        var options = new ConfigurationOptions { Ssl = url.Scheme == "rediss" };
        options.EndPoints.Add(url.IdnHost, url.IsDefaultPort ? 6379 : url.Port);
        if (url.AbsolutePath.Trim('/') is { Length: > 0 } database)
        {
            options.DefaultDatabase = int.TryParse(database, out var number)
                ? number
                : throw new FormatException("The Redis URL path must be a database number.");
        }

        if (url.UserInfo.Split(':', 2) is [var user, var password])
        {
            options.User = user.Length > 0 ? Uri.UnescapeDataString(user) : null;
            options.Password = Uri.UnescapeDataString(password);
        }

        return options;
    }
}
