using System.Collections.Immutable;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Rules.Conditions;

/// <summary>Parses write preconditions. They are checked before the body is read and again in the metadata transaction.</summary>
internal static class WriteConditions
{
    private const string SizeHeader = "x-amz-if-match-size";
    private const string TimeHeader = "x-amz-if-match-last-modified-time";

    /// <summary>Conditional delete headers, for the OpenAPI document.</summary>
    public static readonly ImmutableArray<string> DeleteHeaders = ["If-Match", SizeHeader, TimeHeader];

    /// <summary>
    /// Reads If-Match and If-None-Match. If the caller may overwrite only its own account's objects, adds that restriction to the
    /// condition.
    /// </summary>
    /// <exception cref="S3Exception">
    /// NotImplemented if the request has a conditional header or value that S3 does not support for writes.
    /// </exception>
    public static WriteCondition Read(S3Request request) => Read(request, isDelete: false);

    /// <summary>Reads the ETag, size and modification time preconditions of a delete.</summary>
    /// <exception cref="S3Exception">NotImplemented, or InvalidArgument for a malformed size or timestamp.</exception>
    public static WriteCondition ReadDelete(S3Request request)
    {
        var condition = Read(request, isDelete: true);
        var size = request.Header(SizeHeader);
        var time = request.Header(TimeHeader);
        if (size is null && time is null)
        {
            return condition;
        }

        return condition with
        {
            IfSize = ReadSize(),
            IfLastModified = ReadTime(),
        };

        long? ReadSize() =>
            size is null
                ? null
                : ParseSize(size)
                    ?? throw new S3Exception(
                        S3Errors.Argument(SizeHeader, size, "The size must be a whole number of bytes.")
                    );

        DateTimeOffset? ReadTime() =>
            time is null
                ? null
                : ParseTime(time)
                    ?? throw new S3Exception(
                        S3Errors.Argument(TimeHeader, time, "The time must be an HTTP date or an ISO 8601 timestamp.")
                    );
    }

    /// <summary>Returns true if a write's precondition tests more than the existence of the object.</summary>
    public static bool TestsContent(VerifiedRequest request, S3OperationDefinition definition)
    {
        foreach (var header in DeleteHeaders)
        {
            if (request.Header(header) is not (null or "*") && definition.Applies(header))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Parses a size in bytes, or returns null if it is invalid.</summary>
    public static long? ParseSize(string text) => S3Number.TryParse(text.Trim(), out long size) ? size : null;

    /// <summary>Parses an HTTP or ISO 8601 date, or returns null if it is invalid.</summary>
    public static DateTimeOffset? ParseTime(string text) => HttpDate.Parse(text) ?? Timestamp.Parse(text);

    private static WriteCondition Read(S3Request request, bool isDelete)
    {
        var ifMatch = request.Header("If-Match");
        var ifNoneMatch = request.Header("If-None-Match");
        if (ifNoneMatch is not null && ifMatch is not null)
        {
            throw new S3Exception(
                NotImplemented("If-Match,If-None-Match", "Multiple conditional request headers present in the request")
            );
        }

        if (ifNoneMatch is not null and not "*")
        {
            throw new S3Exception(NotImplemented("If-None-Match"));
        }

        // "If-Match: *" is supported only for deletes, except on MinIO.
        if (
            ifMatch is not null
            && (
                (ifMatch == "*" && !isDelete && !request.Incoming.Dialect.IsMinio)
                || ifMatch.Contains(',', StringComparison.Ordinal)
            )
        )
        {
            throw new S3Exception(NotImplemented("If-Match"));
        }

        return ifMatch is null && ifNoneMatch is null && request.RequiredOwnerId is null
            ? WriteCondition.None
            : new WriteCondition(
                ifMatch is null ? null : ReadConditions.Unquote(ifMatch).ToString(),
                IfNoneMatch: ifNoneMatch is not null
            )
            {
                OnlyOf = request.RequiredOwnerId,
            };
    }

    /// <summary>Returns an error if the current object fails the precondition; otherwise, null.</summary>
    public static S3Error? Evaluate(WriteCondition condition, ObjectRecord? current, string key) =>
        OutcomeErrors.Map(condition.Decide(current), key) is { } error ? WithCondition(error, condition) : null;

    /// <summary>Adds the name of the failed precondition to an error.</summary>
    public static S3Error WithCondition(S3Error error, WriteCondition condition) =>
        error.Code == S3Errors.PreconditionFailed.Code || error.Code == S3Errors.ConditionalRequestConflict.Code
            ? error.With("Condition", NameOf(condition))
            : error;

    /// <summary>Returns AWS's error for a conditional header that an operation does not support.</summary>
    public static S3Error NotImplemented(string header, string? reason = null) =>
        S3Errors
            .NotImplemented.WithMessage("A header you provided implies functionality that is not implemented")
            .With("Header", header)
            .With("additionalMessage", reason ?? $"We don't accept the provided value of {header} header for this API");

    private static string NameOf(WriteCondition condition)
    {
        if (condition.IfNoneMatch)
        {
            return "If-None-Match";
        }

        if (condition.IfMatch is not null)
        {
            return "If-Match";
        }

        return condition.IfSize is not null ? SizeHeader : TimeHeader;
    }
}
