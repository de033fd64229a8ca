namespace BleepStore.S3.Rules.Policies.Minio;

/// <summary>The size limits of a MinIO policy. Translation can make a policy many times larger, so the result has its own limit.</summary>
/// <param name="MaxSourceBytes">The size of the original, without whitespace between JSON tokens.</param>
/// <param name="MaxTranslatedCharacters">The length of the translation.</param>
internal sealed record MinioPolicyLimits(int MaxSourceBytes, int MaxTranslatedCharacters)
{
    /// <summary>Limits the CPU time of a translation, which matches each of these patterns against every known action several times.</summary>
    public const int MaxWildcardActions = 1000;

    /// <summary>For named policies, session policies and bucket policies.</summary>
    public static readonly MinioPolicyLimits Default = new(32 * 1024, 128 * 1024);

    /// <summary>For the policy of a service account, which a user without any permissions can store.</summary>
    public static readonly MinioPolicyLimits AccessKey = new(32 * 1024, 32 * 1024);
}
