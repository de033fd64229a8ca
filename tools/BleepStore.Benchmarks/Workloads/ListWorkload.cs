using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using BleepStore.Benchmarks.Load;

namespace BleepStore.Benchmarks.Workloads;

/// <summary>The position of a page within a listing.</summary>
internal enum ListPosition
{
    Start,
    Middle,
    End,
}

/// <summary>Sends ListObjectsV2 requests for a page of 1,000 keys or, with a delimiter, 100 common prefixes.</summary>
internal sealed partial class ListWorkload(
    RequestFactory requests,
    int keys,
    ListPosition position,
    bool hasDelimiter,
    bool isFilled
) : Workload
{
    public const int PageKeys = 1000;
    public const int Prefixes = 100;

    private bool _isPrepared = isFilled;
    private long? _responseBytes;

    // The index of the first key on the page.
    private int First =>
        position switch
        {
            ListPosition.Middle => keys / 2,
            ListPosition.End => Math.Max(0, keys - PageKeys),
            _ => 0,
        };

    public override void Prepare(Preparation preparation)
    {
        if (!_isPrepared)
        {
            preparation.SendAll(
                KeysOf(keys, hasDelimiter).Select(key => requests.Put(key, Payload.Empty, UploadSigning.Presigned))
            );
        }

        // Validate one page now. During the run, each response body is only checked to have the same length as this page.
        var page = preparation.Send(requests.List(Parameters()), connection => connection.LastBody);
        var expected = hasDelimiter ? Math.Min(keys, Prefixes) : Math.Min(keys - First, PageKeys);
        if (
            !KeyCount()
                .Match(page)
                .ValueSpan.SequenceEqual(
                    string.Create(CultureInfo.InvariantCulture, $"<KeyCount>{expected}</KeyCount>")
                )
        )
        {
            throw new LoadException(
                $"Expected {expected} keys in the list response: {page[..Math.Min(page.Length, 400)]}"
            );
        }

        _isPrepared = true;
        _responseBytes = Encoding.UTF8.GetByteCount(page);
    }

    public override IReadOnlyList<IRequestSource> Open(int connections) =>
        Ring([requests.List(Parameters(), _responseBytes)], connections);

    /// <summary>Generates the workload's keys in sorted order.</summary>
    public static IEnumerable<string> KeysOf(int count, bool hasDelimiter)
    {
        var perPrefix = Math.Max(1, count / Prefixes);
        return Enumerable
            .Range(0, count)
            .Select(number =>
                hasDelimiter
                    ? string.Create(
                        CultureInfo.InvariantCulture,
                        $"tree/{count}/{Math.Min(number / perPrefix, Prefixes - 1):d3}/{number:d8}"
                    )
                    : KeyOf(count, number)
            );
    }

    private static string KeyOf(int count, int number) =>
        string.Create(CultureInfo.InvariantCulture, $"list/{count}/{number:d8}");

    private IEnumerable<(string Name, string Value)> Parameters()
    {
        if (hasDelimiter)
        {
            return [("prefix", string.Create(CultureInfo.InvariantCulture, $"tree/{keys}/")), ("delimiter", "/")];
        }

        var prefix = ("prefix", string.Create(CultureInfo.InvariantCulture, $"list/{keys}/"));
        return First == 0 ? [prefix] : [prefix, ("start-after", KeyOf(keys, First - 1))];
    }

    [GeneratedRegex("<KeyCount>[0-9]*</KeyCount>", RegexOptions.None, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex KeyCount();
}
