using System.Collections.Immutable;
using BleepStore.Configuration.Reading;
using BleepStore.S3.Authentication.Identities;

namespace BleepStore.Configuration;

/// <summary>A name in a list of accounts that the configuration does not define. The store may still have that account.</summary>
/// <param name="Setting">The list's key and source.</param>
internal sealed record UndeclaredAccount(string Setting, string Name);

/// <summary>Checks every list of accounts in the configuration. <see cref="AccountNames"/> gives their entries a meaning.</summary>
internal static class AccountLists
{
    // An empty list of a replication target means the root account, so it opens nothing.
    private static readonly (string List, string Field, bool NeedsEntry)[] Lists =
    [
        ("encryption.kms.keys", "accounts", true),
        ("queue.targets", "accounts", true),
        ("replication.targets", "accounts", false),
        ("limits.accounts", "id", false),
    ];

    /// <summary>Refuses the empty lists of keys and event targets, and returns the names that only the store can confirm.</summary>
    public static ImmutableArray<UndeclaredAccount> Check(BleepStoreOptions options, SettingReader settings)
    {
        var known = new Lazy<HashSet<string>>(() => ListKnownNames(options));
        var undeclared = ImmutableArray.CreateBuilder<UndeclaredAccount>();
        foreach (var (list, field, needsEntry) in Lists)
        {
            foreach (var key in settings.Entries(list).Select(entry => $"{entry}.{field}"))
            {
                var names = settings.ValueOf(key).Split(',', StringSplitOptions.RemoveEmptyEntries);
                if (needsEntry && names.Length == 0 && settings.FindListOrigin(key) is { } origin)
                {
                    settings.AddRefusal(
                        key,
                        $"{key} ({origin}) is empty. List the accounts, as in 'accounts: [root]', or write \"accounts: ['*']\" for every account."
                    );
                }

                undeclared.AddRange(
                    names
                        .Where(name => !known.Value.Contains(name))
                        .Select(name => new UndeclaredAccount($"{key} ({settings.FindOriginBelow(key)})", name))
                );
            }
        }

        return undeclared.DrainToImmutable();
    }

    private static HashSet<string> ListKnownNames(BleepStoreOptions options)
    {
        string[] ids = [options.Auth.AccessKey, .. options.Auth.DeclaredAccounts];
        return [AccountNames.Everyone, .. options.Auth.RootNames, .. ids, .. ids.Select(AccountNumber.Of)];
    }
}
