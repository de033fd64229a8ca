using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Tests.Configuration;

/// <summary>One directory sets the location of a store.</summary>
public sealed class DataDirectoryTests : IDisposable
{
    private readonly DirectoryInfo _checkout = Directory.CreateTempSubdirectory("bleepstore-checkout-");

    [Fact]
    public void Metadata_and_objects_are_stored_in_the_data_directory()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Compares Unix paths.");
        var options = Load(("data", "/srv/data"));
        options.Metadata.SqlitePath.ShouldBe("/srv/data/metadata.db");
        options.Storage.LocalRoot.ShouldBe("/srv/data/objects");
        options.RootKeyPath.ShouldBe("/srv/data/root.key");
        Load(("data", "~/store"))
            .Storage.LocalRoot.ShouldBe(
                Path.Join(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), "store/objects")
            );
    }

    [Fact]
    public void An_explicit_path_overrides_the_default_but_must_not_conflict_with_an_explicit_data_directory()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Compares Unix paths.");
        Load(("storage:local:root_dir", "/disk/objects")).Metadata.SqlitePath.ShouldBe("./data/metadata.db");
        Load(("data", "/srv/data"), ("metadata:sqlite:path", "/srv/data/../data/metadata.db"))
            .Storage.LocalRoot.ShouldBe("/srv/data/objects");
        Should
            .Throw<ConfigurationException>(() => Load(("data", "/srv/data"), ("metadata:sqlite:path", "/ssd/meta.db")))
            .Lines.ShouldBe([
                "metadata.sqlite.path = /ssd/meta.db (test): conflicts with data = /srv/data (test), "
                    + "which implies /srv/data/metadata.db; remove one of the two settings.",
            ]);
    }

    [Fact]
    public void One_setting_moves_only_the_objects_out_of_the_data_directory()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Compares Unix paths.");
        var options = Load(("data", "/ssd/data"), ("storage:local:root_dir", "/disk/objects"));
        options.Storage.LocalRoot.ShouldBe("/disk/objects");
        options.Metadata.SqlitePath.ShouldBe("/ssd/data/metadata.db");
        options.RootKeyPath.ShouldBe("/ssd/data/root.key");
    }

    [Fact]
    public void A_checkout_has_its_data_at_its_root()
    {
        var options = LoadInCheckout();
        options.Metadata.SqlitePath.ShouldBe(In("data/metadata.db"));
        options.Storage.LocalRoot.ShouldBe(In("data/objects"));
        options.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void A_checkout_reserves_one_gibibyte_whatever_the_size_of_the_disk()
    {
        const long terabyte = 1_000_000_000_000;

        ReserveOf(LoadInCheckout()).ShouldBe(1L << 30);
        ReserveOf(LoadInCheckout(("data", In("elsewhere")))).ShouldBe(1L << 30);
        ReserveOf(LoadInCheckout(("storage:min_free", "5GiB"))).ShouldBe(5L << 30);
        ReserveOf(Load()).ShouldBe(terabyte / 50);

        static long ReserveOf(BleepStoreOptions options) =>
            DiskSpaceBudget.ReserveOf(terabyte, options.Storage.MinFree);
    }

    public void Dispose() => _checkout.Delete(recursive: true);

    private string In(string path) => Path.GetFullPath(path, _checkout.FullName);

    private BleepStoreOptions LoadInCheckout(params (string Path, string Value)[] flags) =>
        Load(new Dictionary<string, string> { [DataDirectory.CheckoutVariable] = _checkout.FullName }, flags);

    private static BleepStoreOptions Load(params (string Path, string Value)[] flags) => Load([], flags);

    private static BleepStoreOptions Load(Dictionary<string, string> variables, (string Path, string Value)[] flags) =>
        ConfigurationLoader.Load(
            file: null,
            variables,
            flags.ToDictionary(flag => flag.Path, flag => new SourcedValue(flag.Value, "test"))
        );
}
