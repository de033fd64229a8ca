using BleepStore.Tests.S3.QueryApi;

namespace BleepStore.Tests.EndToEnd.Formats;

/// <summary>Verifies that a store of release 0.9.0 opens whole with every kind of policy and rule that this release rejects.</summary>
public sealed class IneffectiveFormatTests
{
    [Fact]
    public async Task The_objects_rules_policies_and_formerly_declared_settings_are_kept()
    {
        using var fixture = new FormatFixture("ineffective-1/stopped");
        await using var server = await FormatFixture.StartAsync(fixture.GetSettings());
        var root = new QueryClient(server);

        await fixture.VerifyResponsesAsync(server.Endpoint);
        (await root.IamAsync("GetRole", ("RoleName", "open"))).Ok();
        (await root.IamAsync("ListPolicies", ("Scope", "Local"))).Ok().All("PolicyName").ShouldBe(["mistyped"]);
        await server.Log.WaitForAsync("lacks one of the six parts");
        await server.Log.WaitForAsync("trusts every repository");
        (await root.S3Async("PUT", "/source/new", "data")).Status.ShouldBe(200);
        foreach (var target in (string[])["/source?replication", "/source?notification"])
        {
            (await root.S3Async("PUT", target, await root.S3TextAsync("GET", target))).Code.ShouldBeNull(target);
        }
    }
}
