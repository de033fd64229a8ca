using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Conditions;
using BleepStore.S3.Rules.Locks;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Buckets;

/// <summary>DeleteObjects: https://docs.aws.amazon.com/AmazonS3/latest/API/API_DeleteObjects.html</summary>
internal sealed class DeleteObjects(
    IMetadataStore metadata,
    ObjectDeleter deleter,
    Authorizer authorizer,
    Reauthorizer reauthorizer,
    TimeProvider time
) : IS3Operation
{
    public static S3OperationDefinition Definition { get; } =
        new("DeleteObjects", "POST", S3Resource.Bucket)
        {
            Summary = "Deletes up to 1,000 objects or versions. Each deletion succeeds or fails independently.",
            Query = ["delete"],
            OptionalHeaders = [.. ObjectHeaders.Integrity, GovernanceBypass.Header, "x-amz-expected-bucket-owner"],
            RequestBody = S3Body.Xml("Delete", S3Limits.MaxDeleteXmlBytes),
            ResponseBody = S3Body.Xml("DeleteResult"),
            Event = EventTypes.ObjectsDeleted,
            Notification = "s3:ObjectRemoved",
            Errors =
            [
                S3Errors.MalformedXML,
                S3Errors.MissingRequestBodyError,
                S3Errors.NoSuchBucket,
                S3Errors.UserKeyMustBeSpecified,
            ],
            Requirements = request =>
                [AccessRequirement.OnBucket("s3:DeleteObject", AclPermission.Write, request) with { IsPerKey = true }],
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        using var body = request.OpenBody(
            BodyRequirements.Document(S3Limits.MaxDeleteXmlBytes) with
            {
                RequiresChecksum = true,
                TooLarge = S3Errors.MalformedXML,
            }
        );
        var bytes = await body.ReadAllAsync(cancellationToken);
        if (bytes.Length == 0)
        {
            return S3Errors.MissingRequestBodyError;
        }

        var document = XmlNode.Parse(bytes, "Delete").Allow("Quiet", "Object");
        var entries = document.Children.Where(child => child.Name == "Object").Select(ReadEntry).ToImmutableArray();
        if (entries.Length is 0 or > S3Limits.MaxDeleteKeys)
        {
            throw document.Malformed($"must have 1 to {S3Limits.MaxDeleteKeys} Object elements");
        }

        // The body may have arrived long after the headers, so authorize the keys against the current caller and bucket.
        request = await reauthorizer.RecheckAsync(request, cancellationToken);

        // Finish parsing before deleting so that a rejected request has no effect.
        var bypasses = GovernanceBypass.Applies(request);
        var isQuiet = document.TrimmedText("Quiet") is { Length: > 0 } && document.Flag("Quiet") == true;
        var accepted = await AuthorizeEntriesAsync(request, entries, bypasses, cancellationToken);
        var outcomes = accepted.IsEmpty
            ? []
            : await deleter.ExecuteAsync(
                request,
                new Commands.DeleteObjects
                {
                    Event = request.Event,
                    Time = time.GetUtcNow(),
                    Bucket = request.Bucket.Name,
                    BucketId = request.Bucket.BucketId,
                    Keys =
                    [
                        .. accepted.Select(entry => new Commands.ObjectToDelete(
                            entry.Key,
                            entry.IfMatch,
                            entry.VersionId
                        )
                        {
                            IfSize = entry.IfSize,
                            IfLastModified = entry.IfLastModified,
                            OnlyOf = entry.RequiredOwnerId,
                        }),
                    ],
                    OwnerId = request.CallerId,
                    VersionSalt = ObjectVersions.NewSalt(request.Bucket),
                    AddsMarkers = request.Bucket.Versioning != VersioningState.Unversioned,
                    BypassesGovernance = bypasses,
                    ReplicationDestinations = ReplicationPlan.Of(request.Bucket)?.Destinations.Length ?? 0,
                },
                cancellationToken
            );
        foreach (var (entry, outcome) in accepted.Zip(outcomes))
        {
            entry.Outcome = outcome;
            entry.Error = OutcomeErrors.Map(outcome.Status, entry.Key);
        }

        // The cause explains only the first key.
        if (accepted.FirstOrDefault(entry => entry.Outcome?.Status == Commands.WriteStatus.ObjectLocked) is { } locked)
        {
            locked.Error = await DeleteObject.ExplainLockAsync(
                metadata,
                request.Bucket,
                locked.Key,
                locked.VersionId,
                time.GetUtcNow(),
                cancellationToken
            );
        }

        var deleted = accepted
            .Where(entry => entry.Error is null)
            .Select(entry => (entry.Key, entry.VersionId ?? entry.Outcome?.VersionId));
        return CreateResponse(entries, isQuiet).WithDeletedKeys([.. deleted], FindCause(entries));
    }

    // The response's status is 200, so only the cause shows an operator that keys were denied.
    private static string? FindCause(ImmutableArray<Entry> entries) =>
        entries.FirstOrDefault(entry => entry.Error?.Cause is not null) is { } first
            ? $"Denied {entries.Count(entry => entry.Error?.Cause is not null)} of {entries.Length} keys, "
                + $"first {LogText.Quote(first.Key)}. {first.Error?.Cause}"
            : null;

    /// <summary>Returns the valid, authorized entries and records an error on the rest.</summary>
    private async ValueTask<ImmutableArray<Entry>> AuthorizeEntriesAsync(
        S3Request request,
        ImmutableArray<Entry> entries,
        bool bypasses,
        CancellationToken cancellationToken
    )
    {
        AuthorizationBatch.Begin(request.Verified);
        foreach (var entry in entries.Where(entry => entry.Error is null))
        {
            if (request.Incoming.Dialect.IsMinio)
            {
                entry.Key = await LeadingSlash.ResolveAsync(metadata, request.Bucket, entry.Key, cancellationToken);
            }

            var requirement = AccessRequirement.OnKeyVersion(entry.VersionId, request.Incoming) with
            {
                Key = entry.Key,
                IfMatch = entry.IfMatch,
            };
            var bypass =
                bypasses && entry.VersionId is not null
                    ? requirement with
                    {
                        Action = GovernanceBypass.Action,
                        Permission = null,
                    }
                    : null;
            var denial = await authorizer.RequireAsync(request, requirement, request.Bucket, cancellationToken)
                ?? (
                    bypass is null
                        ? null
                        : await authorizer.RequireAsync(request, bypass, request.Bucket, cancellationToken)
                );
            if (denial is null && entry.TestsContent)
            {
                var write = new AuthorizationRequest(
                    request.Verified,
                    Definition,
                    requirement,
                    request.Bucket,
                    Object: null
                );
                denial = await authorizer.RequireReadAsync(write, cancellationToken);
            }

            if (denial is not null)
            {
                entry.Error = denial;
            }
            else if (
                await ObjectVersions.IsInvalidAsync(
                    metadata,
                    request.Bucket,
                    entry.Key,
                    entry.VersionId,
                    cancellationToken
                )
            )
            {
                // DeleteObjects reports a malformed version ID as NoSuchVersion. The single-object DeleteObject reports InvalidArgument.
                entry.Error = S3Errors.NoSuchVersion;
            }
            else
            {
                entry.RequiredOwnerId = await authorizer.FindRequiredOwnerAsync(
                    request.Verified,
                    Definition,
                    requirement,
                    request.Bucket,
                    cancellationToken
                );
            }
        }

        return [.. entries.Where(entry => entry.Error is null)];
    }

    private static Entry ReadEntry(XmlNode node)
    {
        node.Allow("Key", "VersionId", "ETag", "LastModifiedTime", "Size");
        var key = node.RequiredText("Key");
        var versionId = node.ChildText("VersionId");
        var eTag = node.ChildText("ETag");
        var rejection =
            key.Length == 0 ? throw new S3Exception(S3Errors.UserKeyMustBeSpecified)
            : System.Text.Encoding.UTF8.GetByteCount(key) > S3Limits.MaxKeyBytes ? S3Errors.KeyTooLongError
            : null;
        var unquotedETag = eTag is null ? null : ReadConditions.Unquote(eTag.Trim()).ToString();
        return new Entry(key, string.IsNullOrEmpty(versionId) ? null : versionId, unquotedETag, rejection)
        {
            IfSize = ReadSize(),
            IfLastModified = ReadLastModified(),
        };

        long? ReadSize() =>
            node.Child("Size") is { } size
                ? WriteConditions.ParseSize(size.Text) ?? throw size.MustBe("a number of bytes")
                : null;

        DateTimeOffset? ReadLastModified() =>
            node.Child("LastModifiedTime") is { } time
                ? WriteConditions.ParseTime(time.Text) ?? throw time.MustBe(Timestamp.Description)
                : null;
    }

    private static S3Response CreateResponse(ImmutableArray<Entry> entries, bool isQuiet) =>
        S3Response.FromXml(writer =>
        {
            writer.StartS3("DeleteResult");
            foreach (var entry in entries)
            {
                if (entry.Error is not null || !isQuiet)
                {
                    entry.Write(writer);
                }
            }

            writer.End();
        });

    /// <summary>A requested deletion and its result. Uses reference equality so that duplicate keys get separate results.</summary>
    private sealed class Entry(string key, string? versionId, string? ifMatch, S3Error? rejection)
    {
        // Clients match each result to its request by the key that they sent.
        private readonly string _requestedKey = key;

        public string Key { get; set; } = key;

        public string? VersionId { get; } = versionId;

        public string? IfMatch { get; } = ifMatch;

        public long? IfSize { get; init; }

        public DateTimeOffset? IfLastModified { get; init; }

        public bool TestsContent => IfMatch is not (null or "*") || IfSize is not null || IfLastModified is not null;

        /// <summary>If set, the object is deleted only if this account owns it.</summary>
        public string? RequiredOwnerId { get; set; }

        /// <summary>The error for this entry, or null if it has not failed.</summary>
        public S3Error? Error { get; set; } = rejection;

        public Commands.WriteOutcome? Outcome { get; set; }

        public void Write(S3XmlWriter writer)
        {
            writer.Start(Error is null ? "Deleted" : "Error");
            writer.Element("Key", _requestedKey);
            writer.Optional("VersionId", VersionId);
            if (Error is not null)
            {
                writer.Element("Code", Error.Code);
                writer.Element("Message", Error.Message);
            }
            else if (Outcome is { IsDeleteMarker: true } outcome)
            {
                writer.Element("DeleteMarker", value: true);
                writer.Optional("DeleteMarkerVersionId", outcome.VersionId);
            }

            writer.End();
        }
    }
}
