using BleepStore.Maintenance.Integrity;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Status;

/// <summary>The status explains what the configuration cannot show.</summary>
public sealed class ScrubNoteTests
{
    [Fact]
    public async Task The_status_names_the_mount_that_turns_the_scrub_schedule_off()
    {
        var scrub = new ScrubOptions
        {
            Interval = TimeSpan.Zero,
            Rate = 0,
            CostlyMount = new DataMount("/mnt/nas", "nfs4"),
        };
        await using var server = await TestServer.StartAsync(options =>
            options.ConfigureServices = services => services.AddSingleton(scrub)
        );

        var (exitCode, output) = await server.RunCommandAsync("status");

        exitCode.ShouldBe(ExitCodes.Success, output);
        output.ShouldContain("Scheduled scrubs are off, because /mnt/nas is on nfs4");
    }
}
