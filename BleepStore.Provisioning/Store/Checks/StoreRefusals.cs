using System.Collections.Immutable;
using BleepStore.Configuration;
using BleepStore.Metadata;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Provisioning.Store;

/// <summary>The mistakes in a configuration that only its store reveals (ADR 106). Startup, the restart check and <c>config check</c> share them.</summary>
internal static class StoreRefusals
{
    /// <summary>Only reads, so that an earlier release can start again after a refusal.</summary>
    /// <exception cref="ConfigurationException">The server would run without a protection.</exception>
    public static async Task RequireNoneAsync(
        IMetadataStore metadata,
        RootKey rootKey,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        string?[] found =
        [
            options.Server.IsReadOnly
                ? await new AuthSettingsValidator(metadata, rootKey, options).FindUnappliedRootAsync(cancellationToken)
                : await ConfigurationFileRecord.FindRefusalAsync(metadata, options, cancellationToken),
            await PublicAclDefault.FindRefusalAsync(metadata, options, cancellationToken),
        ];
        ImmutableArray<string> errors = [.. found.OfType<string>()];
        if (!errors.IsEmpty)
        {
            throw new ConfigurationException(errors);
        }
    }
}
