using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Pipeline;

/// <summary>Lets the test server record S3 requests and inject faults. The executable contains no implementation (ADR 81).</summary>
internal interface IRequestInterceptor
{
    /// <summary>Runs between authentication and authorization. Returns a response that replaces the operation, or null to run it.</summary>
    ValueTask<S3Response?> BeforeOperationAsync(Exchange exchange);

    /// <summary>Runs before the client receives any response, including a rejection. Returns the response to write.</summary>
    ValueTask<S3Response> BeforeResponseAsync(Exchange exchange, S3Response response);
}
