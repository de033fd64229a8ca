using System.Collections.Concurrent;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.EndToEnd.Rotation;

/// <summary>A server with secret files, and four clients that keep writing to it. No write may fail.</summary>
internal sealed class RotationSite : IAsyncDisposable
{
    private const int Writers = 4;

    // Too large to be stored in the metadata.
    private static readonly string Content = new('x', 70_000);

    private readonly TemporaryDirectory _directory = new();
    private readonly ConcurrentQueue<string> _written = new();
    private Task[] _writers = [];
    private TestServer? _server;
    private volatile bool _isStopping;

    public TestServer Server => _server.ShouldNotBeNull();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Writes a secret file in place, and returns its path.</summary>
    public string Write(string name, string secret)
    {
        File.WriteAllText(_directory.Join(name), secret + "\n");
        return _directory.Join(name);
    }

    public async Task StartAsync(Action<TestServerOptions> configure)
    {
        _server = await TestServer.StartAsync(options =>
        {
            options.Variables["BLEEPSTORE_ROOT_KEY"] = new string('1', 64);
            configure(options.Set("data", _directory.Join("data")));
        });
        await _server.Client.PutBucketAsync("data", Token);
        _writers = [.. Enumerable.Range(0, Writers).Select(WriteAsync)];
        await WaitForWritesAsync();
    }

    /// <summary>Does what SIGHUP does, and waits for more writes.</summary>
    public Task ReloadAsync()
    {
        Server.Own.Secrets.Reload();
        return WaitForWritesAsync();
    }

    public async Task WaitForWritesAsync()
    {
        var wanted = _written.Count + (3 * Writers);
        await TestTimeout.UntilAsync(() => _written.Count >= wanted || _writers.Any(writer => writer.IsFaulted));
        await Task.WhenAll(_writers.Where(writer => writer.IsFaulted));
    }

    /// <summary>Stops the clients, reads their objects back, and returns the keys.</summary>
    public async Task<string[]> FinishAsync()
    {
        await WaitForWritesAsync();
        _isStopping = true;
        await Task.WhenAll(_writers);
        foreach (var key in _written)
        {
            using var response = await Server.Client.GetObjectAsync("data", key, Token);
            using var reader = new StreamReader(response.ResponseStream);
            (await reader.ReadToEndAsync(Token)).ShouldBe(Content);
        }

        return [.. _written];
    }

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        await Task.WhenAll(_writers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        _directory.Dispose();
    }

    private async Task WriteAsync(int writer)
    {
        // The pace keeps the store small while a slow tool changes a password.
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        for (var number = 0; !_isStopping && await pace.WaitForNextTickAsync(Token); number++)
        {
            var key = $"key-{writer}-{number}.txt";
            await Server.Client.PutObjectAsync(
                new()
                {
                    BucketName = "data",
                    Key = key,
                    ContentBody = Content,
                },
                Token
            );
            _written.Enqueue(key);
        }
    }
}
