namespace BleepStore.S3.Rules.Policies;

/// <summary>Thrown when a policy document is invalid. The message matches the AWS error text.</summary>
internal sealed class PolicyException(string message, string? detail = null, Exception? innerException = null) : Exception(message, innerException)
{
    /// <summary>Additional detail, which AWS returns for bucket policies.</summary>
    public string? Detail { get; } = detail;

    /// <summary>The message and detail combined for display.</summary>
    public string Explanation => Detail is null ? Message : $"{Message} {Detail}";
}
