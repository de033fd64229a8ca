using System.Text.Json;

namespace BleepStore.S3.Rules.Policies;

/// <summary>Recognizes the statement with which <c>bucket create --expires</c> and the console end the access of a bucket's key.</summary>
internal static class PolicyExpiry
{
    private const string TimeKey = "aws:CurrentTime";

    /// <summary>Returns the time from which a policy denies everything, or null if it has no such statement.</summary>
    public static DateTimeOffset? Find(string policy)
    {
        if (!policy.Contains(TimeKey, StringComparison.Ordinal))
        {
            return null;
        }

        try
        {
            return Child(JsonElement.Parse(policy), "Statement") is { ValueKind: JsonValueKind.Array } statements
                ? statements.EnumerateArray().Select(FindInStatement).Min()
                : null;
        }
        catch (JsonException)
        {
            // Such a policy was not written by those commands.
            return null;
        }
    }

    private static DateTimeOffset? FindInStatement(JsonElement statement)
    {
        var condition = Child(statement, "Condition");
        var comparison = Child(condition, "DateGreaterThan");
        var deniesAll =
            Is(Child(statement, "Effect"), "Deny")
            && Is(Child(statement, "Action"), "*")
            && Is(Child(statement, "Resource"), "*");
        if (!deniesAll || Child(comparison, TimeKey) is not { ValueKind: JsonValueKind.String } value)
        {
            return null;
        }

        var isOnlyCondition = condition.GetPropertyCount() == 1 && comparison.GetPropertyCount() == 1;
        return isOnlyCondition && value.TryGetDateTimeOffset(out var end) ? end : null;
    }

    private static JsonElement Child(JsonElement parent, string name) =>
        parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out var child) ? child : default;

    private static bool Is(JsonElement value, string expected) =>
        value.ValueKind switch
        {
            JsonValueKind.String => value.ValueEquals(expected),
            JsonValueKind.Array => value.EnumerateArray().Any(item => Is(item, expected)),
            _ => false,
        };
}
