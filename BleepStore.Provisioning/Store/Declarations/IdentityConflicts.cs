using System.Globalization;
using BleepStore.Configuration.Declarations;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Finds the setting that a command changes in a declared identity, and that a restart would change back.</summary>
internal static class IdentityConflicts
{
    /// <summary>Returns the existing identity that a command changes, or null for any other command.</summary>
    public static IdentityKey? FindKey(object command) =>
        command switch
        {
            ChangeIdentity change => IdentityKey.Of(change.AccountId, change.Kind, change.Name),
            DeleteIdentity change => IdentityKey.Of(change.AccountId, change.Kind, change.Name),
            RenameIdentity change => IdentityKey.Of(change.AccountId, change.Kind, change.Name),
            CreatePolicyVersion change => IdentityKey.Of(change.AccountId, IdentityKind.Policy, change.Name),
            _ => null,
        };

    /// <summary>Returns true if no identity has the name afterward.</summary>
    public static bool Removes(object command) =>
        command is DeleteIdentity
        || (
            command is RenameIdentity rename
            && IdentityRecord.KeyOf(rename.NewName) != IdentityRecord.KeyOf(rename.Name)
        );

    /// <summary>Returns the setting's name in the file, or null if a restart would keep the command's result.</summary>
    public static string? FindSetting(
        DeclaredIdentity declared,
        IdentityRecord before,
        object command,
        string rootNumber
    )
    {
        var after = command switch
        {
            ChangeIdentity change => change.Change.Preview(before),
            RenameIdentity { NewPath: { } path } => before with { Path = path },
            CreatePolicyVersion { SetAsDefault: true } version => before with { Document = version.Document },
            _ => before,
        };
        return ListValues(declared, rootNumber)
            .Concat(ListLinks(declared, after, rootNumber))
            .FirstOrDefault(value =>
                !PolicyText.AreSame(value.Read(after), value.Read(before))
                && !PolicyText.AreSame(value.Read(after), value.Declared)
            )
            ?.Setting;
    }

    private static IEnumerable<Value> ListValues(DeclaredIdentity declared, string rootNumber)
    {
        var document = declared.Document is null ? null : Declaration.Expand(declared.Document, rootNumber);
        var documentSetting = declared.Kind == IdentityKind.Role ? "trust_policy" : "document";

        // A restart keeps the settings whose declared value is null.
        Value[] values =
        [
            new(documentSetting, document, record =>
                record.Document is null ? null : PrincipalBinding.WithoutIds(record.Document)
            ),
            new("path", declared.Path, record => record.Path),
            new("description", declared.Description, record => record.Description ?? ""),
            new("disabled", declared.IsDisabled?.ToString(), record => record.IsDisabled.ToString()),
            new("tags", Join(declared.Tags?.Select(Format)), record => Join(record.Tags.Select(Format))),
            new("client_ids", Join(declared.Provider?.ClientIds), record => Join(record.Provider?.ClientIds)),
            new("thumbprints", Join(declared.Provider?.Thumbprints), record => Join(record.Provider?.Thumbprints)),
            new("max_session_duration", declared.MaxSessionSeconds.ToString(CultureInfo.InvariantCulture), record =>
                record.MaxSessionSeconds.ToString(CultureInfo.InvariantCulture)
            ),
        ];
        return values.Where(value => value.Declared is not null);
    }

    private static IEnumerable<Value> ListLinks(DeclaredIdentity declared, IdentityRecord after, string rootNumber)
    {
        foreach (var group in declared.Groups)
        {
            yield return new("groups", bool.TrueString, record => Contains(record.Groups, group));
        }

        foreach (var policy in declared.AttachedPolicies.Select(IdentityValues.NameOf))
        {
            yield return new("attached_policies", bool.TrueString, record =>
                Contains(record.AttachedPolicies.Select(IdentityValues.NameOf), policy)
            );
        }

        // A restart removes every undeclared policy whose name has the prefix.
        var reserved = after.InlinePolicies.Keys.Where(IsUnnamed);
        foreach (
            var name in declared.InlinePolicies.Select(policy => policy.Key).Union(reserved, StringComparer.Ordinal)
        )
        {
            var document = declared.InlinePolicies.LastOrDefault(policy => policy.Key == name).Value;
            yield return new(
                IsUnnamed(name) ? "policies" : "inline_policies",
                document is null ? null : Declaration.Expand(document, rootNumber),
                record => record.InlinePolicies.GetValueOrDefault(name)
            );
        }
    }

    private static bool IsUnnamed(string policy) =>
        policy.StartsWith(DeclaredIdentity.PolicyPrefix, StringComparison.Ordinal);

    private static string Contains(IEnumerable<string> names, string name) =>
        names.Contains(name, StringComparer.OrdinalIgnoreCase).ToString();

    private static string Format(KeyValuePair<string, string> tag) => $"{tag.Key}={tag.Value}";

    private static string? Join(IEnumerable<string>? items) =>
        items is null ? null : string.Join('\n', items.Order(StringComparer.Ordinal));

    /// <summary>A declared value, and how to read it from a record, both as text.</summary>
    private sealed record Value(string Setting, string? Declared, Func<IdentityRecord, string?> Read);
}
