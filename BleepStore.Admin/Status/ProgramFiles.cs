using BleepStore.Admin.Observability.Health;
using BleepStore.Admin.Observability.Metrics;
using BleepStore.Common;

namespace BleepStore.Admin.Status;

/// <summary>
/// Reports program and runtime files that have changed since the start. .NET loads an assembly at its first use, so a package update breaks
/// the features that the server has not used yet.
/// </summary>
internal sealed class ProgramFiles : IFindingSource
{
    private readonly GaugeCache<string[]> _changed;

    /// <summary>Records the present state of the files.</summary>
    public ProgramFiles(IEnumerable<string> paths, TimeProvider time)
    {
        var files = paths.Select(path => (Path: path, Stamp: FindStamp(path))).ToList();
        _changed = new(_ => Task.FromResult(ListChanged()), failed: _ => { }, time);

        string[] ListChanged() =>
            [.. files.Where(file => FindStamp(file.Path) != file.Stamp).Select(file => file.Path)];
    }

    /// <summary>Watches the executable, and every assembly that the runtime would load for it.</summary>
    public static ProgramFiles OfProcess { get; } = new(ListOwnPaths(), TimeProvider.System);

    public Task RefreshAsync(CancellationToken cancellationToken) => _changed.RefreshAsync(cancellationToken);

    public IEnumerable<StatusFinding> ListFindings()
    {
        if (_changed.Find() is not [var first, ..] changed)
        {
            return [];
        }

        var others = changed.Length > 1 ? $" and {Plural.Count(changed.Length - 1, "other file")}" : "";
        return
        [
            StatusKinds.ProgramReplaced.Create(
                $"Program files were replaced or removed under the running server: {first}{others}."
            ),
        ];
    }

    private static IEnumerable<string> ListOwnPaths()
    {
        // A native build has no assemblies.
        var assemblies = AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES") as string ?? "";
        return assemblies.Split(Path.PathSeparator).Prepend(Environment.ProcessPath ?? "").Where(File.Exists);
    }

    // Never throws: a file that cannot be examined does not exist.
    private static (long Length, DateTime WrittenAt)? FindStamp(string path) =>
        new FileInfo(path) is { Exists: true } file ? (file.Length, file.LastWriteTimeUtc) : null;
}
