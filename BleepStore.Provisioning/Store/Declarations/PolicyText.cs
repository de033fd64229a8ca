using System.Text.Json;
using System.Text.Json.Nodes;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Compares and reduces the JSON of policies.</summary>
internal static class PolicyText
{
    /// <summary>Returns the stored text if it differs from the wanted one only in layout, and otherwise the wanted one.</summary>
    public static string Prefer(string? stored, string wanted) =>
        stored is not null && AreSame(stored, wanted) ? stored : wanted;

    public static bool AreSame(string? first, string? second)
    {
        if (first is null || second is null)
        {
            return first == second;
        }

        try
        {
            return first == second || JsonNode.DeepEquals(JsonNode.Parse(first), JsonNode.Parse(second));
        }
        catch (Exception e) when (e is JsonException or ArgumentException or InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>Returns a policy without its Allow statements, or null if nothing remains.</summary>
    public static string? KeepDenials(string text, PolicyKind kind = PolicyKind.Identity)
    {
        try
        {
            _ = PolicyDocument.ParseStored(text, kind);
            var policy = JsonNode.Parse(text)!.AsObject();
            JsonNode?[] statements = policy["Statement"] is JsonArray list ? [.. list] : [policy["Statement"]];
            JsonNode?[] denials =
            [
                .. statements
                    .Where(statement => (string?)statement?["Effect"] != "Allow")
                    .Select(statement => statement?.DeepClone()),
            ];
            policy["Statement"] = new JsonArray(denials);
            return denials.Length == 0 ? null
                : denials.Length == statements.Length ? text
                : policy.ToJsonString();
        }
        catch (Exception e)
            when (e is PolicyException or JsonException or ArgumentException or InvalidOperationException)
        {
            // A policy that cannot be compiled denies everything.
            return text;
        }
    }
}
