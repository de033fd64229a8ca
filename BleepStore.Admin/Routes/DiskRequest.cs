using System.Text.Json.Serialization;

namespace BleepStore.Admin.Routes;

/// <summary>
/// A request for a change that is planned first. The options are in the body, so that an older server rejects a dry run instead of
/// making the change.
/// </summary>
internal abstract record PlannedRequest
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool DryRun { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Force { get; init; }
}

/// <summary>A request to add a directory of this node as a disk.</summary>
internal sealed record AddDiskRequest(string Path) : PlannedRequest;

/// <summary>A request to drain or replace a disk.</summary>
internal sealed record MoveRequest(string Disk) : PlannedRequest;

/// <summary>A request to change the erasure code.</summary>
internal sealed record CodeRequest(string Code) : PlannedRequest;

/// <summary>A request that names a disk by ID, path or <c>node:path</c>.</summary>
internal sealed record DiskRequest(string Disk);
