namespace BleepStore.Tests.Support.Http;

/// <summary>A connection that has served one request and now waits in a client's pool.</summary>
internal sealed class IdleConnection(RawConnection connection) : IDisposable
{
    public static async Task<IdleConnection> OpenAsync(Uri endpoint, CancellationToken cancellationToken)
    {
        var connection = await RawConnection.OpenAsync(endpoint, cancellationToken);
        await connection.WriteAsync("HEAD / HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray(), cancellationToken);
        var head = await connection.ReadUntilAsync("\r\n\r\n"u8.ToArray(), cancellationToken);
        head.ShouldNotBeEmpty();
        head.AsSpan().IndexOf("Connection: close"u8).ShouldBe(-1);
        return new IdleConnection(connection);
    }

    /// <summary>Fails unless the server closes the connection before its keep-alive timeout would.</summary>
    public async Task ShouldCloseAsync(CancellationToken cancellationToken)
    {
        var rest = await connection.ReadToEndAsync(cancellationToken).WaitAsync(TestTimeout.Limit, cancellationToken);
        rest.ShouldBeEmpty();
    }

    public void Dispose() => connection.Dispose();
}
