using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Cosmos;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;
using BleepStore.Tests.Support.Golden;

namespace BleepStore.Tests.Metadata;

/// <summary>
/// Pins record encodings, enum values and command names so that stored data stays readable.
/// </summary>
public sealed class RecordEncodingTests
{
    private static readonly RecordWriter Writer = new();

    [Fact]
    public void The_bytes_of_every_record_are_those_of_the_golden_file()
    {
        var lines = Encoded().Select(pair => $"{pair.Name} {pair.Hex}").ToList();

        GoldenFile.ShouldMatch("metadata-records.txt", string.Join('\n', lines) + "\n");
    }

    [Fact]
    public void Every_record_reads_back_as_it_was_written()
    {
        foreach (var (name, hex, again) in Encoded())
        {
            again(Convert.FromHexString(hex)).ShouldBe(hex, name);
        }
    }

    [Fact]
    public void Policy_versions_survive_the_JSON_form_that_exports_use()
    {
        var json = System.Text.Json.JsonSerializer.Serialize(
            RecordSamples.Policy,
            RecordJsonContext.Default.IdentityRecord
        );

        var read = System.Text.Json.JsonSerializer.Deserialize(json, RecordJsonContext.Default.IdentityRecord)!;

        Describe.Identity(read).ShouldBe(Describe.Identity(RecordSamples.Policy));
    }

    [Fact]
    public void Unsent_and_relayed_changes_survive_in_a_version_and_in_a_task()
    {
        var whole = new ReplicaCopy("destination", ReplicationStatus.Pending, Change: 7);
        var changes = VersionAttributes.Tags | VersionAttributes.Hold;
        ReplicaCopy[] copies =
        [
            whole,
            whole with
            {
                Changes = VersionAttributes.None,
            },
            whole with
            {
                Changes = changes,
                Relayed = VersionAttributes.Hold,
            },
        ];
        var task = new ReplicationTask(ReplicationTaskKind.Recheck, 7, DateTimeOffset.UnixEpoch, "key", 1, "v1");
        foreach (var copy in copies)
        {
            var bytes = ObjectRecordEncoding.Encode(Writer, ReplicationState.With(RecordSamples.Object, copy));

            ObjectRecordEncoding.Decode(bytes).Replication!.Find(copy.DestinationId).ShouldBe(copy);
            ReplicationTask.Parse((task with { Copy = copy }).Format()).Copy.ShouldBe(copy);
        }
    }

    [Fact]
    public void Fields_of_a_later_release_are_skipped_and_absent_ones_have_their_defaults()
    {
        Writer.Begin();
        Writer.Number(90, -5);
        Writer.Text(1, "key");
        Writer.Text(91, new string('x', 300));
        var nested = Writer.BeginMessage(12);
        Writer.Text(1, "owner");
        Writer.Number(50, long.MinValue);
        Writer.EndMessage(nested);
        Writer.Bytes(92, new byte[5]);

        var record = ObjectRecordEncoding.Decode(Writer.Written);

        (
            record.Key,
            record.Acl.OwnerId,
            record.StorageClass,
            record.VersionId,
            record.IsNull,
            record.UploadId
        ).ShouldBe(("key", "owner", "STANDARD", "null", true, null));
        CredentialRecordEncoding.Decode(Writer.Begin().Written).Active.ShouldBeTrue();
    }

    [Fact]
    public void A_record_of_a_newer_format_is_rejected_by_name()
    {
        var bytes = ObjectRecordEncoding.Encode(Writer, RecordSamples.Object).ToArray();
        bytes[0] = 3;

        Should
            .Throw<MetadataFormatException>(() => ObjectRecordEncoding.Decode(bytes))
            .Message.ShouldContain("format 3 from a newer release");
    }

    [Fact]
    public void A_truncated_record_is_never_read_past_its_end()
    {
        var whole = ObjectRecordEncoding.Encode(Writer, RecordSamples.Object).ToArray();
        for (var length = 0; length < whole.Length; length++)
        {
            try
            {
                ObjectRecordEncoding.Decode(whole.AsSpan(0, length));
            }
            catch (MetadataFormatException)
            {
                // Reported as corruption.
            }
        }
    }

