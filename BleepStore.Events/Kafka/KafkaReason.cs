using System.Text.RegularExpressions;
using Confluent.Kafka;

namespace BleepStore.Events.Kafka;

/// <summary>Cleans up librdkafka's descriptions of errors.</summary>
internal static partial class KafkaReason
{
    /// <summary>Returns the reason for a failed publish, with the topic's name if the topic is the cause.</summary>
    public static string Describe(Error error, string topic) =>
        error.Code switch
        {
            ErrorCode.UnknownTopicOrPart or ErrorCode.Local_UnknownTopic =>
                $"the topic {topic} does not exist; create it, or set partitions and grant this user the Create permission",
            ErrorCode.TopicAuthorizationFailed => $"this user lacks the Write permission for the topic {topic}",
            ErrorCode.TopicException => $"the topic {topic} is invalid",
            _ => error.Reason,
        };

    /// <summary>Removes the duration of the connection attempt, so that one outage keeps one description.</summary>
    public static string WithoutTiming(string reason) => Timing().Replace(reason, "");

    [GeneratedRegex(@" \(after \d+ms in state .*\)$", RegexOptions.None, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex Timing();
}
