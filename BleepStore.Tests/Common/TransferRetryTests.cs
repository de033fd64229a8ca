using System.Net;

namespace BleepStore.Tests.Common;

/// <summary>The attempts of one request, on a clock that only the test advances.</summary>
public sealed class TransferRetryTests
{
    [Theory]
    [InlineData(15)]
    [InlineData(30)]
    public async Task A_first_plain_503_with_a_long_Retry_After_gets_one_more_attempt(int seconds)
    {
        var time = new FakeTimeProvider();
        var retry = new TransferPolicy(TransferLimits.Command, time).Begin();
        var delay = TimeSpan.FromSeconds(seconds);

        var first = RejectAsync();
        time.Advance(delay - TimeSpan.FromMilliseconds(1));
        first.IsCompleted.ShouldBeFalse();
        time.Advance(TimeSpan.FromMilliseconds(1));

        (await first).ShouldBeTrue();
        (await RejectAsync()).ShouldBeFalse("a proxy answers a wrong address in the same way");

        Task<bool> RejectAsync()
        {
            retry.Rejection = new Rejection(HttpStatusCode.ServiceUnavailable, IsExplicit: false, IsRead: true, delay);
            return retry
                .WaitAsync(TransferFault.Throttled, new IOException(), TestContext.Current.CancellationToken)
                .AsTask();
        }
    }
}
