namespace BleepStore.Events;

/// <summary>
/// Replaces a sink when its secrets change. Any failure counts as a possibly rejected login, because Kafka reports one as a timeout, and a
/// webhook with any status.
/// </summary>
internal sealed class RotatingSink : IConnectedSink
{
    private readonly RotatingClient<IEventSink> _sinks;

    private RotatingSink(RotatingSecret secret, SinkSettings settings, Func<SinkSettings, IEventSink> create) =>
        _sinks = new RotatingClient<IEventSink>(secret, value => create(settings.WithSecrets(value)));

    /// <summary>Creates a sink that follows the files of its secrets, if it has any.</summary>
    public static IEventSink Create(SinkSettings settings, Func<SinkSettings, IEventSink> create)
    {
        if (settings.Secret is { IsFixed: false } secret)
        {
            return new RotatingSink(secret, settings, create);
        }

        return create(settings);
    }

    public async Task PublishAsync(EventMessage message, CancellationToken cancellationToken) =>
        await _sinks.LogInAsync(
            async sink =>
            {
                await sink.PublishAsync(message, cancellationToken);
                return true;
            },
            IsFailure
        );

    public async Task<bool> IsConnectedAsync(CancellationToken cancellationToken) =>
        await _sinks.InspectAsync(sink => sink is not IConnectedSink)
        || await _sinks.LogInAsync(
            async sink =>
                await ((IConnectedSink)sink).IsConnectedAsync(cancellationToken)
                    ? true
                    : throw new EventSinkUnavailableException("The broker is not connected."),
            IsFailure
        );

    public ValueTask DisposeAsync() => _sinks.DisposeAsync();

    private static bool IsFailure(Exception e) => e is EventSinkUnavailableException or EventRefusedException;
}
