using System.Collections.Immutable;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.S3.Rules.Notifications;

/// <summary>
/// Supplies extra values to store with each event. Non-AWS event formats, such as MinIO's, need these values. No implementation is
/// registered by default.
/// </summary>
internal interface IEventDetails
{
    /// <summary>
    /// Describes the request that causes an event. Return at least one entry, because an empty dictionary is not stored with the event.
    /// </summary>
    /// <param name="request">The request, or null for a change that the server makes itself.</param>
    ImmutableDictionary<string, string> Describe(VerifiedRequest? request);
}
