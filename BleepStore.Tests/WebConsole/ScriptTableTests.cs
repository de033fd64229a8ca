using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.WebConsole;

/// <summary>Runs the tables that test the console's pure modules without a browser.</summary>
[Part(Parts.Clients)]
public sealed class ScriptTableTests
{
    [Fact]
    public async Task Every_table_passes()
    {
        TestRequirement.Program("node", "a Node.js 26");
        var tables = Directory.GetFiles(RepositoryFiles.Absolute("BleepStore.Tests/WebConsole/tables"), "*.test.mjs");
        tables.ShouldNotBeEmpty();

        var result = await ToolProcess.RunAsync(
            new ToolCommand("node", ["--test", .. tables]),
            TestContext.Current.CancellationToken
        );

        result.ExitCode.ShouldBe(0, result.Describe());
    }
}
