using BleepStore.Storage;
using BleepStore.Storage.Tiers;
using BleepStore.Tests.Maintenance.Ownership;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.EndToEnd.Tiers;

/// <summary>A durable server in the test process, with a directory as its tier. It is created stopped.</summary>
internal sealed class TieredSite : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();

    /// <summary>Creates the configuration.</summary>
    /// <param name="original">The site whose objects this one must have.</param>
    public TieredSite(bool hasTier = true, TieredSite? original = null)
    {
        Store = new TestDeployment(Directory.CreateDirectory(_directory.Join("data")).FullName);
        Bucket = new TieredBucket(() => Store.Server.Endpoint) { Objects = original?.Bucket.Objects ?? [] };
        Store.Settings["lifecycle.day"] = "1s";
        Store.Settings["storage.min_free"] = "0";
        Use(hasTier ? TieredBucket.TierSettings("local", ("root_dir", TierDirectory)) : []);
    }

    public TestDeployment Store { get; }

    public TieredBucket Bucket { get; }

    public string TierDirectory => _directory.Join("tier");

    public string Backups => _directory.Join("backups");

    public StorageTier Tier => Store.Server.Services.GetRequiredService<StorageTiers>().All[0];

    /// <summary>The files of the tier's blobs, in the order in which they were written.</summary>
    public string[] TierFiles =>
        Directory.Exists(TierDirectory)
            ?
            [
                .. Directory
                    .GetFiles(TierDirectory, "*", SearchOption.AllDirectories)
                    .Where(file => BlobId.TryParse(Path.GetFileName(file), out _))
                    .OrderBy(Path.GetFileName, StringComparer.Ordinal),
            ]
            : [];

    public static async Task<TieredSite> StartAsync(bool hasTier = true)
    {
        var site = new TieredSite(hasTier);
        await site.Store.StartAsync();
        return site;
    }

    public string Join(string name) => _directory.Join(name);

    public void Use(Dictionary<string, string> settings)
    {
        foreach (var (key, value) in settings)
        {
            Store.Settings[key] = value;
        }
    }

    /// <summary>Takes the tier's directory away, as an unmount does, or brings it back.</summary>
    public async Task SetTierDownAsync(bool isDown)
    {
        TestFiles.Move(isDown ? TierDirectory : Join("away"), isDown ? Join("away") : TierDirectory);
        await Tier.CheckAsync(TestContext.Current.CancellationToken);
        (Tier.Problem is not null).ShouldBe(isDown, Tier.Problem);
    }

    /// <summary>Runs a command that must fail, and returns its output.</summary>
    public async Task<string> FailAsync(params string[] arguments)
    {
        var (exitCode, output) = await Store.RunAsync(arguments);
        exitCode.ShouldNotBe(0, output);
        return output;
    }

    /// <summary>Requires that the running server's fsck finds neither damage nor orphans, including in the tier.</summary>
    public async Task ShouldPassFsckAsync() =>
        (await Store.RunSuccessfullyAsync("check", "--online", "--tiers")).TrimEnd().ShouldEndWith("no damage found");

    public async ValueTask DisposeAsync()
    {
        Bucket.Dispose();
        await Store.DisposeAsync();
        _directory.Dispose();
    }
}
