using BleepStore.Metadata.Records;
using BleepStore.Minio.Drives.Formats;

namespace BleepStore.Minio.Drives;

/// <summary>A drive that holds a version.</summary>
/// <param name="Position">The drive's position in its erasure set.</param>
/// <param name="WrittenAt">The modification time of the <c>xl.meta</c> that was read.</param>
/// <param name="Inline">The place of the shard in that file. Its length is 0 if it is not there.</param>
internal sealed record VersionHolder(Drive Drive, int Position, DateTime WrittenAt, (long Offset, long Length) Inline);

/// <summary>A version and the drives that agree on it.</summary>
/// <param name="Directory">The object's directory on each drive.</param>
/// <param name="Problem">Why the version cannot be read, or null.</param>
internal sealed record DriveVersion(
    string Directory,
    XlVersion Metadata,
    List<VersionHolder> Holders,
    string? Problem = null
)
{
    public bool IsDeleteMarker => Metadata.Layout is null && Problem is null;

    /// <summary>Stands for the unknown versions of an object key, so that the import reports the key instead of omitting it.</summary>
    public static DriveVersion Unknown(string directory, string problem) =>
        new(directory, new XlVersion(ObjectRecord.NullVersion, 0, null, [], []), [], problem);

    /// <summary>Verifies that no drive has replaced or removed the metadata.</summary>
    /// <exception cref="InvalidDataException">The metadata changed after it was read.</exception>
    public void RequireUnchanged()
    {
        foreach (var holder in Holders)
        {
            if (!Drive.IsUnchanged(Path.Join(holder.Drive.Root, Directory, XlMeta.FileName), holder.WrittenAt))
            {
                throw new InvalidDataException(
                    $"It changed on {holder.Drive.Root} while it was read. Make sure that MinIO is stopped, and run the command again."
                );
            }
        }
    }
}
