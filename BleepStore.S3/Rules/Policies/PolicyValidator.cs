using System.Text.Json;
using BleepStore.S3.Rules.Policies.Minio;

namespace BleepStore.S3.Rules.Policies;

/// <summary>Validates policy elements, using S3 error messages for bucket policies and IAM messages for other types.</summary>
internal sealed class PolicyValidator(PolicyKind kind)
{
    private const string InvalidJsonMessage = "This policy contains invalid Json";

    private readonly bool _isBucket = kind == PolicyKind.Bucket;

    public PolicyKind Kind => kind;

    /// <summary>True if the policy was validated when it was saved. Its actions and condition values are then not checked again.</summary>
    public bool IsStored { get; init; }

    /// <summary>The part of the document that is being validated.</summary>
    public PolicyPlace Place { get; set; }

    /// <summary>Moves <see cref="Place"/> within the current statement.</summary>
    public void MoveTo(string? token) => Place = Place with { Token = token };

    public PolicyException NotAnObject()
    {
        const string message = "Policies must be valid JSON and the first byte must be '{'";
        return kind == PolicyKind.Trust ? new(InvalidJsonMessage, message) : CreateError(message);
    }

    public PolicyException InvalidJson(Exception inner) =>
        _isBucket ? new(InvalidJsonMessage, detail: null, inner)
        : kind == PolicyKind.Trust ? new(InvalidJsonMessage, inner.Message, inner)
        : new("Syntax errors in policy.", inner.Message, inner);

    public PolicyException InvalidVersion() => CreateError("The policy must contain a valid version string");

    public PolicyException EmptyStatement() => CreateError("Could not parse the policy: Statement is empty!");

    public PolicyException InvalidEffect(string text) => CreateError("Invalid effect: " + text);

    public PolicyException InvalidOperator(string name) => CreateError("Invalid Condition type : " + name);

    public PolicyException UnknownField(string field) => CreateError("Unknown field " + field);

    public PolicyException Syntax(string reason)
    {
        var error = CreateError("Invalid policy syntax.");
        return new(error.Message, error.Detail, new FormatException(reason));
    }

    public PolicyException Syntax(string subject, string allowed, JsonElement found)
    {
        const int maxLength = 64;
        var text = string.Concat(found.GetRawText().ReplaceLineEndings(" ").EnumerateRunes().Take(maxLength));
        return Syntax($"{subject} must be {allowed}, but is {text}.");
    }

    public PolicyException Missing(string field) =>
        _isBucket
            ? new("Missing required field " + field)
            : field switch
            {
                "Action" => new("Policy statement must contain actions."),
                "Resource" => new("Policy statement must contain resources."),
                _ => Syntax($"{field} is missing."),
            };

    /// <summary>Rejects actions that are invalid for this policy type.</summary>
    public void CheckAction(string text)
    {
        if (IsStored)
        {
            return;
        }

        if (_isBucket)
        {
            var pattern = MinioActions.Compile(text);
            var isKnown =
                text == "*"
                || (
                    text.StartsWith("s3:", StringComparison.OrdinalIgnoreCase)
                    && (S3Actions.TargetsOf(pattern) is not null || MinioDenials.IsMinioOnly(pattern))
                );
            if (!isKnown)
            {
                throw new PolicyException("Policy has invalid action");
            }
        }
        else if (kind == PolicyKind.Trust && !text.StartsWith("sts:", StringComparison.OrdinalIgnoreCase))
        {
            throw new PolicyException("AssumeRole policy may only specify STS AssumeRole actions.");
        }
        else if (text != "*" && text.IndexOf(':', StringComparison.Ordinal) < 1)
        {
            throw new PolicyException("Actions/Conditions must be prefaced by a vendor, e.g., iam, sdb, ec2, etc.");
        }
    }

    /// <summary>Validates resource syntax. <see cref="BucketPolicyRules"/> checks that the resource belongs to the bucket.</summary>
    public void CheckResource(string text)
    {
        if (!IsStored && !_isBucket && IncompleteArns.IsIncomplete(text))
        {
            throw new PolicyException($"Resource {text} {IncompleteArns.Problem}.");
        }

        if (text == "*" || text.StartsWith("arn:", StringComparison.Ordinal))
        {
            return;
        }

        throw new PolicyException(
            _isBucket ? "Policy has invalid resource" : $"Resource {text} must be in ARN format or \"*\"."
        );
    }

    /// <summary>Rejects invalid condition keys so that a typo cannot grant unintended access.</summary>
    public void CheckConditionKey(string normalized)
    {
        if (_isBucket && ConditionKeys.Find(normalized) is not { AppliesToS3: true })
        {
            throw new PolicyException("Policy has an invalid condition key");
        }

        if (!_isBucket && normalized.IndexOf(':', StringComparison.Ordinal) < 1)
        {
            throw new PolicyException("Actions/Conditions must be prefaced by a vendor, e.g., iam, sdb, ec2, etc.");
        }
    }

    /// <summary>Rejects a value that the condition's operator cannot compare. Earlier releases stored some such values.</summary>
    public void CheckValues(PolicyCondition condition)
    {
        if (IsStored || condition.Values.FirstOrDefault(value => !value.IsValid) is not { } invalid)
        {
            return;
        }

        var error = CreateError("Invalid Condition value : " + invalid.Source);
        var reason = $"The value must be {ConditionSyntax.Describe(condition.Operator.Comparison)}.";
        throw new PolicyException(error.Message, error.Detail ?? reason, new FormatException(reason));
    }

    /// <summary>IAM requires statement IDs to be alphanumeric and unique.</summary>
    public void CheckSids(IEnumerable<string?> sids)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        foreach (var sid in sids.Where(sid => !string.IsNullOrEmpty(sid)).OfType<string>())
        {
            Place = new PolicyPlace(Statement: null, sid);
            if (!_isBucket && !sid.All(char.IsAsciiLetterOrDigit))
            {
                throw new PolicyException(
                    "Statement IDs (SID) must be alpha-numeric. Check that your input satisfies the regular expression [0-9A-Za-z]*"
                );
            }

            if (!seen.Add(sid) && !_isBucket)
            {
                throw new PolicyException("Statement IDs (SID) in a single policy must be unique.");
            }
        }
    }

    private PolicyException CreateError(string message) =>
        _isBucket ? new(message) : new("Syntax errors in policy.", message);
}
