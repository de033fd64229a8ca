using BleepStore.Configuration;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>What a restart would do to the declared things.</summary>
/// <param name="Changes">The risky ones come first.</param>
/// <param name="Warnings">Access that outlives its declaration.</param>
internal sealed record RestartEffects(DeclaredChange[] Changes, string[] Warnings)
{
    /// <summary>The number of changes, and of warnings, that a report lists.</summary>
    private const int MaxListed = 100;

    public static readonly RestartEffects None = new([], []);

    /// <summary>Plans a startup without executing it. It compares the stored records, so it sees changes through every API and every server.</summary>
    /// <param name="next">The result of <see cref="ServerDeclarations.Load"/>.</param>
    /// <exception cref="ConfigurationException">The declarations do not fit the store.</exception>
    public static async Task<RestartEffects> PlanAsync(
        OpenedStore store,
        BleepStoreOptions running,
        BleepStoreOptions next,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        if (next.Server.IsReadOnly)
        {
            return None;
        }

        var seeding = await StoreSeeding.CreateAsync(store, next, environment, cancellationToken);
        if (await seeding.PreviewAsync(cancellationToken) is not { } plan)
        {
            return None;
        }

        if (plan.Errors.Count > 0)
        {
            throw new ConfigurationException([.. plan.Errors]);
        }

        // New root credentials are reported as pending settings.
        var keepsRoot = next.Auth.AccessKey == running.Auth.AccessKey && next.Auth.SecretKey == running.Auth.SecretKey;
        string[] pending = keepsRoot ? [] : [Subjects.Key(next.Auth.AccessKey), Subjects.Key(running.Auth.AccessKey)];
        var changes = plan
            .Changes.Where(change => !pending.Contains(change.Subject, StringComparer.Ordinal))
            .OrderByDescending(change => change.WidensAccess || change.DeletesData || change.IsDangerous);
        return new RestartEffects([.. changes], [.. plan.Warnings]);
    }

    /// <summary>Returns a sentence for each listed change and warning.</summary>
    public string[] Describe(ServerDeclarations declarations)
    {
        var sentences = Changes.Take(MaxListed).Select(declarations.Describe).ToList();
        if (Changes.Length > MaxListed)
        {
            sentences.Add($"A restart would make {Changes.Length} changes in all.");
        }

        return [.. sentences, .. Warnings.Take(MaxListed)];
    }
}
