using System.Collections.Concurrent;

namespace BleepStore.Minio.Drives;

/// <summary>
/// Collects the signs that an import is incomplete which belong to no version. Each one fails the command. Only a subject's first reason is
/// kept, so memory grows with the buckets and erasure sets, and not with the files. Thread-safe.
/// </summary>
internal sealed class Omissions
{
    private readonly ConcurrentDictionary<string, string> _reasons = new(StringComparer.Ordinal);

    public void Add(string subject, string reason) => _reasons.TryAdd(subject, reason);

    public List<(string Subject, string Reason)> List() =>
        [.. _reasons.Select(pair => (pair.Key, pair.Value)).OrderBy(pair => pair.Key, StringComparer.Ordinal)];
}
