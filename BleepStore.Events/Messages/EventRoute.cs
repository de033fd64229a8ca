namespace BleepStore.Events.Messages;

/// <summary>
/// The destination and format of a queued event. As text, a route is <c>TARGET</c> for a native event (one in BleepStore's own format), or
/// <c>TARGET/CONFIGURATION-ID</c> for an S3 bucket notification.
/// </summary>
/// <param name="Target">The configured name of the broker or webhook that receives the event.</param>
/// <param name="ConfigurationId">The bucket notification configuration id, or null for a native event.</param>
internal readonly record struct EventRoute(string Target, string? ConfigurationId)
{
    /// <summary>Parses the output of <see cref="ToString"/>.</summary>
    public static EventRoute Parse(string text)
    {
        var slash = text.IndexOf('/', StringComparison.Ordinal);
        return slash < 0
            ? new EventRoute(text, ConfigurationId: null)
            : new EventRoute(text[..slash], text[(slash + 1)..]);
    }

    /// <summary>Returns whether a route refers to the target, regardless of its configuration id.</summary>
    public static bool IsFor(string text, string target) =>
        text.StartsWith(target, StringComparison.Ordinal)
        && (text.Length == target.Length || text[target.Length] == '/');

    public override string ToString() => ConfigurationId is null ? Target : $"{Target}/{ConfigurationId}";
}
