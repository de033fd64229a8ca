using System.Text.Json.Nodes;
using BleepStore.Metadata.Etcd;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Metadata;

/// <summary>Tests the warning about etcd versions that can return stale reads.</summary>
public sealed class EtcdVersionWarningTests
{
    [Theory]
    [InlineData("3.3.25", true)]
    [InlineData("3.4.9", true)]
    [InlineData("3.4.41", true)]
    [InlineData("3.4.42", false)]
    [InlineData("3.5.0-rc.1", true)]
    [InlineData("3.5.27", true)]
    [InlineData("3.5.28", false)]
    [InlineData("v3.6.8-k3s1", true)]
    [InlineData("3.6.9", false)]
    [InlineData("3.6.10", false)]
    [InlineData("3.7.0", false)]
    [InlineData("4.0.0", false)]
    [InlineData("\u001b[2J", false)]
    [InlineData(null, false)]
    public void Only_versions_before_the_fix_cause_a_warning(string? version, bool isAffected) =>
        (EtcdVersions.FindWarning([version]) is not null).ShouldBe(isAffected);

    [Fact]
    public void The_warning_names_each_affected_version_once() =>
        EtcdVersions
            .FindWarning(["3.5.28", "3.5.16", null, "3.4.23", "3.5.16"])
            .ShouldStartWith("etcd 3.4.23 and 3.5.16 can return stale reads");

    [Fact]
    [Part(Parts.Services)]
    public async Task The_etcd_engine_checks_the_version_at_startup_although_a_member_is_down()
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(
            directory.Join("root.key"),
            new string('a', 64),
            TestContext.Current.CancellationToken
        );
        await using var etcd = await EtcdServer.StartOldAsync();
        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("metadata.engine", "etcd")
                .Set("metadata.etcd.endpoints.0", etcd.Endpoint.ToString())
                .Set(
                    "metadata.etcd.endpoints.1",
                    new UriBuilder(etcd.Endpoint) { Port = TestPorts.Allocate() }.ToString()
                )
                .Set("storage.backend", "local")
                .Set("storage.local.root_dir", directory.Join("objects"))
                .Set("encryption.root_key_file", directory.Join("root.key"))
        );

        var expected = await EtcdServer.RequireOldAsync();
        server
            .Log.Lines.Count(line => line.Contains($"Unsafe etcd version: {expected}", StringComparison.Ordinal))
            .ShouldBe(1);
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task A_confirmed_read_goes_through_the_Raft_log_and_creates_no_revision()
    {
        var token = TestContext.Current.CancellationToken;
        await using var etcd = await EtcdServer.StartOldAsync();
        var options = new EtcdOptions([etcd.Endpoint]);
        using var client = new EtcdFailoverClient(options, TimeProvider.System);
        var first = await ReadAsync();
        var plain = await ReadAsync();

        options.Confirmation.Require();
        var confirmed = await ReadAsync();

        plain.ShouldBe(first);
        confirmed.ShouldBe((first.Revision, first.Index + 1));

        async Task<(long Revision, ulong Index)> ReadAsync()
        {
            var read = await client.RangeAsync(new() { Key = Google.Protobuf.ByteString.CopyFromUtf8("key") }, token);
            var status = JsonNode.Parse(await etcd.ControlAsync("endpoint status --write-out=json"))!;
            return (read.Header.Revision, (ulong)status[0]!["Status"]!["raftIndex"]!);
        }
    }
}