    [Fact]
    public void A_record_with_a_flipped_bit_is_read_or_reported_as_corrupt()
    {
        var whole = ObjectRecordEncoding.Encode(Writer, RecordSamples.Object).ToArray();
        var told = 0;
        for (var bit = 0; bit < 8 * whole.Length; bit++)
        {
            var bytes = whole.ToArray();
            bytes[bit / 8] ^= (byte)(1 << (bit % 8));
            try
            {
                ObjectRecordEncoding.Decode(bytes);
            }
            catch (MetadataFormatException)
            {
                told++;
            }
        }

        told.ShouldBeGreaterThan(whole.Length);
    }

    [Fact]
    public void Long_messages_and_extreme_numbers_survive()
    {
        var record = RecordSamples.Object with
        {
            Key = new string('\u20AC', 341),
            Order = long.MaxValue,
            Size = long.MinValue,
            LastModified = DateTimeOffset.MaxValue.ToUniversalTime(),
            UserMetadata = [new(new string('n', 127), new string('v', 20_000))],
            Checksum = null,
        };

        var read = ObjectRecordEncoding.Decode(ObjectRecordEncoding.Encode(Writer, record).ToArray());

        Describe.Record(read).ShouldBe(Describe.Record(record));
        (read.Key, read.Order, read.Size, read.LastModified).ShouldBe(
            (record.Key, record.Order, record.Size, record.LastModified)
        );
        read.UserMetadata.ShouldBe(record.UserMetadata);
    }

    [Theory]
    [InlineData("8180808010" + "01")]
    [InlineData("01" + "80808080808080808001")]
    public void A_part_number_or_size_that_overflows_is_rejected(string part)
    {
        var writer = new RecordWriter();
        writer.Begin();
        writer.Bytes(4, Convert.FromHexString(part));

        Should.Throw<MetadataFormatException>(() => ManifestChunkEncoding.Decode(writer.Written));
    }

    [Fact]
    public void A_Cosmos_transaction_in_an_unknown_state_is_rejected()
    {
        var item = new Item(TransactionRecord.NewKey(DateTimeOffset.UnixEpoch), new byte[] { 200 });

        Should.Throw<RowStoreException>(() => TransactionRecord.Decode(item));
    }

    [Fact]
    public void Enum_numbers_and_command_names_are_those_of_the_golden_file()
    {
        var assembly = typeof(IMetadataStore).Assembly;
        Type[] enums =
        [
            typeof(AclPermission),
            typeof(CredentialOrigin),
            typeof(EncryptionMode),
            typeof(GarbageKind),
            typeof(GranteeKind),
            typeof(IdentityKind),
            typeof(SegmentKind),
            typeof(VersioningState),
            typeof(WriteStatus),
        ];
        var numbers = enums.SelectMany(type =>
            Enum.GetNames(type)
                .Select(name =>
                    $"{type.Name}.{name} {Convert.ToInt32(Enum.Parse(type, name), CultureInfo.InvariantCulture)}"
                )
        );
        var commands = assembly
            .GetTypes()
            .Where(type => IsCommand(type) && !type.IsAbstract)
            .Select(type => "command " + type.Name)
            .Order(StringComparer.Ordinal);

        GoldenFile.ShouldMatch("metadata-names.txt", string.Join('\n', [.. numbers, .. commands]) + "\n");
    }

    private static bool IsCommand(Type type) =>
        type.BaseType is { } parent && (parent.Name == typeof(MetadataCommand<>).Name || IsCommand(parent));

