using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Events.Delivery;

/// <summary>Registers event delivery.</summary>
internal static class DeliveryRegistration
{
    /// <summary>
    /// The caller must register <c>IMetadataStore</c>, <see cref="IServerPresence"/>, <see cref="JobRunner"/>, <see cref="TargetAccess"/>,
    /// <see cref="HeldTargets"/> and <c>S3EventRecord</c>, and start <see cref="EventDelivery"/> if the server is writable.
    /// </summary>
    public static IServiceCollection AddEventDelivery(this IServiceCollection services, DeliverySettings settings)
    {
        services.AddSingleton(settings);
        services.AddSingleton<DeliveryCounts>();
        services.AddSingleton<LiveEvents>();
        services.AddSingleton<StreamReadiness>();
        services.AddSingleton<EventDelivery>();
        return services;
    }
}
