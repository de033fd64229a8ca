namespace BleepStore.Events.Webhook;

/// <summary>Defines the sink settings for HTTP webhooks.</summary>
internal static class WebhookKind
{
    public static readonly SinkKind Kind = new(
        "webhook",
        [
            new("url", null, "an http:// or https:// URL", IsUrl)
            {
                IsRequired = true,
                IsSecret = true,
                DestinationOf = DestinationOf,
            },
            new(
                "secret",
                null,
                "whsec_ followed by 24 to 64 bytes in Base64; generate one with: echo whsec_$(openssl rand -base64 32)",
                text => WebhookSignature.TryParseSecret(text, out _)
            )
            {
                IsSecret = true,
            },
            new("authorization", null, "the value of an Authorization header", text =>
                text.Length > 0 && text.All(c => c is >= ' ' and <= '~')
            )
            {
                IsSecret = true,
            },
            SinkValues.Flag("allow_private"),
            new("proxy", null, "an http:// or https:// proxy URL", IsUrl)
            {
                IsSecret = true,
                DestinationOf = DestinationOf,
            },
            .. SinkValues.Tls(),
        ],
        settings => new WebhookSink(settings, TimeProvider.System)
    )
    {
        Validate = settings =>
            new SinkTls(settings).Validate(new Uri(settings.Get("url")).Scheme == "https", "an https:// URL"),
    };

    // The query often holds a token.
    private static string DestinationOf(string url) =>
        new Uri(url).GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped);

    private static bool IsUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "https" or "http" && url.Host.Length > 0;
}