    private static List<(string Name, string Hex, Func<byte[], string> Again)> Encoded() =>
        [
            ("Segment", Hex(SegmentEncoding.Encode(Writer, RecordSamples.Segment)), bytes =>
                Hex(SegmentEncoding.Encode(Writer, SegmentEncoding.Decode(bytes)))
            ),
            ("ObjectRecord", Hex(ObjectRecordEncoding.Encode(Writer, RecordSamples.Object)), bytes =>
                Hex(ObjectRecordEncoding.Encode(Writer, ObjectRecordEncoding.Decode(bytes)))
            ),
            ("BucketRecord", Hex(BucketRecordEncoding.Encode(Writer, RecordSamples.Bucket)), bytes =>
                Hex(BucketRecordEncoding.Encode(Writer, BucketRecordEncoding.Decode(bytes)))
            ),
            ("UploadRecord", Hex(UploadRecordEncoding.Encode(Writer, RecordSamples.Upload)), bytes =>
                Hex(UploadRecordEncoding.Encode(Writer, UploadRecordEncoding.Decode(bytes)))
            ),
            ("PartRecord", Hex(PartRecordEncoding.Encode(Writer, RecordSamples.Part)), bytes =>
                Hex(PartRecordEncoding.Encode(Writer, PartRecordEncoding.Decode(bytes)))
            ),
            ("ManifestChunk", Hex(ManifestChunkEncoding.Encode(Writer, RecordSamples.Chunk)), bytes =>
                Hex(ManifestChunkEncoding.Encode(Writer, ManifestChunkEncoding.Decode(bytes)))
            ),
            ("AccountRecord", Hex(AccountRecordEncoding.Encode(Writer, RecordSamples.Account)), bytes =>
                Hex(AccountRecordEncoding.Encode(Writer, AccountRecordEncoding.Decode(bytes)))
            ),
            ("CredentialRecord", Hex(CredentialRecordEncoding.Encode(Writer, RecordSamples.Credential)), bytes =>
                Hex(CredentialRecordEncoding.Encode(Writer, CredentialRecordEncoding.Decode(bytes)))
            ),
            ("IdentityRecord", Hex(IdentityRecordEncoding.Encode(Writer, RecordSamples.Identity)), bytes =>
                Hex(IdentityRecordEncoding.Encode(Writer, IdentityRecordEncoding.Decode(bytes)))
            ),
            (
                "IdentityRecord of a provider",
                Hex(IdentityRecordEncoding.Encode(Writer, RecordSamples.Provider)),
                bytes => Hex(IdentityRecordEncoding.Encode(Writer, IdentityRecordEncoding.Decode(bytes)))
            ),
            ("IdentityRecord of a policy", Hex(IdentityRecordEncoding.Encode(Writer, RecordSamples.Policy)), bytes =>
                Hex(IdentityRecordEncoding.Encode(Writer, IdentityRecordEncoding.Decode(bytes)))
            ),
            ("GarbageEntry", Hex(GarbageEntryEncoding.Encode(Writer, RecordSamples.Garbage)), bytes =>
                Hex(GarbageEntryEncoding.Encode(Writer, GarbageEntryEncoding.Decode(bytes, 5, 6)))
            ),
            ("DeadLetter", Hex(DeadLetterEncoding.Encode(Writer, RecordSamples.Letter)), bytes =>
                Hex(DeadLetterEncoding.Encode(Writer, DeadLetterEncoding.Decode(bytes, 5, 6)))
            ),
            ("OutboxEvent", Hex(OutboxEventEncoding.Encode(Writer, RecordSamples.Event)), bytes =>
                Hex(OutboxEventEncoding.Encode(Writer, OutboxEventEncoding.Decode(bytes, 5, 6)))
            ),
            ("WriteOutcome", Hex(WriteOutcomeEncoding.Encode(Writer, RecordSamples.Outcome)), bytes =>
                Hex(WriteOutcomeEncoding.Encode(Writer, WriteOutcomeEncoding.Decode(bytes)))
            ),
            (
                "CompletedUploadRecord",
                Hex(CompletedUploadRecordEncoding.Encode(Writer, RecordSamples.Completed)),
                bytes => Hex(CompletedUploadRecordEncoding.Encode(Writer, CompletedUploadRecordEncoding.Decode(bytes)))
            ),
            ("LifecyclePlace", Hex(LifecyclePlaceEncoding.Encode(Writer, RecordSamples.Place)), bytes =>
                Hex(LifecyclePlaceEncoding.Encode(Writer, LifecyclePlaceEncoding.Decode(bytes)))
            ),
        ];

    private static string Hex(ReadOnlySpan<byte> bytes) => Convert.ToHexStringLower(bytes);
}
