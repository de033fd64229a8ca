using System.Collections.Concurrent;
using BleepStore.Tests.Events.Brokers;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.EndToEnd.Rotation;

/// <summary>Runs the steps of <c>docs/operate/rotation.md</c> for event targets. Every write must reach the target.</summary>
public sealed class BrokerRotationTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Services)]
    public async Task Redis_gets_a_new_password()
    {
        await using var redis = await RedisBroker.StartAsync(Token);
        await redis.AskAsync(Token, "ACL", "SETUSER", "app", "on", ">first", "~*", "&*", "+@all");

        await RotateAsync("redis", redis, $"redis://app:first@127.0.0.1:{redis.Port}", async () =>
        {
            await redis.AskAsync(Token, "ACL", "SETUSER", "app", "resetpass", ">second");
            await redis.AskAsync(Token, "CLIENT", "KILL", "USER", "app");
        });
    }

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task RabbitMQ_gets_a_new_password()
    {
        await using var rabbit = await RabbitMqBroker.StartAsync(Token);
        await rabbit.ControlAsync(Token, "await_startup");
        await rabbit.ControlAsync(Token, "add_user", "app", "first");
        await rabbit.ControlAsync(Token, "set_permissions", "app", ".*", ".*", ".*");

        await RotateAsync(
            "rabbitmq",
            rabbit,
            rabbit.Url.Replace("guest:guest", "app:first", StringComparison.Ordinal),
            async () =>
            {
                await rabbit.ControlAsync(Token, "change_password", "app", "second");
                await rabbit.ControlAsync(Token, "close_all_connections", "rotation");
            }
        );
    }

    [Fact]
    [Part(Parts.Services)]
    [RealDeadlines]
    public async Task NATS_gets_a_new_password()
    {
        using var files = new TemporaryDirectory();
        await ConfigureAsync("first");
        await using var nats = await NatsBroker.StartAsync(Token, "--config", files.Join("nats.conf"));

        await RotateAsync("nats", nats, nats.Url.Replace("://", "://app:first@", StringComparison.Ordinal), async () =>
        {
            await ConfigureAsync("second");
            await nats.KillAsync();
            await nats.RestartAsync(Token);
        });

        Task ConfigureAsync(string password) =>
            File.WriteAllTextAsync(
                files.Join("nats.conf"),
                $"authorization {{ users = [{{user: app, password: {password}}}, {{user: reader, password: x}}] }}\nno_auth_user: reader\n",
                Token
            );
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_webhook_that_forbids_the_old_token_gets_the_new_one_without_a_dead_letter()
    {
        var valid = "Bearer first";
        var received = new ConcurrentQueue<string>();
        await using var receiver = await HttpReceiver.StartAsync(async context =>
        {
            using var body = new StreamReader(context.Request.Body);
            if (context.Request.Headers.Authorization == Volatile.Read(ref valid))
                received.Enqueue(await body.ReadToEndAsync(context.RequestAborted));
            else
                context.Response.StatusCode = StatusCodes.Status403Forbidden;
        });
        await using var site = new RotationSite();
        await site.StartAsync(options =>
            options
                .Set("queue.enabled", "true")
                .Set("queue.backend", "webhook")
                .Set("queue.max_attempts", "1")
                .Set("queue.webhook.url", receiver.Urls.First())
                .Set("queue.webhook.allow_private", "true")
                .Set("queue.webhook.authorization_file", site.Write("token", valid))
        );

        site.Write("token", "Bearer second");
        Volatile.Write(ref valid, "Bearer second");

        var keys = await site.FinishAsync();
        await TestTimeout.UntilAsync(() => HasAll(received, keys));
    }

    private static bool HasAll(IEnumerable<string> events, string[] keys)
    {
        var text = string.Concat(events);
        return keys.All(key => text.Contains(key, StringComparison.Ordinal));
    }

    private static async Task RotateAsync(string kind, IBroker broker, string url, Func<Task> changePassword)
    {
        await using var site = new RotationSite();
        await site.StartAsync(options =>
        {
            options
                .Set("queue.enabled", "true")
                .Set("queue.backend", kind)
                .Set($"queue.{kind}.url_file", site.Write("url", url));
            foreach (var (name, value) in broker.SettingsFor("rotation").Where(setting => setting.Key != "url"))
                options.Set($"queue.{kind}.{name}", value);
        });

        site.Write("url", url.Replace("first", "second", StringComparison.Ordinal));
        await site.ReloadAsync();
        await site.Server.Log.WaitForAsync($"Failed to log in with the new queue.{kind}.url");
        await changePassword();

        await site.Server.Log.WaitForAsync($"Switched to the new queue.{kind}.url");
        var keys = await site.FinishAsync();

        // Reading may consume the events.
        var received = new HashSet<string>(StringComparer.Ordinal);
        await TestTimeout.UntilAsync(async () =>
        {
            received.UnionWith((await broker.ReadAsync("rotation", Token)).Select(each => each.Data));
            return HasAll(received, keys);
        });
    }
}
