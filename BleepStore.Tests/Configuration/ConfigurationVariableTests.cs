using BleepStore.Configuration;
using BleepStore.Configuration.Sources;

namespace BleepStore.Tests.Configuration;

/// <summary>The environment can name the configuration file, so that commands in a container need no option.</summary>
public sealed class ConfigurationVariableTests
{
    [Fact]
    public void The_variable_names_the_file_unless_the_option_does()
    {
        using var named = new TemporaryFile("server: {region: eu-west-1}");
        using var passed = new TemporaryFile("server: {region: eu-west-2}");

        var options = Load(file: null, named.Path);

        options.Server.Region.ShouldBe("eu-west-1");
        options.Warnings.ShouldNotContain(warning => warning.Contains("BLEEPSTORE_CONFIG", StringComparison.Ordinal));
        Load(passed.Path, named.Path).Server.Region.ShouldBe("eu-west-2");
    }

    [Fact]
    public void A_missing_file_is_an_error_that_names_the_variable()
    {
        using var directory = new TemporaryDirectory();

        var error = Should.Throw<ConfigurationException>(() => Load(file: null, directory.Join("missing.yaml")));

        error.Message.ShouldContain("BLEEPSTORE_CONFIG = " + directory.Join("missing.yaml"));
    }

    private static BleepStoreOptions Load(string? file, string variable) =>
        ConfigurationLoader.Load(
            file,
            new Dictionary<string, string> { ["BLEEPSTORE_CONFIG"] = variable },
            new Dictionary<string, SourcedValue>()
        );
}
