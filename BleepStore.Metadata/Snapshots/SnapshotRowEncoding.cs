using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Snapshots;

/// <summary>Binary encoding for <see cref="SnapshotRow"/>. Not thread-safe.</summary>
internal sealed class SnapshotRowEncoding
{
    private readonly RecordWriter _record = new();
    private readonly RecordWriter _row = new();

    /// <summary>Encodes a row. The result is valid until the next call.</summary>
    public ReadOnlySpan<byte> Encode(SnapshotRow row)
    {
        var record = EncodeRecord(row.Record);
        _row.Begin();
        _row.Number(1, (int)row.Kind);
        _row.Number(2, row.BucketId);
        _row.Text(3, row.Key);
        _row.Bytes(4, record);
        _row.Bytes(5, row.InlineBody.Span);
        foreach (var (name, value) in row.Properties)
        {
            _row.OptionalText(6, name);
            _row.OptionalText(7, value);
        }

        return _row.Written;
    }

    /// <summary>Decodes a row.</summary>
    /// <exception cref="MetadataFormatException">The data is corrupt or from a newer release.</exception>
    public static SnapshotRow Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = RecordReader.Open(bytes);
        var kind = default(SnapshotRowKind);
        var bucketId = 0L;
        var key = "";
        ReadOnlySpan<byte> record = default;
        var inline = default(ReadOnlyMemory<byte>);
        var properties = SnapshotRow.NoProperties;
        var name = "";
        while (reader.Next(out var field))
        {
            switch (field)
            {
                case 1:
                    kind = (SnapshotRowKind)reader.Int32();
                    break;
                case 2:
                    bucketId = reader.Number();
                    break;
                case 3:
                    key = reader.Text();
                    break;
                case 4:
                    record = reader.Bytes();
                    break;
                case 5:
                    inline = reader.Bytes().ToArray();
                    break;
                case 6:
                    name = reader.Text();
                    break;
                case 7:
                    properties = properties.SetItem(name, reader.Text());
                    break;
            }
        }

        return new SnapshotRow(kind, DecodeRecord(kind, record))
        {
            BucketId = bucketId,
            Key = key,
            InlineBody = inline,
            Properties = properties,
        };
    }

    private ReadOnlySpan<byte> EncodeRecord(object record)
    {
        switch (record)
        {
            case AccountRecord account:
                return AccountRecordEncoding.Encode(_record, account);
            case CredentialRecord credential:
                return CredentialRecordEncoding.Encode(_record, credential);
            case IdentityRecord identity:
                return IdentityRecordEncoding.Encode(_record, identity);
            case BucketRecord bucket:
                return BucketRecordEncoding.Encode(_record, bucket);
            case ObjectRecord version:
                return ObjectRecordEncoding.Encode(_record, version);
            case UploadRecord upload:
                return UploadRecordEncoding.Encode(_record, upload);
            case PartRecord part:
                return PartRecordEncoding.Encode(_record, part);
            case ManifestChunk chunk:
                return ManifestChunkEncoding.Encode(_record, chunk);
            case CompletedUploadRecord completed:
                return CompletedUploadRecordEncoding.Encode(_record, completed);
            case StoreKeyRecord key:
                _record.Begin();
                _record.Number(1, key.Id);
                _record.Bytes(2, key.WrappedKey.Span);
                return _record.Written;
            case SnapshotNumbers numbers:
                _record.Begin();
                _record.Number(1, numbers.LastOrder);
                _record.Number(2, numbers.LastBucketId);
                return _record.Written;
            default:
                throw new ArgumentException(
                    $"Unsupported snapshot record type: {record.GetType().Name}.",
                    nameof(record)
                );
        }
    }

    private static object DecodeRecord(SnapshotRowKind kind, ReadOnlySpan<byte> record) =>
        kind switch
        {
            SnapshotRowKind.Account => AccountRecordEncoding.Decode(record),
            SnapshotRowKind.Credential => CredentialRecordEncoding.Decode(record),
            SnapshotRowKind.Identity => IdentityRecordEncoding.Decode(record),
            SnapshotRowKind.StoreKey => DecodeStoreKey(record),
            SnapshotRowKind.Bucket => BucketRecordEncoding.Decode(record),
            SnapshotRowKind.CurrentObject or SnapshotRowKind.Version => ObjectRecordEncoding.Decode(record),
            SnapshotRowKind.Upload => UploadRecordEncoding.Decode(record),
            SnapshotRowKind.Part => PartRecordEncoding.Decode(record),
            SnapshotRowKind.ManifestChunk => ManifestChunkEncoding.Decode(record),
            SnapshotRowKind.CompletedUpload => CompletedUploadRecordEncoding.Decode(record),
            SnapshotRowKind.Numbers => DecodeNumbers(record),
            _ => throw new MetadataFormatException($"The snapshot contains row kind {(int)kind} from a newer release."),
        };

    private static StoreKeyRecord DecodeStoreKey(ReadOnlySpan<byte> record)
    {
        var reader = RecordReader.Open(record);
        var id = 0;
        var wrapped = Array.Empty<byte>();
        while (reader.Next(out var field))
        {
            switch (field)
            {
                case 1:
                    id = reader.Int32();
                    break;
                case 2:
                    wrapped = reader.Bytes().ToArray();
                    break;
            }
        }

        return new StoreKeyRecord(id, wrapped);
    }

    private static SnapshotNumbers DecodeNumbers(ReadOnlySpan<byte> record)
    {
        var reader = RecordReader.Open(record);
        var order = 0L;
        var bucketId = 0L;
        while (reader.Next(out var field))
        {
            switch (field)
            {
                case 1:
                    order = reader.Number();
                    break;
                case 2:
                    bucketId = reader.Number();
                    break;
            }
        }

        return new SnapshotNumbers(order, bucketId);
    }
}
