using BleepStore.S3.Operations.Replicas;
using BleepStore.Tests.Faults.Replication;
using BleepStore.Transfer.Replication.Destinations;

namespace BleepStore.Tests.Transfer.Replication.Destinations;

/// <summary>Nothing is sent to a destination before 0.9.0. A proxy makes the destination respond as the earlier releases do.</summary>
public sealed class OldDestinationTests(SitesFixture sites) : IClassFixture<SitesFixture>, IAsyncDisposable
{
    private readonly FaultyLink _proxy = new(sites.Away.Endpoint.Port, seed: 1, new RunTrace());

    public ValueTask DisposeAsync() => _proxy.DisposeAsync();

    [Fact]
    public async Task A_delivery_waits_until_the_destination_has_been_upgraded_to_0_9_0()
    {
        var link = await sites.LinkAsync(url: _proxy.Endpoint);
        var id = await link.PutAsync("k", "data");
        RespondWithoutLevel(check: new LinkAnswer(200, "{}"));

        var result = await link.SendAsync("k", id, DeliveryOutcome.Outage);

        result.Reason.ShouldBe(RemoteChannel.TooOld);
        (await link.ListAsync()).ShouldBeEmpty();

        RespondWithoutLevel(check: null);
        await link.SendAsync("k", id);
        (await link.ReadAsync("k")).ShouldBe("data");
    }

    [Fact]
    public async Task An_old_destination_that_rejects_every_request_does_not_pass_for_a_new_one()
    {
        var link = await sites.LinkAsync(url: _proxy.Endpoint);
        var id = await link.PutAsync("k", "data");
        RespondWithoutLevel(
            LinkAnswer.Error(400, "InvalidRequest", "Destination bucket must have versioning enabled.")
        );
        await link.SendAsync("k", id, DeliveryOutcome.Rejected);

        RespondWithoutLevel(check: new LinkAnswer(200, "{}"));

        await link.SendAsync("k", id, DeliveryOutcome.Outage);
        (await link.ListAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_destination_that_reports_its_level_is_not_probed()
    {
        var link = await sites.LinkAsync(url: _proxy.Endpoint);
        var id = await link.PutAsync("k", "data");
        _proxy.Answer = request => Is(request, ReplicaProtocol.Check) ? LinkAnswer.Error(403, "AccessDenied") : null;

        await link.SendAsync("k", id);

        (await link.ReadAsync("k")).ShouldBe("data");
    }

    private static bool Is(LinkRequest request, string action) => request.Has($"{ReplicaProtocol.Parameter}={action}");

    private void RespondWithoutLevel(LinkAnswer? check) =>
        _proxy.Answer = request =>
        {
            if (Is(request, ReplicaProtocol.Describe))
            {
                return new LinkAnswer(200, """{"versions":[1]}""");
            }

            return Is(request, ReplicaProtocol.Check) ? check : null;
        };
}
