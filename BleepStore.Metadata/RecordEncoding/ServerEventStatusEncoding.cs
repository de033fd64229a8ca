using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.RecordEncoding;

/// <summary>Binary encoding for <see cref="ServerEventStatus"/>.</summary>
internal static class ServerEventStatusEncoding
{
    public static void Write(RecordWriter writer, int field, ServerEventStatus? status)
    {
        if (status is null)
        {
            return;
        }

        var start = writer.BeginMessage(field);
        writer.OptionalText(1, status.LiveTarget);
        writer.Number(2, status.Redrives);
        foreach (var target in status.Targets)
        {
            var targetStart = writer.BeginMessage(3);
            writer.Text(1, target.Name);
            writer.Number(2, target.Delivered);
            writer.Number(3, target.Rejected);
            writer.OptionalText(4, target.PauseReason);
            foreach (var stuck in target.Stuck)
            {
                WriteStuck(writer, 5, stuck);
            }

            writer.EndMessage(targetStart);
        }

        foreach (var name in status.FullMissingTargets)
        {
            writer.OptionalText(4, name);
        }

        writer.EndMessage(start);
    }

    public static ServerEventStatus Read(RecordReader reader)
    {
        var status = new ServerEventStatus(LiveTarget: null, Redrives: 0, Targets: []);
        while (reader.Next(out var field))
        {
            switch (field)
            {
                case 1:
                    status = status with { LiveTarget = reader.Text() };
                    break;
                case 2:
                    status = status with { Redrives = reader.Number() };
                    break;
                case 3:
                    status = status with { Targets = status.Targets.Add(ReadTarget(reader.Message())) };
                    break;
                case 4:
                    status = status with { FullMissingTargets = status.FullMissingTargets.Add(reader.Text()) };
                    break;
            }
        }

        return status;
    }

    private static void WriteStuck(RecordWriter writer, int field, StuckEvent stuck)
    {
        var start = writer.BeginMessage(field);
        writer.Number(1, stuck.Sequence);
        writer.Time(2, stuck.FailingSince);
        writer.Text(3, stuck.Reason);
        foreach (var ordinal in stuck.Ordinals)
        {
            // The writer omits a zero.
            writer.Number(4, ordinal + 1);
        }

        writer.EndMessage(start);
    }

    private static StuckEvent ReadStuck(RecordReader reader)
    {
        var stuck = new StuckEvent(Sequence: 0, Ordinals: [], FailingSince: default, Reason: "");
        while (reader.Next(out var field))
        {
            stuck = field switch
            {
                1 => stuck with { Sequence = reader.Number() },
                2 => stuck with { FailingSince = reader.Time() },
                3 => stuck with { Reason = reader.Text() },
                4 => stuck with { Ordinals = stuck.Ordinals.Add(reader.Int32() - 1) },
                _ => stuck,
            };
        }

        return stuck;
    }

    private static EventTargetStatus ReadTarget(RecordReader reader)
    {
        var target = new EventTargetStatus("", Delivered: 0, Rejected: 0, PauseReason: null);
        while (reader.Next(out var field))
        {
            switch (field)
            {
                case 1:
                    target = target with { Name = reader.Text() };
                    break;
                case 2:
                    target = target with { Delivered = reader.Number() };
                    break;
                case 3:
                    target = target with { Rejected = reader.Number() };
                    break;
                case 4:
                    target = target with { PauseReason = reader.Text() };
                    break;
                case 5:
                    target = target with { Stuck = target.Stuck.Add(ReadStuck(reader.Message())) };
                    break;
            }
        }

        return target;
    }
}
