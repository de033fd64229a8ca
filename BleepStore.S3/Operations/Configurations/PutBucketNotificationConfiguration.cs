using System.Globalization;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Configurations;

/// <summary>PutBucketNotificationConfiguration: https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketNotificationConfiguration.html</summary>
internal sealed class PutBucketNotificationConfiguration(
    BucketConfigurations configurations,
    EventIntents events,
    IConfigurationParser<NotificationConfiguration>? parser = null
) : IS3Operation
{
    public static S3OperationDefinition Definition { get; } =
        new("PutBucketNotificationConfiguration", "PUT", S3Resource.Bucket)
        {
            Summary = "Replaces a bucket's notification configuration.",
            Limitation = "destinations must be listed in queue.targets",
            Query = ["notification"],
            OptionalHeaders =
            [
                "x-amz-expected-bucket-owner",
                "x-amz-skip-destination-validation",
                .. ObjectHeaders.Integrity,
            ],
            RequestBody = S3Body.Xml("NotificationConfiguration"),
            Errors =
            [
                S3Errors.InvalidArgument,
                S3Errors.InvalidRequest,
                S3Errors.MalformedXML,
                S3Errors.MissingRequestBodyError,
                S3Errors.NoSuchBucket,
            ],
            Requirements = request =>
                [AccessRequirement.OnBucket("s3:PutBucketNotification", permission: null, request)],
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var notification = (parser ?? NotificationConfiguration.Document).Parse(
            await BucketConfigurations.ReadBodyAsync(request, requireChecksum: false, cancellationToken)
        );
        if (FindIneffective(notification, request) is { } ineffective)
        {
            return S3Errors.InvalidArgument.WithMessage(ineffective);
        }

        if (FindUnknownDestinations(notification, request).ToList() is { Count: > 0 } unknown)
        {
            return CreateValidationError(unknown);
        }

        // As in S3, an empty document disables notifications.
        var document = notification.IsEmpty ? null : NotificationConfiguration.Document.Format(notification);
        var test = SkipsValidation(request) ? null : events.ForTest(request, notification);
        if (
            await configurations.SetAsync(
                request,
                NotificationConfiguration.Document.Name,
                document,
                cancellationToken,
                test
            ) is
            { } error
        )
        {
            return error;
        }

        events.OnCommitted(test);
        return S3Response.Ok();
    }

    private static string? FindIneffective(NotificationConfiguration notification, S3Request request)
    {
        if (notification.EventBridge && NotificationConfiguration.Document.Find(request.Bucket)?.EventBridge != true)
        {
            return "This server does not send events to EventBridge. Remove EventBridgeConfiguration, and add a rule for an event target.";
        }

        var silent = notification.Targets.FirstOrDefault(rule =>
            NotificationEvents.IsSilent(rule) && !IsStored(rule, request)
        );
        return silent is null
            ? null
            : $"This server never raises {string.Join(" or ", silent.Events)}, so the rule would have no effect. Choose other events.";
    }

    // Clients add or remove one rule by sending all the others again, so a stored rule whose target has gone must not block the change.
    private static bool IsStored(NotificationTarget rule, S3Request request) =>
        NotificationConfiguration.Document.Find(request.Bucket) is { } stored
        && stored.Targets.Any(other =>
            (other.Arn, other.Prefix ?? "", other.Suffix ?? "") == (rule.Arn, rule.Prefix ?? "", rule.Suffix ?? "")
            && rule.Events.All(other.Events.Contains)
        );

    private static bool SkipsValidation(S3Request request) =>
        string.Equals(request.Header("x-amz-skip-destination-validation"), "true", StringComparison.OrdinalIgnoreCase);

    private IEnumerable<(string Arn, string Why)> FindUnknownDestinations(
        NotificationConfiguration notification,
        S3Request request
    ) =>
        events
            .FindUnknown(notification, request.Bucket)
            .Where(target => !SkipsValidation(request) || events.IsReserved(target, request.Bucket))
            .Where(target => !IsStored(target, request))
            .Select(target =>
                (
                    target.Arn,
                    $"The destination {target.Kind.Noun} does not exist: "
                        + $"the server's configuration has no queue.targets entry named {target.Name} that this account may use"
                )
            );

    private static S3Error CreateValidationError(List<(string Arn, string Why)> unknown)
    {
        var error = S3Errors.InvalidArgument.WithMessage("Unable to validate the following destination configurations");
        for (var i = 0; i < unknown.Count; i++)
        {
            var number = (i + 1).ToString(CultureInfo.InvariantCulture);
            error = error.With("ArgumentName" + number, unknown[i].Arn).With("ArgumentValue" + number, unknown[i].Why);
        }

        return error;
    }
}
