using System.Text.Json;

namespace BleepStore.Storage.Local;

/// <summary>
/// The content of <c>store.json</c>: the ID of the store that owns the storage, and the highest boot number recorded so far. Each
/// server start gets a higher boot number. Before a server writes any blobs, it records its own boot number, unless a higher one is already
/// recorded.
/// </summary>
internal sealed record StoreIdentity(string StoreId, uint HighestBoot)
{
    public const int StoreIdLength = 32;

    private const int Format = 1;
    private const string FormatName = "format";
    private const string StoreIdName = "storeId";
    private const string HighestBootName = "highestBoot";

    public static bool IsStoreId(string text) =>
        text.Length == StoreIdLength && text.All(static c => c is (>= '0' and <= '9') or (>= 'a' and <= 'f'));

    /// <summary>Parses the output of <see cref="ToBytes"/>.</summary>
    /// <exception cref="InvalidDataException">The file is corrupt or from a newer release.</exception>
    public static StoreIdentity Parse(ReadOnlyMemory<byte> bytes, string path)
    {
        try
        {
            using var document = JsonDocument.Parse(bytes);
            var root = document.RootElement;
            if (root.GetProperty(FormatName).GetInt32() != Format)
            {
                throw new InvalidDataException($"{path} was written by a newer release.");
            }

            string storeId = root.GetProperty(StoreIdName).GetString() ?? "";
            return IsStoreId(storeId)
                ? new StoreIdentity(storeId, root.GetProperty(HighestBootName).GetUInt32())
                : throw new InvalidDataException($"{path} is corrupt: its store id is not 32 hex digits.");
        }
        catch (Exception exception)
            when (exception is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new InvalidDataException($"{path} is corrupt: {exception.Message}", exception);
        }
    }

    public byte[] ToBytes()
    {
        using var bytes = new MemoryStream();
        using (var writer = new Utf8JsonWriter(bytes))
        {
            writer.WriteStartObject();
            writer.WriteNumber(FormatName, Format);
            writer.WriteString(StoreIdName, StoreId);
            writer.WriteNumber(HighestBootName, HighestBoot);
            writer.WriteEndObject();
        }

        bytes.WriteByte((byte)'\n');
        return bytes.ToArray();
    }
}

/// <summary>Thrown when the storage root and the metadata belong to different stores.</summary>
/// <param name="root">The storage root.</param>
/// <param name="storeId">The store id found in the storage root.</param>
/// <param name="expected">The store id of the metadata.</param>
internal sealed class ForeignStoreException(string root, string storeId, string expected)
    : IOException(
        $"The storage root {root} belongs to store {storeId}, but the metadata belongs to store {expected}. "
            + "Check both locations in the configuration. "
            + "If the metadata was missing, an empty database has just been created in its place."
    )
{
    /// <summary>The store id found in the storage root.</summary>
    public string StoreId { get; } = storeId;
}
