using BleepStore.Configuration.Declarations;
using BleepStore.Configuration.Values;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Lists the old and new values of an identity, and marks those that widen access.</summary>
/// <param name="findPlanned">Returns a declared group or policy as it will be, or null if it is not declared.</param>
internal sealed class IdentityValues(
    DeclarationScope scope,
    StoredIdentities stored,
    Func<IdentityKey, IdentityRecord?> findPlanned
)
{
    /// <summary>Lists the values that a removal changes. A removal never widens access.</summary>
    public static ChangedValue[] CompareNarrowed(IdentityRecord before, IdentityRecord? after) =>
        ChangedValue.Between(SettingsOf(before), after is null ? [] : SettingsOf(after), _ => false);

    /// <summary>Returns the name of a managed policy.</summary>
    public static string NameOf(string arn) => arn[(arn.LastIndexOf('/') + 1)..];

    /// <summary>Returns the values that differ.</summary>
    /// <param name="before">Null for a new identity.</param>
    public async Task<ChangedValue[]> CompareAsync(
        IdentityRecord? before,
        IdentityRecord after,
        CancellationToken cancellationToken
    )
    {
        var grantsMore = PolicyWidening.Widens(
            await ReadPoliciesAsync(before, isPlanned: false, cancellationToken),
            await ReadPoliciesAsync(after, isPlanned: true, cancellationToken)
        );
        return ChangedValue.Between(before is null ? [] : SettingsOf(before), SettingsOf(after), setting =>
            setting switch
            {
                "document" => before is not null && PolicyWidening.Widens(before.Document, after.Document),
                "trust_policy" => PolicyWidening.Widens(before?.Document, after.Document),
                "disabled" => !after.IsDisabled,
                "max_session_duration" => after.MaxSessionSeconds > before?.MaxSessionSeconds,
                "url" => true,
                "client_ids" => after.Provider?.ClientIds.Except(before?.Provider?.ClientIds ?? []).Any() == true,
                "thumbprints" => after.Provider?.Thumbprints.Except(before?.Provider?.Thumbprints ?? []).Any() == true,
                "path" or "description" or "tags" => false,
                _ => grantsMore,
            }
        );
    }

    private static Dictionary<string, string?> SettingsOf(IdentityRecord identity)
    {
        var path = identity.Path == "/" ? null : identity.Path;
        var description = string.IsNullOrEmpty(identity.Description) ? null : identity.Description;
        var disabled = identity.IsDisabled ? "true" : null;
        var maxSession =
            identity.MaxSessionSeconds == 0 ? null : Durations.Format(TimeSpan.FromSeconds(identity.MaxSessionSeconds));
        var settings = new Dictionary<string, string?>(StringComparer.Ordinal)
        {
            [identity.Kind == IdentityKind.Role ? "trust_policy" : "document"] = DocumentText.Of(identity.Document),
            ["path"] = path,
            ["description"] = description,
            ["disabled"] = disabled,
            ["max_session_duration"] = maxSession,
            ["url"] = identity.Provider?.Url,
            ["client_ids"] = ChangedValue.ListOf(identity.Provider?.ClientIds ?? []),
            ["thumbprints"] = ChangedValue.ListOf(identity.Provider?.Thumbprints ?? []),
            ["tags"] = ChangedValue.ListOf(identity.Tags.Select(tag => $"{tag.Key}={tag.Value}")),
            ["groups"] = ChangedValue.ListOf(identity.Groups),
            ["attached_policies"] = ChangedValue.ListOf(identity.AttachedPolicies.Select(NameOf)),
        };
        foreach (var (name, document) in identity.InlinePolicies)
        {
            settings[$"inline policy {name}"] = DocumentText.Of(document);
        }

        return settings;
    }

    /// <summary>Returns all policies that apply to an identity, including those of its groups.</summary>
    private async Task<List<string>> ReadPoliciesAsync(
        IdentityRecord? identity,
        bool isPlanned,
        CancellationToken cancellationToken
    )
    {
        if (identity is null)
        {
            return [];
        }

        List<string> policies = [.. identity.InlinePolicies.Values];
        foreach (var arn in identity.AttachedPolicies)
        {
            var document = ReviseIdentity.PolicyNameOf(arn) is { } name
                ? (
                    await FindAsync(
                        IdentityKey.Of(identity.AccountId, IdentityKind.Policy, name),
                        isPlanned,
                        cancellationToken
                    )
                )?.Document
                : DeclarationValidator.FindBuiltIn(NameOf(arn))?.Document;
            policies.Add(document ?? PolicyWidening.DenyAll);
        }

        foreach (var name in identity.Groups)
        {
            var group = await FindAsync(
                IdentityKey.Of(identity.AccountId, IdentityKind.Group, name),
                isPlanned,
                cancellationToken
            );
            policies.AddRange(
                group is { IsDisabled: true }
                    ? [PolicyWidening.DenyAll]
                    : await ReadPoliciesAsync(group, isPlanned, cancellationToken)
            );
        }

        return policies;
    }

    private async ValueTask<IdentityRecord?> FindAsync(
        IdentityKey key,
        bool isPlanned,
        CancellationToken cancellationToken
    ) =>
        (isPlanned ? findPlanned(key) : stored.Declared.GetValueOrDefault(key))
        ?? await scope.Metadata.FindIdentityAsync(key.Account, key.Kind, key.Name, cancellationToken);
}
