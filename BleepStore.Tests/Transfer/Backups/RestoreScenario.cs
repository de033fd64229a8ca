using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Transfer.Moves;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Provides a durable store, its backup folder, and further hosts to restore it to.</summary>
public abstract class RestoreScenario : IAsyncLifetime
{
    private protected const string Bucket = TestDeployment.Bucket;

    private protected static readonly byte[] Body = SeededBytes.Create(900_000, seed: 1);

    private readonly TemporaryDirectory _directory = new();
    private readonly List<TestDeployment> _stores = [];

    private protected RestoreScenario() => _stores.Add(new TestDeployment(PathOf("original")));

    private protected TestDeployment Original => _stores[0];

    private protected string Target => PathOf("backups");

    private protected string[] Snapshots => MovingStore.ListSnapshots(Target);

    private protected static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (var store in _stores)
        {
            await store.DisposeAsync();
        }

        _directory.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Writes a snapshot whose objects need a root key that the default secret cannot seal.</summary>
    internal static async Task BackUpWithoutKeyAsync(TestDeployment store, string target) =>
        (await ExpectAsync(store, ExitCodes.Failure, "backup", target)).ShouldContain("objects need root key");

    private protected static string KeyOf(TestDeployment store) => Path.Join(store.Home, "root.key");

    private protected static async Task<string> ExpectAsync(
        TestDeployment store,
        int exitCode,
        params string[] arguments
    )
    {
        var result = await store.RunAsync(arguments);
        result.ExitCode.ShouldBe(exitCode, result.Output);
        return result.Output;
    }

    private protected string PathOf(string name) => _directory.Join(name);

    /// <summary>Returns an installation with the original's settings, whose data directory does not exist.</summary>
    private protected TestDeployment AddHost(string name)
    {
        _stores.Add(Original.At(PathOf(name)));
        return _stores[^1];
    }

    private protected async Task<TestDeployment> CopyAsync(TestDeployment source, string name)
    {
        await source.StopAsync();
        var copy = AddHost(name);
        TestDeployment.CopyDirectory(source.Home, copy.Home);
        return copy;
    }

    /// <summary>Returns the name of the new snapshot.</summary>
    private protected async Task<string> BackUpAsync(TestDeployment store, params string[] options)
    {
        await store.RunSuccessfullyAsync(["backup", Target, .. options]);
        return Snapshots[^1];
    }

    /// <summary>Returns the name of the new snapshot.</summary>
    private protected async Task<string> BackUpWithoutKeyAsync(TestDeployment store)
    {
        await BackUpWithoutKeyAsync(store, Target);
        return Snapshots[^1];
    }

    private protected async Task PutEncryptedAsync(string key)
    {
        using var content = new MemoryStream(Body);
        await Original.Server.Client.PutObjectAsync(
            new()
            {
                BucketName = Bucket,
                Key = key,
                InputStream = content,
                ServerSideEncryptionMethod = Amazon.S3.ServerSideEncryptionMethod.AES256,
            },
            Token
        );
    }
}
