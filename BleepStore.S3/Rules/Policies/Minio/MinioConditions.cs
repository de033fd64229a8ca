using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace BleepStore.S3.Rules.Policies.Minio;

/// <summary>Translates the conditions of a MinIO policy statement.</summary>
internal static class MinioConditions
{
    /// <summary>Condition keys that MinIO sets to an empty string when the request has no value.</summary>
    private static readonly FrozenSet<string> EmptyWhenMissing = FrozenSet.ToFrozenSet(
        ["aws:referer", "aws:useragent", "aws:username", "s3:versionid"],
        StringComparer.Ordinal
    );

    private static readonly FrozenSet<string> Equivalent = FrozenSet.ToFrozenSet(
        [
            "aws:currenttime",
            "aws:epochtime",
            "aws:principaltype",
            "aws:securetransport",
            "aws:sourceip",
            "s3:authtype",
            "s3:delimiter",
            "s3:locationconstraint",
            "s3:max-keys",
            "s3:prefix",
            "s3:requestobjecttagkeys",
            "s3:signatureage",
            "s3:signatureversion",
        ],
        StringComparer.Ordinal
    );

    private static readonly string[] EquivalentPrefixes =
    [
        "s3:x-amz-",
        "s3:object-lock-",
        "s3:existingobjecttag/",
        "s3:requestobjecttag/",
    ];

    /// <summary>
    /// Translates conditions into an AWS <c>Condition</c> block. Also returns the unsupported conditions, which the block omits, and
    /// whether any condition was rewritten.
    /// </summary>
    /// <exception cref="PolicyException">An operator is invalid.</exception>
    public static (JsonObject Block, List<string> Unsupported, bool IsRewritten) Translate(
        ImmutableArray<MinioCondition> conditions,
        bool isAnonymousOnly
    )
    {
        var block = new JsonObject();
        var unsupported = new List<string>();
        var isRewritten = false;
        foreach (var condition in conditions)
        {
            var compiled = Compile(condition);
            var key = compiled.Key;
            var isSupported = EmptyWhenMissing.Contains(key)
                ? compiled.Operator.Comparison != Comparison.Null
                : Equivalent.Contains(key)
                    || (
                        ConditionKeys.Find(key) is { Origin: not KeyOrigin.Absent }
                        && EquivalentPrefixes.Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal))
                    );
            if (!isSupported)
            {
                unsupported.Add($"{condition.Operator} {condition.Key}");
                continue;
            }

            var name = condition.Operator;
            if (EmptyWhenMissing.Contains(key))
            {
                var onMinio = PassesAsEmpty(compiled);
                var onAws = compiled.IsSatisfied(new PolicyEvaluation(NoConditionKeys.Instance));
                isRewritten |= onMinio != onAws;
                name += onMinio && !onAws ? "IfExists" : "";
                if (onAws && !onMinio && block["Null"]?[condition.Key] is null)
                {
                    Require(block, "Null", condition.Key, ["false"]);
                }
            }

            Require(block, name, condition.Key, condition.Values);
        }

        if (isAnonymousOnly)
        {
            Require(block, "StringEquals", "aws:PrincipalType", ["Anonymous"]);
        }

        return (block, unsupported, isRewritten);
    }

    /// <summary>Converts a translated condition to the form that is evaluated.</summary>
    /// <exception cref="PolicyException">The operator is invalid.</exception>
    public static PolicyCondition Compile(MinioCondition condition)
    {
        var parsed = ConditionOperator.Find(condition.Operator)
            ?? throw new PolicyException($"The condition operator {condition.Operator} is invalid.");
        var values = condition.Values.Select(value => new ConditionValue(parsed, value, withVariables: true));
        return new PolicyCondition(parsed, ConditionKey.Normalize(condition.Key), [.. values])
        {
            Spelling = (condition.Operator, condition.Key),
        };
    }

    /// <summary>Returns true if MinIO sets the key to an empty string when a request lacks it, and that string satisfies the condition.</summary>
    public static bool PassesAsEmpty(PolicyCondition condition) =>
        EmptyWhenMissing.Contains(condition.Key)
        && condition.IsSatisfied(new PolicyEvaluation(new EmptyValue(condition.Key)));

    /// <summary>Adds a condition to a block.</summary>
    /// <exception cref="PolicyException">The block has another condition with this operator and key.</exception>
    public static void Require(JsonObject block, string operatorName, string key, IEnumerable<string> values)
    {
        var keys = (block[operatorName] ??= new JsonObject()).AsObject();
        var array = ToArray(values);
        if (!keys.TryAdd(key, array) && !JsonNode.DeepEquals(keys[key], array))
        {
            throw new PolicyException($"A statement has conflicting {operatorName} conditions for {key}.");
        }
    }

    public static JsonArray ToArray(IEnumerable<string> texts) =>
        new([.. texts.Select(text => (JsonNode?)JsonValue.Create(text))]);

    private sealed class EmptyValue(string name) : IConditionKeys
    {
        public ImmutableArray<string> Find(string key) => key == name ? [""] : [];
    }
}
