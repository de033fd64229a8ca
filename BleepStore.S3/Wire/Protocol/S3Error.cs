using System.Collections.Immutable;

namespace BleepStore.S3.Wire.Protocol;

/// <summary>
/// An S3 error. Handlers return it as a value. Parsers, authentication code and body streams throw it wrapped in an
/// <see cref="S3Exception"/>.
/// </summary>
/// <param name="Code">The error code that clients branch on.</param>
internal sealed record S3Error(int Status, string Code, string Message)
{
    private Lazy<string>? _lazyCause;

    /// <summary>Additional XML elements in output order, such as <c>BucketName</c> and <c>Key</c>.</summary>
    public ImmutableArray<KeyValuePair<string, string>> Details { get; init; } = [];

    /// <summary>
    /// Why the request was rejected. Only operators see it, so it may name policies and objects, but never a secret. For a 403, it defaults to
    /// the message.
    /// </summary>
    public string? Cause
    {
        get =>
            field
            ?? _lazyCause?.Value
            ?? (Status == StatusCodes.Status403Forbidden ? LogText.HideSignatures(Message) : null);
        init;
    }

    /// <summary>The exception behind a server error. Only operators see its message.</summary>
    public Exception? Exception { get; init; }

    /// <summary>The access key that a rejected form upload named. It may be a mistyped secret, so mask it.</summary>
    public string? FormKey { get; init; }

    /// <summary>False if <see cref="WithMessage"/> has replaced the message that belongs to the code.</summary>
    public bool HasStandardMessage { get; private init; } = true;

    /// <summary>The action whose denial the message explains, such as <c>s3:GetObject</c>, or null if it explains none.</summary>
    public string? DeniedAction { get; init; }

    /// <summary>The part of the message that describes a mistake in a document, or null if the message has no fixed part.</summary>
    public string? Mistake { get; init; }

    /// <summary>Returns a copy with a cause for operators.</summary>
    public S3Error WithCause(string cause) => this with { Cause = cause };

    /// <summary>Returns a copy with a costly cause, which is found only if the error is reported. Read it before the request ends.</summary>
    public S3Error WithCause(Lazy<string> cause) => this with { Cause = null, _lazyCause = cause };

    /// <summary>Returns a copy with an additional XML element.</summary>
    public S3Error With(string element, string value) => this with { Details = Details.Add(new(element, value)) };

    /// <summary>Returns a copy with a more specific message.</summary>
    public S3Error WithMessage(string message) =>
        this with
        {
            Message = message,
            HasStandardMessage = false,
            DeniedAction = null,
            Mistake = null,
        };
}

/// <summary>Aborts a request with an <see cref="S3Error"/> response.</summary>
internal sealed class S3Exception(S3Error error, Exception? innerException = null)
    : Exception(error.Message, innerException)
{
    public S3Error Error { get; } = error;
}
