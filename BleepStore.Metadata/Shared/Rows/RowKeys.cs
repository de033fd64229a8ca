using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared.Lanes;

namespace BleepStore.Metadata.Shared.Rows;

/// <summary>The row type, stored as the first byte of the key. The numeric values are persisted.</summary>
internal enum RowKind : byte
{
    Bucket = 0x10,
    Counters = 0x11,
    Object = 0x20,
    Version = 0x21,

    /// <summary>
    /// Maps a version ID to the version's order, which is the timestamp that sorts a key's versions. Most version IDs contain the order.
    /// This row exists only for those that do not, such as the ID "null".
    /// </summary>
    VersionOrder = 0x22,
    Upload = 0x23,

    /// <summary>Indexes open uploads by start time.</summary>
    UploadByStart = 0x24,
    Part = 0x25,
    ManifestChunk = 0x26,
    CompletedUpload = 0x27,
    CompletedByTime = 0x28,
    Operation = 0x29,
    OperationByOrder = 0x2A,
    BlobOwner = 0x2B,
    InlineBody = 0x2C,
    Garbage = 0x30,
    Event = 0x31,
    DeadLetter = 0x32,
    Account = 0x40,
    Credential = 0x41,
    Identity = 0x42,
    StoreKey = 0x43,
    LifecyclePlace = 0x44,
    Boot = 0x45,
    Server = 0x46,
    Property = 0x47,

    /// <summary>The log of changed keys, written while a <see cref="RowCopier"/> is active.</summary>
    Copied = 0x50,

    /// <summary>The single row of rarely changed store-wide state.</summary>
    Control = 0x60,

    /// <summary>The state of one writing process. Every commit of that process rewrites this row.</summary>
    Lane = 0x61,

    /// <summary>An optimistic lock. A hash assigns each object key to one of these rows.</summary>
    Guard = 0x62,
}

/// <summary>
/// Builds order-preserving row keys. Numbers are 8 bytes, big-endian. If a string is not the last component of a key, each 0x00 in it is
/// escaped as 0x00 0xFF, and 0x00 0x01 terminates it. Rows therefore sort by that string before they sort by the later components.
/// </summary>
internal static class RowKeys
{
    private const int NumberBytes = sizeof(long);

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _buffer;

    public static RowKey PoolEpoch { get; } = Property(PoolRows.Epoch);

    public static RowKey OpenDisks { get; } = Property(PoolRows.OpenDisks);

    /// <summary>Returns whether rows of this kind are scoped to a bucket.</summary>
    public static bool BelongsToBucket(RowKind kind) =>
        kind is RowKind.Object or RowKind.Version or RowKind.VersionOrder or RowKind.Upload;

    /// <summary>
    /// Returns whether the row is versioned, which means that commits can have a <see cref="RowCondition"/> on it. Every write of a
    /// versioned row is conditional. The row is never deleted and never has the same value twice.
    /// </summary>
    public static bool IsVersioned(RowKey key) =>
        (RowKind)key.Bytes[0] is RowKind.Control or RowKind.Lane or RowKind.Guard;

    /// <summary>Returns whether a commit changes any row that a heartbeat does not.</summary>
    public static bool ExceedHeartbeat(IEnumerable<KeyValuePair<RowKey, RowChange>> changes) =>
        changes.Any(static change =>
            (RowKind)change.Key.Bytes[0] is not (RowKind.Server or RowKind.Lane or RowKind.Guard)
        );

    public static RowKey Control() => First(RowKind.Control);

    public static RowKey Lane(int number) => Begin(RowKind.Lane).Number(number).Build();

    public static RowKey Guard(int number) => Begin(RowKind.Guard).Number(number).Build();

    public static RowKey First(RowKind kind) => Begin(kind).Build();

    public static RowKey End(RowKind kind) => First(kind + 1);

    /// <summary>Returns true if a range lists rows that can each hold megabytes of documents, so that a page needs a size limit.</summary>
    public static bool ListsDocuments(RowKey from, RowKey to) =>
        from.Bytes is [var kind, ..]
        && (RowKind)kind is RowKind.Bucket or RowKind.Credential or RowKind.Identity
        && to.CompareTo(End((RowKind)kind)) <= 0;

