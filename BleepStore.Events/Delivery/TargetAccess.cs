using BleepStore.Events.Messages;

namespace BleepStore.Events.Delivery;

/// <summary>Applies <see cref="DeliverySettings.TargetAccounts"/>, both when an event is queued and when it is delivered.</summary>
/// <param name="identifies">Returns true if an entry of a target's list names the account with the given canonical ID.</param>
/// <param name="rootId">The root account, which alone may add rules for a target without a list. Null if the host has none.</param>
internal sealed class TargetAccess(DeliverySettings settings, Func<string, string, bool> identifies, string? rootId)
{
    /// <summary>
    /// Returns true if the account may not add a rule, even in a request that skips validation. A target without a list delivers for every
    /// stored rule, so a rule that a list only mutes would take effect as soon as the operator removes that list.
    /// </summary>
    public bool IsReserved(string target, string accountId) =>
        rootId is not null
        && accountId != rootId
        && !(settings.TargetAccounts.ContainsKey(target) && Allows(target, accountId));

    /// <summary>
    /// Returns true if the account's buckets may send events to a target. <paramref name="route"/> is the target's name, optionally
    /// followed by a slash and a configuration ID (see <see cref="EventRoute"/>).
    /// </summary>
    public bool Allows(string route, string accountId) =>
        settings.TargetAccounts.IsEmpty
        || !settings.TargetAccounts.TryGetValue(EventRoute.Parse(route).Target, out var allowed)
        || allowed.Any(account => identifies(account, accountId));
}
