namespace BleepStore.Events;

/// <summary>Timeouts, routing keys and error messages shared by all sinks.</summary>
internal static class SinkConventions
{
    /// <summary>The connection and request timeout.</summary>
    public static TimeSpan RequestTimeout => Deadlines.Scale(TimeSpan.FromSeconds(5));

    /// <summary>
    /// How long to wait for a broker to acknowledge an event. After a timeout, the event is sent again, so a slow broker can receive it
    /// twice. This timeout is longer than <see cref="RequestTimeout"/> to make such duplicates rare.
    /// </summary>
    public static TimeSpan ConfirmationTimeout => Deadlines.Scale(TimeSpan.FromSeconds(10));

    /// <summary>Converts the event type to a routing key. For example, <c>ObjectCreated:Put</c> becomes <c>ObjectCreated.Put</c>.</summary>
    public static string RouteOf(EventMessage message) => message.Type.Replace(':', '.');

    /// <summary>Removes credentials from a list of URLs.</summary>
    public static string WithoutSecrets(string[] urls) => string.Join(", ", urls.Select(url => new Uri(url).Authority));

    /// <summary>Removes only the user names and passwords from a URL, or from a list of URLs.</summary>
    public static string WithoutUserInfo(string urls) =>
        string.Join("://", urls.Split("://").Select(rest => rest[(rest.Split('/')[0].LastIndexOf('@') + 1)..]));

    /// <summary>Creates the exception for an unavailable broker.</summary>
    public static EventSinkUnavailableException Unavailable(
        string broker,
        string cause,
        Exception? exception = null,
        TimeSpan? retryAfter = null,
        bool mayBeCausedByEvent = false
    ) =>
        new($"{broker} is not accepting events: {cause.TrimEnd('.')}.", exception)
        {
            RetryAfter = retryAfter,
            MayBeCausedByEvent = mayBeCausedByEvent,
        };

    /// <summary>Creates the exception for a rejected event.</summary>
    public static EventRefusedException Rejected(string broker, string cause, Exception? exception = null) =>
        new($"{broker} rejected the event: {cause.TrimEnd('.')}.", exception);

    /// <summary>Returns the root cause's message, which tells operators more than the client library's outer exception does.</summary>
    public static string CauseOf(Exception exception)
    {
        var cause = exception.GetBaseException();
        return cause is AggregateException { InnerExceptions: [var first, ..] } ? CauseOf(first) : cause.Message;
    }
}
