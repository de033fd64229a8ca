using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.RecordEncoding;

/// <summary>Binary encoding for <see cref="ServerRecord"/>.</summary>
internal static class ServerRecordEncoding
{
    public static ReadOnlySpan<byte> Encode(RecordWriter writer, ServerRecord record)
    {
        writer.Begin();
        writer.Number(1, record.Boot);
        writer.Text(2, record.Name);
        writer.Time(3, record.StartedAt);
        writer.Number(4, record.Beat);
        writer.Flag(5, record.IsLeader);
        writer.Number(6, record.OldestSequence);
        foreach (var blob in record.HeldBlobs)
        {
            writer.Id(7, blob);
        }

        foreach (var upload in record.HeldUploads)
        {
            writer.OptionalText(8, upload);
        }

        writer.Number(9, record.ProcessId);
        writer.Number(30, record.FeatureLevel);
        writer.Number(31, record.ReplicationChanges);
        writer.OptionalText(10, record.Node);
        writer.Number(11, record.Lease.Ticks);
        writer.Number(12, (int)record.Impairments);
        writer.OptionalText(15, record.RootKeyIds);
        writer.OptionalText(16, record.Tiers);
        ServerEventStatusEncoding.Write(writer, 20, record.Events);
        writer.Number(40, record.SettingsStamp);
        writer.OptionalText(41, record.SettingHashes);
        foreach (var job in record.Jobs ?? [])
        {
            JobStatusEncoding.Write(writer, 42, job);
        }

        writer.OptionalText(43, record.TraceUrl);
        writer.OptionalText(50, record.Report);
        writer.Flag(51, record.IsCalm);
        return writer.Written;
    }

    public static ServerRecord Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = RecordReader.Open(bytes);
        var record = new ServerRecord { Boot = 0 };
        ImmutableArray<UInt128>.Builder? blobs = null;
        ImmutableArray<string>.Builder? uploads = null;
        while (reader.Next(out var field))
        {
            switch (field)
            {
                case 1:
                    record = record with { Boot = (uint)reader.Number() };
                    break;
                case 2:
                    record = record with { Name = reader.Text() };
                    break;
                case 3:
                    record = record with { StartedAt = reader.Time() };
                    break;
                case 4:
                    record = record with { Beat = reader.Number() };
                    break;
                case 5:
                    record = record with { IsLeader = reader.Flag() };
                    break;
                case 6:
                    record = record with { OldestSequence = reader.Number() };
                    break;
                case 7:
                    ContentEncoding.Add(ref blobs, reader.Id());
                    break;
                case 8:
                    ContentEncoding.Add(ref uploads, reader.Text());
                    break;
                case 9:
                    record = record with { ProcessId = reader.Int32() };
                    break;
                case 10:
                    record = record with { Node = reader.Text() };
                    break;
                case 11:
                    record = record with { Lease = TimeSpan.FromTicks(reader.Number()) };
                    break;
                case 12:
                    record = record with { Impairments = (Impairments)reader.Int32() };
                    break;
                case 15:
                    record = record with { RootKeyIds = reader.Text() };
                    break;
                case 16:
                    record = record with { Tiers = reader.Text() };
                    break;
                case 20:
                    record = record with { Events = ServerEventStatusEncoding.Read(reader.Message()) };
                    break;
                case 30:
                    record = record with { FeatureLevel = reader.Int32() };
                    break;
                case 31:
                    record = record with { ReplicationChanges = reader.Number() };
                    break;
                case 40:
                    record = record with { SettingsStamp = reader.Number() };
                    break;
                case 41:
                    record = record with { SettingHashes = reader.Text() };
                    break;
                case 42:
                    record = record with { Jobs = [.. record.Jobs ?? [], JobStatusEncoding.Read(reader.Message())] };
                    break;
                case 43:
                    record = record with { TraceUrl = reader.Text() };
                    break;
                case 50:
                    record = record with { Report = reader.Text() };
                    break;
                case 51:
                    record = record with { IsCalm = reader.Flag() };
                    break;
            }
        }

        return record with
        {
            HeldBlobs = ContentEncoding.Finish(blobs),
            HeldUploads = ContentEncoding.Finish(uploads),
        };
    }
}