    public static RowKey Bucket(string name) => Begin(RowKind.Bucket).Last(name).Build();

    public static RowKey Counters(long bucketId) => Begin(RowKind.Counters).Number(bucketId).Build();

    /// <summary>
    /// Builds the key of the row that holds one writing process's changes to a bucket's counters. These rows sort directly after the
    /// bucket's base row, <see cref="Counters(long)"/>.
    /// </summary>
    public static RowKey Counters(long bucketId, int lane) =>
        Begin(RowKind.Counters).Number(bucketId).Number(lane).Build();

    public static RowKey Object(long bucketId, string key) => Begin(RowKind.Object).Number(bucketId).Last(key).Build();

    /// <summary>Builds the key of a version row. Newer versions of an object sort first.</summary>
    public static RowKey Version(long bucketId, string key, long order) =>
        Begin(RowKind.Version).Number(bucketId).Text(key).Number(~order).Build();

    public static RowKey VersionOrder(long bucketId, string key, string versionId) =>
        Begin(RowKind.VersionOrder).Number(bucketId).Text(key).Last(versionId).Build();

    public static RowKey Upload(long bucketId, string key, string uploadId) =>
        Begin(RowKind.Upload).Number(bucketId).Text(key).Last(uploadId).Build();

    public static RowKey UploadByStart(long ticks, string uploadId) =>
        Begin(RowKind.UploadByStart).Number(ticks).Last(uploadId).Build();

    public static RowKey Part(string uploadId, int number) => Begin(RowKind.Part).Text(uploadId).Number(number).Build();

    public static RowKey ManifestChunk(string uploadId, int chunk) =>
        Begin(RowKind.ManifestChunk).Text(uploadId).Number(chunk).Build();

    public static RowKey CompletedUpload(string uploadId) => Begin(RowKind.CompletedUpload).Last(uploadId).Build();

    public static RowKey CompletedByTime(long ticks, string uploadId) =>
        Begin(RowKind.CompletedByTime).Number(ticks).Last(uploadId).Build();

    public static RowKey Operation(ReadOnlySpan<byte> id) => Begin(RowKind.Operation).Bytes(id).Build();

    public static RowKey OperationByOrder(long order, ReadOnlySpan<byte> id) =>
        Begin(RowKind.OperationByOrder).Number(order).Bytes(id).Build();

    public static RowKey BlobOwner(UInt128 blobId) => Begin(RowKind.BlobOwner).Id(blobId).Build();

    public static RowKey InlineBody(UInt128 blobId) => Begin(RowKind.InlineBody).Id(blobId).Build();

    /// <summary>Builds the key of a row that sorts by its command's sequence number, and then by its index within that command.</summary>
    public static RowKey Sequenced(RowKind kind, long sequence, int ordinal) =>
        Begin(kind).Number(sequence).Number(ordinal).Build();

    public static RowKey Account(string id) => Begin(RowKind.Account).Last(id).Build();

    public static RowKey Credential(string accessKey) => Begin(RowKind.Credential).Last(accessKey).Build();

    /// <summary>Builds the key of an account's user, group, role or policy.</summary>
    /// <param name="name">The name normalized by <see cref="IdentityRecord.KeyOf"/>, or empty for the start of the range.</param>
    public static RowKey Identity(string accountId, IdentityKind kind, string name) =>
        Begin(RowKind.Identity).Text(accountId).Number((int)kind).Last(name).Build();

    public static RowKey StoreKey(int id) => Begin(RowKind.StoreKey).Number(id).Build();

    public static RowKey Property(string name) => Begin(RowKind.Property).Last(name).Build();

    public static RowKey LifecyclePlace() => First(RowKind.LifecyclePlace);

    /// <summary>Builds the key of a node's startup record. Later startups sort first.</summary>
    public static RowKey Boot(uint node, uint boot) => Begin(RowKind.Boot).Number(node).Number(~(long)boot).Build();

    public static RowKey Server(uint boot) => Begin(RowKind.Server).Number(boot).Build();

