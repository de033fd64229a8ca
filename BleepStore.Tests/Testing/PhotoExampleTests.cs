using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Testing;

[Part(Parts.Processes)]
public sealed class PhotoExampleTests
{
    [Fact]
    public async Task The_tests_of_the_photo_application_pass()
    {
        var runner = RepositoryFiles.Absolute(
            $"examples/Photos.Tests/bin/{RepositoryPaths.Configuration}/net11.0/Photos.Tests.dll"
        );

        var result = await ToolProcess.RunSuccessfullyAsync(
            new ToolCommand("dotnet", [runner, "-noColor"]),
            TestContext.Current.CancellationToken
        );

        result.StandardOutput.ShouldMatch(@"Total: [1-9]\d*, Errors: 0, Failed: 0, Skipped: 0");
    }
}
