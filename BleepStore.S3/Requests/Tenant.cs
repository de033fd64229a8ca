using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.S3.Requests;

/// <summary>
/// A group of requests to which the same rate limits and the same memory limit apply. All signed requests from an account belong to one
/// tenant. Anonymous requests for that account's buckets belong to a second tenant, so that public traffic does not count against the
/// bucket owner's limits.
/// </summary>
/// <param name="AccountId">The caller's account or, for an anonymous request, the bucket's owner. Empty if there is neither.</param>
internal readonly record struct Tenant(string AccountId, bool IsAnonymous = false)
{
    public static Tenant Of(Caller? caller, BucketRecord? bucket)
        => caller is Caller.Account account ? new Tenant(account.AccountId) : new Tenant(bucket?.OwnerId ?? "", IsAnonymous: true);
}
