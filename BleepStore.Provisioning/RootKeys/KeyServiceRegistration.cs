using BleepStore.Common;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Provisioning.RootKeys;

/// <summary>Registers the work for external key services. A server without a key service runs none of it.</summary>
internal static class KeyServiceRegistration
{
    /// <summary>Call this after the heartbeat is registered, which must outlive the jobs that write to the store.</summary>
    public static void AddKeyServices(this IServiceCollection services, EncryptionSettings settings)
    {
        if (settings.RootKeyService is not null)
        {
            services.AddSingleton<ServiceRotation>();
        }

        if (settings.RootKeyService is not null || settings.KmsKeys.Protected.Any())
        {
            services.AddSingleton<KeyRewrap>();
            services.AddSingleton<KmsKeyProof>();
            services.AddSingleton<KeyServiceMonitor>();
            services.AddSingleton<IHealthCondition>(provider => provider.GetRequiredService<KeyServiceMonitor>());
            services.AddHostedService(provider => provider.GetRequiredService<KeyServiceMonitor>());
        }
    }
}
