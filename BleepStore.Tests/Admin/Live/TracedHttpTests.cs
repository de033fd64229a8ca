using BleepStore.S3.Pipeline.Live;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Admin.Live;

/// <summary>Which header values a viewer's trace shows.</summary>
public sealed class TracedHttpTests
{
    [Theory]
    [InlineData("9796a31a185f0c703270c0a0808e40b71cfc0492088c1495f44e218a58196b82", "*REDACTED*")]
    [InlineData("UNSIGNED-PAYLOAD", "UNSIGNED-PAYLOAD")]
    [InlineData("STREAMING-AWS4-HMAC-SHA256-PAYLOAD", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD")]
    public void A_trace_shows_how_a_body_is_signed_but_not_its_hash(string sent, string shown)
    {
        const string Header = "X-Amz-Content-SHA256";
        var context = new DefaultHttpContext();
        context.Request.Headers[Header] = sent;

        TracedHttp.Of(context, query: null).RequestHeaders[Header].ShouldBe(shown);
    }
}
