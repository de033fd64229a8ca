using System.Globalization;
using System.Net.Sockets;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults;

/// <summary>When connections exceed the open file limit, some are rejected and existing clients are unaffected.</summary>
[Part(Parts.Faults)]
public sealed class DescriptorTests(ITestOutputHelper output)
{
    private const int MaximumDescriptors = 1024;
    private const int IdleConnections = 1500;
    private const int Clients = 8;
    private const int Rounds = 10;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_connection_flood_does_not_exhaust_the_file_descriptors()
    {
        if (!OperatingSystem.IsLinux())
        {
            TestRequirement.Missing("Requires Linux to count open files.");
        }

        using var directory = new TemporaryDirectory();
        var server = await WriteLimitedServerAsync(directory.Path);
        await using var bed = await FaultFixture.StartAsync(
            Path.Combine(directory.Path, "data"),
            new Dictionary<string, string?>(),
            Token,
            server
        );

        // Existing connections are served during the flood. Each client has one connection, so it opens no new one.
        var clients = Enumerable
            .Range(0, Clients)
            .Select(_ => new CrashClient(connections: 1) { Endpoint = bed.Server.S3Url })
            .ToList();
        await PutAndReadAsync(bed, clients, "before");
        var rush = await ConnectAsync(bed.Server.S3Url);
        var served = 0;
        for (var round = 0; round < Rounds; round++)
        {
            await PutAndReadAsync(bed, clients, $"during-{round}");
            served += Clients;
            DescriptorsOf(bed).ShouldBeLessThan(MaximumDescriptors);
        }

        output.WriteLine(
            $"{DescriptorsOf(bed)} descriptors while {rush.Count} connections were tried and {served} requests served"
        );
        rush.ForEach(socket => socket.Dispose());
        clients.ForEach(client => client.Dispose());

        bed.Server.HasExited.ShouldBeFalse();
        using var another = new CrashClient { Endpoint = bed.Server.S3Url };
        await ConnectsAgainAsync(another);
        await bed.VerifyAsync(Token);
        bed.NothingIsHalfWritten();
        await bed.AuditAsync(Token);
    }

    private static Task PutAndReadAsync(FaultFixture bed, List<CrashClient> clients, string name) =>
        Task.WhenAll(
            clients.Select(
                async (client, number) =>
                {
                    var key = $"{name}-{number}";
                    (await bed.TryPutAsync(client, key, 70_000 + number, Token)).ShouldBeTrue(key);
                    (await client.GetAsync(key, Token)).ShouldBe(FaultFixture.BodyOf(key, 70_000 + number));
                }
            )
        );

    private static int DescriptorsOf(FaultFixture bed) =>
        Directory.GetFiles(string.Create(CultureInfo.InvariantCulture, $"/proc/{bed.Server.Id}/fd")).Length;

    // The script sets the limit and then execs the server.
    private static async Task<string> WriteLimitedServerAsync(string directory)
    {
        var script = Path.Combine(directory, "limited-server");
        var text = string.Create(
            CultureInfo.InvariantCulture,
            $"#!/bin/sh\nulimit -n {MaximumDescriptors}\nexec '{RepositoryPaths.ServerExecutable}' \"$@\"\n"
        );

        // Write the file in another process. A concurrently forked child could otherwise inherit a write handle and prevent execution.
        var write = new ToolCommand("/bin/sh", "-c", "cat > \"$0\" && chmod 700 \"$0\"", script)
        {
            StandardInput = text,
            Environment = new Dictionary<string, string> { ["PATH"] = "/usr/bin:/bin" },
        };
        await ToolProcess.RunSuccessfullyAsync(write, Token);
        return script;
    }

    private static async Task<List<Socket>> ConnectAsync(Uri endpoint)
    {
        var sockets = new List<Socket>();
        for (var i = 0; i < IdleConnections; i++)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            sockets.Add(socket);
            await socket.ConnectAsync(endpoint.Host, endpoint.Port, Token);
        }

        return sockets;
    }

    // The server notices closed connections gradually.
    private static async Task ConnectsAgainAsync(CrashClient client)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Token);
        limit.CancelAfter(TestTimeout.Limit);
        using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (true)
        {
            try
            {
                (await client.GetAsync("before-0", limit.Token)).ShouldNotBeNull();
                return;
            }
            catch (OutcomeUnknownException)
            {
                await poll.WaitForNextTickAsync(limit.Token);
            }
        }
    }
}
