using System.Text.Json.Nodes;
using BleepStore.Events;
using BleepStore.Events.Messages;
using BleepStore.Metadata.Records;

namespace BleepStore.Tests.Events;

/// <summary>A consumer that drops events with a known ID misses no key of a batch delete.</summary>
public sealed class BatchEventIdTests
{
    private static readonly EventIntent Intent = new(
        "evt_1",
        EventTypes.ObjectsDeleted,
        "request",
        "owner",
        "192.0.2.1",
        DateTimeOffset.UnixEpoch,
        ["queue"]
    );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Parts_of_a_batch_have_the_same_ID_only_if_they_have_the_same_keys(bool usesCloudEvents)
    {
        var formatter = new EventFormatter(new S3EventRecord("us-east-1", id => id))
        {
            UsesCloudEvents = usesCloudEvents,
        };
        string[] parts = ["a", "ab", "ac", "abc", "abd", "acd", "abcd"];

        var ids = parts.Select(IdOf).ToList();

        ids.ShouldBeUnique();
        parts.Select(IdOf).ShouldBe(ids);

        string IdOf(string keys)
        {
            var message = formatter.Format([.. keys.Select(RowOf)]);
            JsonNode.Parse(message.Body.Span)!["id"]!.GetValue<string>().ShouldBe(message.Id);
            return message.Id;
        }
    }

    private static OutboxEvent RowOf(char key) =>
        new(Sequence: 1, Ordinal: key - 'a', Intent, "photos", new string(key, 1), Order: key, "", Size: 0, "");
}