    /// <summary>Builds the row key prefix for a bucket and an optional object key prefix.</summary>
    public static RowKey OfBucket(RowKind kind, long bucketId, string prefix = "") =>
        kind == RowKind.Object
            ? Begin(kind).Number(bucketId).Last(prefix).Build()
            : Begin(kind).Number(bucketId).Escaped(prefix).Build();

    /// <summary>Builds the row key prefix for all versions or uploads of one object key.</summary>
    public static RowKey OfKey(RowKind kind, long bucketId, string key) =>
        Begin(kind).Number(bucketId).Text(key).Build();

    /// <summary>Reads the numeric component at the given index after the kind byte.</summary>
    public static long NumberOf(RowKey key, int index = 0) =>
        BinaryPrimitives.ReadInt64BigEndian(key.Bytes.AsSpan(1 + (index * NumberBytes)));

    /// <summary>
    /// Returns the lane number in the key of a counters row. That number identifies the process that writes the row (see
    /// <see cref="LaneRow"/>). Returns null for the bucket's base row, which belongs to no process.
    /// </summary>
    public static int? LaneOf(RowKey counters) =>
        counters.Bytes.Length > 1 + NumberBytes ? (int)NumberOf(counters, index: 1) : null;

    /// <summary>Reads the id that follows the kind byte.</summary>
    public static UInt128 IdOf(RowKey key) => BinaryPrimitives.ReadUInt128BigEndian(key.Bytes.AsSpan(1));

    /// <summary>Extracts the object key from an object, version or upload row key.</summary>
    public static string KeyOf(RowKey key)
    {
        var bytes = key.Bytes.AsSpan(1 + NumberBytes);
        if ((RowKind)key.Bytes[0] == RowKind.Object)
        {
            return Encoding.UTF8.GetString(bytes);
        }

        var end = EndOfText(bytes);
        var text = bytes[..end];
        if (!text.Contains((byte)0))
        {
            return Encoding.UTF8.GetString(text);
        }

        var plain = new List<byte>(text.Length);
        for (var i = 0; i < text.Length; i++)
        {
            plain.Add(text[i]);
            i += text[i] == 0 ? 1 : 0;
        }

        return Encoding.UTF8.GetString([.. plain]);
    }

    private static int EndOfText(ReadOnlySpan<byte> bytes)
    {
        for (var i = 0; i < bytes.Length - 1; i++)
        {
            if (bytes[i] == 0 && bytes[i + 1] != byte.MaxValue)
            {
                return i;
            }

            i += bytes[i] == 0 ? 1 : 0;
        }

        return bytes.Length;
    }

    private static Builder Begin(RowKind kind)
    {
        var buffer = _buffer ??= new ArrayBufferWriter<byte>(256);
        buffer.ResetWrittenCount();
        buffer.GetSpan(1)[0] = (byte)kind;
        buffer.Advance(1);
        return new Builder(buffer);
    }

    private readonly struct Builder(ArrayBufferWriter<byte> buffer)
    {
        public Builder Number(long value)
        {
            BinaryPrimitives.WriteInt64BigEndian(buffer.GetSpan(NumberBytes), value);
            buffer.Advance(NumberBytes);
            return this;
        }

        public Builder Id(UInt128 value)
        {
            BinaryPrimitives.WriteUInt128BigEndian(buffer.GetSpan(16), value);
            buffer.Advance(16);
            return this;
        }

        public Builder Bytes(ReadOnlySpan<byte> value)
        {
            buffer.Write(value);
            return this;
        }

        /// <summary>Appends the final string component, without escaping.</summary>
        public Builder Last(string text)
        {
            Encoding.UTF8.GetBytes(text, buffer);
            return this;
        }

        /// <summary>Appends an escaped, terminated string.</summary>
        public Builder Text(string text) => Escaped(text).Bytes([0, 1]);

        /// <summary>Appends an escaped string without its terminator, for prefix scans.</summary>
        public Builder Escaped(string text)
        {
            if (!text.Contains('\0', StringComparison.Ordinal))
            {
                return Last(text);
            }

            foreach (var b in Encoding.UTF8.GetBytes(text))
            {
                _ = b == 0 ? Bytes([0, byte.MaxValue]) : Bytes([b]);
            }

            return this;
        }

        public RowKey Build() => new(buffer.WrittenSpan.ToArray());
    }
}
