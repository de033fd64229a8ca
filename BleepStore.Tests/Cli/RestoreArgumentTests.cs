using BleepStore.Api.CommandLine;

namespace BleepStore.Tests.Cli;

/// <summary>An unset shell variable does not select a snapshot.</summary>
public sealed class RestoreArgumentTests
{
    [Theory]
    [InlineData("")]
    [InlineData(" ")]
    public async Task An_empty_snapshot_name_is_rejected(string name)
    {
        using var directory = new TemporaryDirectory();
        await using var output = new StringWriter();

        var exitCode = await CommandLineApp.RunUntilStoppedAsync(
            ["restore", directory.Path, "--snapshot", name],
            new Dictionary<string, string>(StringComparer.Ordinal),
            output,
            output,
            readAnswer: null,
            TestContext.Current.CancellationToken
        );

        exitCode.ShouldBe(2);
        output.ToString().ShouldContain("--snapshot is empty");
    }
}
