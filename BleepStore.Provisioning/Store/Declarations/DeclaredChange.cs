using System.Text.Json.Serialization;
using BleepStore.S3.Pipeline.Audit;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>One difference between the declaration and the store.</summary>
/// <param name="Action"><c>create</c>, <c>update</c> or <c>remove</c>.</param>
/// <param name="Subject">The kind and name, such as <c>user ann</c>.</param>
/// <param name="Details">The settings that differ. Never a secret.</param>
internal sealed record DeclaredChange(string Action, string Subject, string[] Details)
{
    public const string Create = "create";
    public const string Update = "update";
    public const string Remove = "remove";

    /// <summary>The old and new values. Null in a response to a client that did not request them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ChangedValue[]? Values { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool WidensAccess => Values?.Any(value => value.WidensAccess) == true;

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool DeletesData => Values?.Any(value => value.DeletesData) == true;

    /// <summary>Where an entry that <c>config apply</c> removes was declared.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? DeclaredIn { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsDangerous => ListDangers().Any();

    public IEnumerable<string> ListDangers() => (Values ?? []).Select(value => value.Danger).OfType<string>();

    /// <summary>Returns the subject and the settings, such as <c>bucket files: +tags</c>.</summary>
    public string Summarize() => Details.Length == 0 ? Subject : $"{Subject}: {string.Join(", ", Details)}";

    /// <summary>Completes the audit record of this change.</summary>
    public AuditRecord Describe(AuditRecord record)
    {
        record.Resource = Subject;
        record.Status = StatusCodes.Status200OK;
        record.Details.Add(("change", Action));
        record.Details.Add(("settings", Details.Length == 0 ? null : string.Join(", ", Details)));
        record.Details.Add(("widens_access", WidensAccess ? "true" : null));
        record.Details.Add(("deletes_data", DeletesData ? "true" : null));
        record.Details.Add(("dangerous", IsDangerous ? "true" : null));
        return record;
    }
}

/// <summary>A setting before and after a change. A value is null if the setting is absent, and is never a secret.</summary>
internal sealed record ChangedValue(string Setting, string? Old, string? New)
{
    /// <summary>True unless the new value provably grants no more than the old one.</summary>
    public bool WidensAccess { get; init; }

    public bool DeletesData { get; init; }

    /// <summary>Why the change is dangerous in another way, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Danger { get; init; }

    /// <summary>What a deleting lifecycle rule would affect. Only a dry run counts this.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RuleImpact? Affects { get; init; }

    /// <summary>Returns the marks for a plan, each after a space.</summary>
    public string FormatMarks() => FormatMarks(WidensAccess, DeletesData, Danger is null ? [] : [Danger]);

    public static string FormatMarks(bool widensAccess, bool deletesData, IEnumerable<string> dangers)
    {
        var widens = widensAccess ? " [widens access]" : "";
        var deletes = deletesData ? " [can delete data]" : "";
        return widens + deletes + string.Concat(dangers.Select(danger => $" [dangerous: {danger}]"));
    }

    /// <summary>Returns the settings whose values differ.</summary>
    /// <param name="widens">Decides for a setting whether its change widens access.</param>
    public static ChangedValue[] Between(
        Dictionary<string, string?> before,
        Dictionary<string, string?> after,
        Func<string, bool> widens
    ) =>
        [
            .. after
                .Keys.Union(before.Keys)
                .Select(name => new ChangedValue(name, before.GetValueOrDefault(name), after.GetValueOrDefault(name)))
                .Where(value => value.Old != value.New)
                .Select(value => value with { WidensAccess = widens(value.Setting) }),
        ];

    /// <summary>Stands for a secret that is set or replaced.</summary>
    public static ChangedValue ForSecret(bool existed) =>
        new("secret_key", existed ? "(hidden)" : null, "(a new secret, hidden)");

    /// <summary>Formats a set of names. Returns null if it is empty.</summary>
    public static string? ListOf(IEnumerable<string> names) =>
        string.Join(", ", names.Order(StringComparer.Ordinal)) is { Length: > 0 } text ? $"[{text}]" : null;
}
