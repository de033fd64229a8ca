using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;

namespace BleepStore.S3.Authentication.Forms;

/// <summary>
/// Streams the file in a form upload. Before it reports the end of the file, this stream validates the rest of the form. If the form is
/// truncated or has a second file, the read throws and nothing is stored.
/// </summary>
internal sealed class FormFile(MultipartBody body) : ReadOnlyStream
{
    private bool _isAtEnd;

    /// <inheritdoc/>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_isAtEnd || buffer.IsEmpty)
        {
            return 0;
        }

        var count = await body.ReadAsync(buffer, cancellationToken);
        if (count > 0)
        {
            return count;
        }

        // As in S3, fields after the file are ignored.
        while (await body.NextPartAsync(cancellationToken) is { } head)
        {
            if (head.Name.Equals("file", StringComparison.OrdinalIgnoreCase))
            {
                throw new S3Exception(S3Errors.IncorrectNumberOfFilesInPostRequest);
            }
        }

        _isAtEnd = true;
        return 0;
    }
}
