using System.Security.Cryptography;
using System.Text;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>
/// Encrypts the files of a target under its master key (ADR 120). A file is a series of 4 KiB frames, each of which holds the file's salt,
/// ciphertext and a tag, so damage costs only the frames that it hits. Only the last frame is shorter, even if that leaves it empty.
/// </summary>
internal sealed class FileCipher(byte[] masterKey)
{
    public const int FrameBytes = 4096;
    public const int PlainFrameBytes = FrameBytes - OverheadBytes;

    private const int SaltBytes = 16;
    private const int OverheadBytes = SaltBytes + EncryptedLayout.TagBytes;

    public byte[] MasterKey => masterKey;

    public static int StoredLength(int plainLength) =>
        plainLength + (((plainLength / PlainFrameBytes) + 1) * OverheadBytes);

    /// <summary>Converts a stored length. A missing last frame counts as one damaged byte, so that no truncation passes as a whole file.</summary>
    public static long PlainLength(long storedLength)
    {
        var (frames, rest) = Math.DivRem(storedLength, FrameBytes);
        return storedLength == 0 ? 0 : (frames * PlainFrameBytes) + PlainLengthOfFrame((int)rest);
    }

    /// <summary>Encrypts a file into a buffer of its <see cref="StoredLength"/>.</summary>
    public void Encrypt(string name, ReadOnlySpan<byte> content, Span<byte> stored)
    {
        var salt = RandomNumberGenerator.GetBytes(SaltBytes);
        using var cipher = Derive(name, salt);
        for (var number = 0; !stored.IsEmpty; number++)
        {
            var frame = stored[..Math.Min(FrameBytes, stored.Length)];
            var plain = content.Slice(number * PlainFrameBytes, frame.Length - OverheadBytes);
            salt.CopyTo(frame);
            cipher.Encrypt(number, isLast: frame.Length < FrameBytes, plain, frame[SaltBytes..]);
            stored = stored[frame.Length..];
        }
    }

    /// <summary>Decrypts a range of a file, and returns its length. A frame that fails authentication becomes zeros, like an unreadable block.</summary>
    /// <param name="offset">The position of <paramref name="destination"/> in the plain file.</param>
    /// <param name="stored">All frames of that range that the file has.</param>
    public int Decrypt(string name, long offset, ReadOnlySpan<byte> stored, Span<byte> destination)
    {
        Span<byte> scratch = stackalloc byte[PlainFrameBytes];
        var skipped = (int)(offset % PlainFrameBytes);
        var written = 0;
        var isLast = stored.IsEmpty;
        using var frames = new FrameReader(this, name);
        for (var number = offset / PlainFrameBytes; !isLast && written < destination.Length; number++)
        {
            var frame = stored[..Math.Min(FrameBytes, stored.Length)];
            var length = PlainLengthOfFrame(frame.Length);
            var start = Math.Min(skipped, length);
            var count = Math.Min(length - start, destination.Length - written);
            var wanted = destination.Slice(written, count);
            if (count == length)
            {
                frames.Decrypt(number, frame, wanted);
            }
            else
            {
                frames.Decrypt(number, frame, scratch[..length]);
                scratch.Slice(start, count).CopyTo(wanted);
            }

            written += count;
            skipped = 0;
            isLast = frame.Length < FrameBytes;
            stored = stored[frame.Length..];
        }

        return written;
    }

    private static int PlainLengthOfFrame(int frameBytes) =>
        frameBytes < OverheadBytes ? 1 : frameBytes - OverheadBytes;

    // The name keeps a provider from passing off one file as another. A copy may take the place of its original.
    private SegmentCipher Derive(string name, ReadOnlySpan<byte> salt)
    {
        Span<byte> key = stackalloc byte[DataKey.SizeBytes];
        var purpose = Encoding.UTF8.GetBytes($"bleepstore backup file 1\n{BackupLayout.OriginalOf(name)}");
        HKDF.DeriveKey(HashAlgorithmName.SHA256, masterKey, key, salt, purpose);
        return new SegmentCipher(key);
    }

    /// <summary>Decrypts the frames of one file, and derives a key only when the salt changes.</summary>
    private sealed class FrameReader(FileCipher file, string name) : IDisposable
    {
        private readonly byte[] _salt = new byte[SaltBytes];
        private SegmentCipher? _cipher;

        public void Decrypt(long number, ReadOnlySpan<byte> frame, Span<byte> plain)
        {
            if (frame.Length < OverheadBytes)
            {
                plain.Clear();
                return;
            }

            if (_cipher is null || !frame.StartsWith(_salt))
            {
                _cipher?.Dispose();
                frame[..SaltBytes].CopyTo(_salt);
                _cipher = file.Derive(name, _salt);
            }

            _ = _cipher.TryDecrypt(number, isLast: frame.Length < FrameBytes, frame[SaltBytes..], plain);
        }

        public void Dispose() => _cipher?.Dispose();
    }
}
