using System.Runtime.CompilerServices;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Maintenance.Import;

/// <summary>The versions that one key has at the source and in the target, newest first.</summary>
/// <param name="Source">Empty if the source's listing has not included the key so far. The key may still exist, because the listing can
/// be out of order.</param>
internal sealed record KeyPair<TTarget>(string Key, List<RemoteVersion> Source, List<TTarget> Target);

/// <summary>Pairs two listings by key while holding only one page of each.</summary>
internal static class KeyJoin
{
    private const int LookupPageSize = 8;

    /// <summary>Joins the listings. The target listing must be sorted. An out-of-order source key is looked up separately.</summary>
    /// <param name="listTarget">Lists the target by prefix and page size.</param>
    public static async IAsyncEnumerable<KeyPair<TTarget>> JoinAsync<TTarget>(
        IAsyncEnumerable<RemoteVersion> source,
        Func<string, int, IAsyncEnumerable<TTarget>> listTarget,
        Func<TTarget, string> keyOf,
        string prefix,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using var target = GroupAsync(listTarget(prefix, RemoteListing.PageSize), keyOf, cancellationToken).GetAsyncEnumerator(cancellationToken);
        var hasTarget = await target.MoveNextAsync();
        var wasEmpty = !hasTarget;
        var highest = "";
        await foreach (var versions in GroupAsync(source, version => version.Key, cancellationToken))
        {
            var key = versions[0].Key;
            List<TTarget> stored = [];
            if (KeyOrder.Compare(key, highest) > 0)
            {
                highest = key;
                for (; hasTarget && KeyOrder.Compare(keyOf(target.Current[0]), key) <= 0; hasTarget = await target.MoveNextAsync())
                {
                    if (keyOf(target.Current[0]) == key)
                    {
                        stored = target.Current;
                    }
                    else
                    {
                        yield return new KeyPair<TTarget>(keyOf(target.Current[0]), [], target.Current);
                    }
                }
            }
            else if (!wasEmpty)
            {
                stored = await listTarget(key, LookupPageSize).TakeWhile(version => keyOf(version) == key).ToListAsync(cancellationToken);
            }

            yield return new KeyPair<TTarget>(key, versions, stored);
        }

        for (; hasTarget; hasTarget = await target.MoveNextAsync())
        {
            yield return new KeyPair<TTarget>(keyOf(target.Current[0]), [], target.Current);
        }
    }

    private static async IAsyncEnumerable<List<T>> GroupAsync<T>(
        IAsyncEnumerable<T> versions, Func<T, string> keyOf, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        List<T> history = [];
        await foreach (var version in versions.WithCancellation(cancellationToken))
        {
            if (history.Count > 0 && keyOf(history[0]) != keyOf(version))
            {
                yield return history;
                history = [];
            }

            history.Add(version);
        }

        if (history.Count > 0)
        {
            yield return history;
        }
    }
}
