using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.RecordEncoding;

/// <summary>Binary encoding for <see cref="ReplicationState"/>.</summary>
internal static class ReplicationEncoding
{
    public static void Write(RecordWriter writer, int field, ReplicationState? state)
    {
        if (state is null)
        {
            return;
        }

        var start = writer.BeginMessage(field);
        writer.Flag(1, state.IsReplica);
        foreach (var copy in state.Copies)
        {
            var copyStart = writer.BeginMessage(2);
            writer.Text(1, copy.DestinationId);
            writer.Number(2, (int)copy.Status);
            writer.Number(3, copy.Change);
            writer.Flag(4, copy.IsDelivered);
            writer.OptionalText(5, copy.RemoteVersionId);
            writer.Flag(6, copy.IsAddOnly);
            writer.OptionalText(7, copy.Reason);
            writer.OptionalText(8, copy.Withdrawn);
            writer.Flag(9, copy.IsStale);

            // The encoding omits a zero, which must differ from null.
            writer.Number(10, (int?)copy.Changes + 1 ?? 0);
            writer.Number(11, (int)copy.Relayed);
            writer.EndMessage(copyStart);
        }

        writer.Time(3, state.ArrivedAt);
        writer.OptionalText(4, state.Origin);
        writer.OptionalText(5, state.HoldOrigin);
        writer.EndMessage(start);
    }

    public static ReplicationState Read(RecordReader reader)
    {
        var isReplica = false;
        var arrivedAt = default(DateTimeOffset);
        var origin = default(string);
        var holdOrigin = default(string);
        ImmutableArray<ReplicaCopy>.Builder? copies = null;
        while (reader.Next(out var field))
        {
            switch (field)
            {
                case 1:
                    isReplica = reader.Flag();
                    break;
                case 2:
                    ContentEncoding.Add(ref copies, ReadCopy(reader.Message()));
                    break;
                case 3:
                    arrivedAt = new DateTimeOffset(reader.Number(), TimeSpan.Zero);
                    break;
                case 4:
                    origin = reader.Text();
                    break;
                case 5:
                    holdOrigin = reader.Text();
                    break;
            }
        }

        return new ReplicationState(isReplica, ContentEncoding.Finish(copies))
        {
            ArrivedAt = arrivedAt,
            Origin = origin,
            HoldOrigin = holdOrigin,
        };
    }

    private static ReplicaCopy ReadCopy(RecordReader reader)
    {
        var destination = "";
        var status = ReplicationStatus.Pending;
        var change = 0L;
        var isDelivered = false;
        var remote = default(string);
        var isAddOnly = false;
        var reason = default(string);
        var withdrawn = default(string);
        var isStale = false;
        var changes = default(VersionAttributes?);
        var relayed = VersionAttributes.None;
        while (reader.Next(out var field))
        {
            switch (field)
            {
                case 1:
                    destination = InternedStrings.Of(reader.Bytes());
                    break;
                case 2:
                    status = (ReplicationStatus)reader.Int32();
                    break;
                case 3:
                    change = reader.Number();
                    break;
                case 4:
                    isDelivered = reader.Flag();
                    break;
                case 5:
                    remote = reader.Text();
                    break;
                case 6:
                    isAddOnly = reader.Flag();
                    break;
                case 7:
                    reason = reader.Text();
                    break;
                case 8:
                    withdrawn = reader.Text();
                    break;
                case 9:
                    isStale = reader.Flag();
                    break;
                case 10:
                    changes = (VersionAttributes)(reader.Int32() - 1);
                    break;
                case 11:
                    relayed = (VersionAttributes)reader.Int32();
                    break;
            }
        }

        return new ReplicaCopy(destination, status, change)
        {
            IsDelivered = isDelivered,
            RemoteVersionId = remote,
            IsAddOnly = isAddOnly,
            Reason = reason,
            Withdrawn = withdrawn,
            IsStale = isStale,
            Changes = changes,
            Relayed = relayed,
        };
    }
}
