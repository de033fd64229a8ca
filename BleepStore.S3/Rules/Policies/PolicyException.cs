namespace BleepStore.S3.Rules.Policies;

/// <summary>A position in a policy document.</summary>
/// <param name="Statement">The index of the statement, or null outside the statements.</param>
/// <param name="Token">The field name or string value, or null for the whole statement or document.</param>
internal readonly record struct PolicyPlace(int? Statement, string? Token);

/// <summary>Thrown when a policy document is invalid. The message matches the AWS error text.</summary>
internal sealed class PolicyException(string message, string? detail = null, Exception? innerException = null)
    : Exception(message, innerException)
{
    /// <summary>Additional detail, which AWS returns for bucket policies.</summary>
    public string? Detail { get; } = detail;

    /// <summary>Where the error is in the document.</summary>
    public PolicyPlace Place { get; set; }

    /// <summary>The message, the detail and the underlying cause, which AWS does not report, combined for display.</summary>
    public string Explanation =>
        string.Join(
            ' ',
            new[] { Message, Detail, InnerException?.Message }.OfType<string>().Distinct(StringComparer.Ordinal)
        );
}
