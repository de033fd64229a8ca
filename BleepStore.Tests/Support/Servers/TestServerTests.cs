namespace BleepStore.Tests.Support.Servers;

/// <summary>Checks that a test server keeps its files in its own directory.</summary>
public sealed class TestServerTests
{
    [Fact]
    public async Task The_local_engine_writes_its_journal_to_the_temporary_directory()
    {
        await using var server = await TestServer.StartAsync(options =>
        {
            options.IsDurable = true;
            options.Set("metadata.engine", "local");
        });

        Directory.GetFiles(Path.Join(server.DataDirectory, "metadata")).ShouldNotBeEmpty();
    }
}
