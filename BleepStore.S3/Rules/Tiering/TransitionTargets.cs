using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage.Tiers;

namespace BleepStore.S3.Rules.Tiering;

/// <summary>Checks that the store can carry out the transitions of a lifecycle configuration, before the configuration is stored.</summary>
internal sealed class TransitionTargets(StorageClassRules classes)
{
    /// <summary>Explains the first transition to a class that no tier serves, or returns null.</summary>
    public static string? FindUnserved(LifecycleConfiguration configuration, Func<string, bool> isServed) =>
        configuration
            .Rules.SelectMany(rule => rule.Transitions.Concat(rule.NoncurrentTransitions))
            .FirstOrDefault(transition => !isServed(transition.StorageClass)) switch
        {
            null => null,
            { NamesTier: true, StorageClass: var name } => $"No storage tier is named {name}. "
                + "Use the uppercase name of a tier, or add the tier to storage.tiers in the server's configuration.",
            { StorageClass: var name } => $"No storage tier serves the storage class {name}. "
                + $"Add a tier with 'classes: [{name}]' to storage.tiers in the server's configuration, or remove the transition.",
        };

    /// <inheritdoc cref="StorageClassRules.FindTier"/>
    public StorageTier? FindTier(string storageClass) => classes.FindTier(storageClass);

    /// <summary>Returns the error for a configuration that cannot be stored, or null.</summary>
    public S3Error? FindProblem(LifecycleConfiguration configuration) =>
        FindUnserved(configuration, name => FindTier(name) is not null) is { } unserved
            ? S3Errors.InvalidStorageClass.WithMessage(unserved)
            : null;
}
