using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Rules.Configurations;

/// <summary>Parses lifecycle dates and validates transitions. Transitions are unsupported, but invalid ones still get S3's validation errors.</summary>
internal static class LifecycleTransitions
{
    /// <summary>Checks whether a rule contains any transitions.</summary>
    public static bool Has(XmlNode rule) => rule.Children.Any(child => child.Name is "Transition" or "NoncurrentVersionTransition");

    /// <summary>Validates a rule's transitions and returns whether it has any.</summary>
    public static bool Check(XmlNode rule)
    {
        foreach (var transition in rule.All("Transition"))
        {
            transition.Allow("Days", "Date", "StorageClass");
            CheckClass(transition);
            var days = transition.Number("Days");
            if (days is null == ReadDate(transition) is null)
            {
                throw transition.Malformed("must have either Days or Date");
            }

            if (days < 0)
            {
                throw new S3Exception(S3Errors.InvalidArgument.WithMessage("'Days' in Transition action must be nonnegative"));
            }
        }

        foreach (var transition in rule.All("NoncurrentVersionTransition"))
        {
            transition.Allow("NoncurrentDays", "StorageClass", "NewerNoncurrentVersions");
            CheckClass(transition);
            if ((transition.Number("NoncurrentDays") ?? throw transition.Missing("NoncurrentDays")) < 0)
            {
                throw new S3Exception(S3Errors.InvalidArgument.WithMessage("'NoncurrentDays' in NoncurrentVersionTransition action must be nonnegative"));
            }
        }

        return Has(rule);
    }

    /// <summary>The <c>Date</c> of an action; null when absent.</summary>
    /// <exception cref="S3Exception">MalformedXML if the date is invalid; InvalidArgument if it is not midnight UTC.</exception>
    public static DateTimeOffset? ReadDate(XmlNode action)
    {
        if (action.TrimmedText("Date") is not { } text)
        {
            return null;
        }

        var date = Timestamp.Parse(text, TimestampSyntax.DateOrTime)
            ?? throw action.Required("Date").MustBe("a date such as 2030-01-31 or 2030-01-31T00:00:00Z");
        return date.TimeOfDay == TimeSpan.Zero ? date : throw new S3Exception(S3Errors.Argument("Date", text, "'Date' must be at midnight GMT"));
    }

    private static void CheckClass(XmlNode transition)
        => transition.RequiredOneOf("StorageClass", "GLACIER", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "DEEP_ARCHIVE", "GLACIER_IR");
}
