namespace BleepStore.S3.Rules.Policies;

/// <summary>
/// The limits that bound the memory and CPU time of policies, in addition to the AWS quotas. A policy that exceeds a limit is rejected when it is
/// saved. If it is already stored, it denies every request, because it may contain a Deny statement.
/// </summary>
internal static class PolicyLimits
{
    /// <summary>The longest document that is parsed, including whitespace.</summary>
    public const int MaxCharacters = 256 * 1024;

    /// <summary>The memory that one caller's identity records and compiled policies may take together.</summary>
    public const long MaxBytesPerCaller = 12 << 20;

    /// <summary>The memory for compiled policies. Keep it well above <see cref="MaxBytesPerCaller"/>, so that a caller cannot evict its own.</summary>
    public const long CacheBytes = 32 << 20;

    /// <summary>The work for one authorization decision, which takes a few milliseconds.</summary>
    public const long StepsPerDecision = 2_000_000;

    /// <summary>The work for all decisions of a request that authorizes many objects or buckets.</summary>
    public const long StepsPerBatch = 50_000_000;
}
