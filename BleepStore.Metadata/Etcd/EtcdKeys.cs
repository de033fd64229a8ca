using BleepStore.Metadata.Etcd.Api;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using Google.Protobuf;

namespace BleepStore.Metadata.Etcd;

/// <summary>Maps row keys to etcd keys under a store's prefix.</summary>
internal sealed class EtcdKeys(string prefix)
{
    private const string RowsPrefix = "rows/";

    private readonly byte[] _rows = [.. ByteString.CopyFromUtf8(prefix + RowsPrefix)];

    public ByteString Head { get; } = ByteString.CopyFromUtf8(prefix + "head");

    public ByteString FirstRow { get; } = ByteString.CopyFromUtf8(prefix + RowsPrefix);

    /// <summary>The exclusive upper bound of all row keys.</summary>
    public ByteString EndOfRows { get; } = ByteString.CopyFromUtf8(prefix + "rows0");

    public ByteString Of(RowKey key) => UnsafeByteOperations.UnsafeWrap((byte[])[.. _rows, .. key.Bytes]);

    /// <summary>Returns the immediate successor of a key.</summary>
    public static ByteString After(ByteString key) => UnsafeByteOperations.UnsafeWrap((byte[])[.. key.Span, 0]);

    /// <summary>Strips the prefix from an etcd key.</summary>
    public ReadOnlyMemory<byte> NameOf(ByteString key) => key.Memory[_rows.Length..];

    public StoredRow ToRow(KeyValue row) => new(new RowKey(NameOf(row.Key).ToArray()), row.Value.Memory);
}
