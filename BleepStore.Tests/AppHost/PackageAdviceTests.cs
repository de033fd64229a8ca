using BleepStore.AppHost.Services;

namespace BleepStore.Tests.AppHost;

/// <summary>What a group's row advises on each system when programs are missing.</summary>
public sealed class PackageAdviceTests
{
    [Theory]
    [InlineData(
        "Debian",
        "Missing",
        "Install redis-server and rabbitmq-server, or install Docker and restart the AppHost."
    )]
    [InlineData(
        "Debian",
        "Stopped",
        "Start Docker and restart the AppHost, or install redis-server and rabbitmq-server."
    )]
    [InlineData("Other", "Missing", "Install Redis and RabbitMQ, or install Docker and restart the AppHost.")]
    [InlineData("MacOS", "Missing", "Run 'brew install redis rabbitmq', or install Docker and restart the AppHost.")]
    [InlineData("MacOS", "Stopped", "Start Docker and restart the AppHost, or run 'brew install redis rabbitmq'.")]
    [InlineData("Windows", "Missing", "Install Docker and restart the AppHost.")]
    [InlineData("Windows", "Stopped", "Start Docker and restart the AppHost.")]
    [InlineData("Windows", null, "Start Docker and restart the AppHost without --containers false.")]
    public void The_brokers_are_named_as_the_system_knows_them(string system, string? docker, string advice)
    {
        var runtime = docker is null
            ? null
            : new RuntimeStatus("docker", Enum.Parse<RuntimeState>(docker), TimeSpan.Zero);

        Package.Advise(Enum.Parse<HostSystem>(system), runtime, Package.Redis, Package.RabbitMq).ShouldBe(advice);
    }

    [Theory]
    [InlineData("Debian", "Install Node.js 26")]
    [InlineData("MacOS", "Run 'brew install node'")]
    [InlineData("Windows", "Install Node.js 26")]
    public void A_package_with_two_programs_is_named_once(string system, string instruction) =>
        Package.FindInstruction(Enum.Parse<HostSystem>(system), Package.Node, Package.Node).ShouldBe(instruction);
}
