using BleepStore.Metadata.Records;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Reports the declared identities and keys that a run neither declares nor removes, with the way to end their access.</summary>
internal static class RemainingAccess
{
    /// <summary>Adds the notes to the plan.</summary>
    /// <param name="keys">The active keys that were declared and that this run keeps.</param>
    public static void Report(
        DeclarationScope scope,
        StoredIdentities stored,
        List<CredentialRecord> keys,
        DeclarationPlan plan
    )
    {
        List<(string Label, string Subject, CredentialOrigin Origin)> entries =
        [
            .. keys.Select(key =>
                (
                    $"{Subjects.Key(key.AccessKey)} of {Subjects.OwnerOf(scope.RootId, key)}",
                    Subjects.Key(key.AccessKey),
                    key.Origin
                )
            ),
            .. stored.Kept.Select(entry => (entry.Subject, entry.Subject, entry.Origin)),
        ];
        string[] configured =
        [
            .. entries.Where(entry => entry.Origin == CredentialOrigin.Configuration).Select(entry => entry.Label),
        ];
        if (stored.IsFileMissing && configured.Length > 0)
        {
            plan.KeepsMissingEntries = true;
            plan.Warn(
                "The server started without a configuration file, so it kept the entries that were declared before: "
                    + $"{Subjects.Abbreviate(configured, limit: 10)}. Restore the file. To remove the entries, start once with an empty file."
            );
        }

        if (scope.IsStartup)
        {
            return;
        }

        var bySource = entries.ToLookup(
            entry => FindOtherSource(scope, entry.Origin, entry.Subject),
            StringComparer.Ordinal
        );
        foreach (var (label, subject, origin) in bySource[null])
        {
            plan.Notes.Add(
                $"The {label} stays in force, although the file does not have it. {Advise(scope, origin, subject)}"
            );
        }

        foreach (var source in bySource.Where(source => source.Key is not null))
        {
            var labels = Subjects.Abbreviate([.. source.Select(entry => entry.Label)]);
            plan.Notes.Add($"These entries are declared in {source.Key}, and stay in force: {labels}.");
        }
    }

    /// <summary>Returns a sentence with the way to end an entry. It never advises removing the entry of another file.</summary>
    public static string Advise(DeclarationScope scope, CredentialOrigin origin, string subject)
    {
        if (FindOtherSource(scope, origin, subject) is { } source)
        {
            return $"It is declared in {source}.";
        }

        return scope.IsOwn(origin, subject)
            ? "To end it, apply this file with --prune-own."
            : "The store has no record of its file. Apply that file again, or end the entry by applying the complete file with --prune.";
    }

    private static string? FindOtherSource(DeclarationScope scope, CredentialOrigin origin, string subject)
    {
        var isConfigured = origin == CredentialOrigin.Configuration && !scope.IsServerConfiguration;
        return isConfigured ? scope.FindSource(origin, subject) : scope.FindOtherSource(subject);
    }
}
