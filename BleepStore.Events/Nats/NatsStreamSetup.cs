using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace BleepStore.Events.Nats;

/// <summary>
/// Creates the JetStream stream and applies the configured replicas and limits. Modifies only the stream named in the <c>stream</c>
/// setting, even if another stream already receives BleepStore's NATS subjects.
/// </summary>
internal sealed class NatsStreamSetup(SinkSettings settings)
{
    private static readonly string[] StreamSettings = ["replicas", "max_age", "max_bytes", "max_messages", "discard"];

    private string Subjects => settings.Get("subject_prefix") + ".>";

    /// <summary>Returns a setting that must be applied to the stream, or null if any stream will do.</summary>
    public string? FindConfigured() => Array.Find(StreamSettings, setting => settings[setting] is not null);

    /// <summary>Returns true if a stream captures some of the sink's subjects, but none captures the given one.</summary>
    public async Task<bool> LeavesOutAsync(
        NatsJSContext streams,
        string subject,
        CancellationToken cancellationToken
    ) =>
        await FindStreamAsync(streams, Subjects, cancellationToken) is not null
        && await FindStreamAsync(streams, subject, cancellationToken) is null;

    public async Task ApplyAsync(NatsJSContext streams, CancellationToken cancellationToken)
    {
        var name = settings.Get("stream");
        var existing = await FindStreamAsync(streams, Subjects, cancellationToken);
        if (existing is null)
        {
            await streams.CreateStreamAsync(
                Configure(new StreamConfig(name, [Subjects]) { Storage = StreamConfigStorage.File }),
                cancellationToken
            );
        }
        else if (FindConfigured() is { } configured)
        {
            if (existing != name)
            {
                throw new InvalidOperationException(
                    $"the stream {existing} already captures the subjects {Subjects}; "
                        + $"either change the 'stream' setting to {existing} or remove the '{configured}' setting"
                );
            }

            var current = (await streams.GetStreamAsync(name, cancellationToken: cancellationToken)).Info.Config;
            if (Configure(current) is var wanted && wanted != current)
            {
                await streams.UpdateStreamAsync(wanted, cancellationToken);
            }
        }
    }

    private static ValueTask<string?> FindStreamAsync(
        NatsJSContext streams,
        string subjects,
        CancellationToken cancellationToken
    ) => streams.ListStreamNamesAsync(subjects, cancellationToken).FirstOrDefaultAsync(cancellationToken);

    private StreamConfig Configure(StreamConfig stream)
    {
        var maxAge = settings.GetNumber("max_age") is { } milliseconds
            ? TimeSpan.FromMilliseconds(milliseconds)
            : stream.MaxAge;
        return stream with
        {
            NumReplicas = (int?)settings.GetNumber("replicas") ?? stream.NumReplicas,
            MaxBytes = settings.GetNumber("max_bytes") ?? stream.MaxBytes,
            MaxMsgs = settings.GetNumber("max_messages") ?? stream.MaxMsgs,
            MaxAge = maxAge,

            // JetStream rejects a duplicate window that exceeds the maximum age.
            DuplicateWindow =
                maxAge > TimeSpan.Zero && maxAge < stream.DuplicateWindow ? maxAge : stream.DuplicateWindow,
            Discard = settings["discard"] switch
            {
                "old" => StreamConfigDiscard.Old,
                "new" => StreamConfigDiscard.New,
                _ => stream.Discard,
            },
        };
    }
}
