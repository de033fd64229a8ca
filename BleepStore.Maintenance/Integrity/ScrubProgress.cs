using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Common;
using BleepStore.Storage;

namespace BleepStore.Maintenance.Integrity;

/// <summary>The position of the current scrub (a verification of all object data) and the time of the last complete one.</summary>
/// <remarks>Write errors are ignored. Losing the file causes all data to be verified again.</remarks>
internal sealed partial class ScrubProgress
{
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(1);

    private readonly string? _path;
    private readonly TimeProvider _time;
    private volatile State _state;
    private long _savedAt;

    /// <summary>Loads the saved progress, if any.</summary>
    /// <param name="path">The file that preserves the progress across restarts, or null to keep it in memory.</param>
    public ScrubProgress(string? path, TimeProvider time)
    {
        _path = path;
        _time = time;
        var saved = Load(path);
        IsNew = saved is null;
        _state = saved ?? new State(time.GetUtcNow(), CompletedAt: null, After: null);
        _savedAt = time.GetTimestamp();
    }

    /// <summary>True if no progress was saved before this server started.</summary>
    public bool IsNew { get; }

    public DateTimeOffset? CompletedAt => _state.CompletedAt;

    /// <summary>The time since the last complete scrub, or since tracking began if there has been none.</summary>
    public TimeSpan Age =>
        TimeSpan.FromTicks(Math.Max(0, (_time.GetUtcNow() - (CompletedAt ?? _state.CreatedAt)).Ticks));

    /// <summary>The blob after which the next scrub resumes, or null to start from the beginning.</summary>
    public BlobId? After => BlobId.TryParse(_state.After, out var id) ? id : null;

    /// <summary>The key after which the scrub of the inline bodies resumes, or null to start from the beginning.</summary>
    public InlinePosition? InlineAfter => _state.Inline;

    public bool IsUnfinished => After is not null || InlineAfter is not null;

    /// <summary>True if the unfinished scrub neither failed nor was stopped by an operator.</summary>
    public bool IsInterrupted => IsUnfinished && _state.IsRunning;

    /// <summary>True if a scrub has found corrupt or missing data, and no complete scrub has been clean since.</summary>
    public bool HasErrors => _state.HasErrors;

    /// <summary>True if the unfinished or last scrub has found corrupt or missing data.</summary>
    public bool IsPassFaulty => _state.IsPassFaulty;

    /// <summary>True if an outage has made the unfinished scrub skip data.</summary>
    public bool HasGaps
    {
        get => _state.HasGaps;
        set => _state = _state with { HasGaps = value };
    }

    /// <summary>The time since the last scrub reached its end with gaps, or null if it was complete.</summary>
    public TimeSpan? IncompleteFor => _time.GetUtcNow() - _state.IncompleteAt;

    /// <summary>Returns true for the first blobs that caused <see cref="HasErrors"/>. A clean scrub must have read them, even in a tier.</summary>
    public bool IsSuspect(BlobId blob) => _state.Suspects?.Contains(blob.ToString(), StringComparer.Ordinal) == true;

    public void Advance(UInt128 blob) => Update(_state with { After = new BlobId(blob).ToString(), IsRunning = true });

    public void AdvanceInline(InlinePosition position) => Update(_state with { Inline = position, IsRunning = true });

    /// <summary>Sets <see cref="HasErrors"/>. The scrub will not read that data again when it resumes.</summary>
    public void RecordError(BlobId? blob)
    {
        var suspects = _state.Suspects ?? [];
        if (blob is { } id && suspects.Length < CheckRun.MaxRetainedFindings && !IsSuspect(id))
        {
            _state = _state with { Suspects = [.. suspects, id.ToString()] };
        }

        if (!_state.IsPassFaulty)
        {
            _state = _state with { HasErrors = true, IsPassFaulty = true };
            Save();
        }
    }

    /// <summary>Clears <see cref="HasErrors"/>, unless the scrub that has just completed found an error, even before a restart.</summary>
    public void ClearErrorsIfClean()
    {
        if (!IsPassFaulty)
        {
            _state = _state with { HasErrors = false, Suspects = null };
        }
    }

    /// <summary>Forgets the position.</summary>
    public void Reset() => _state = _state with { After = null, Inline = null, IsPassFaulty = false, HasGaps = false };

    /// <summary>Keeps the position, but clears <see cref="IsInterrupted"/>.</summary>
    public void Stop() => _state = _state with { IsRunning = false };

    /// <summary>Records that a scrub has reached its end. One that skipped data leaves <see cref="CompletedAt"/> as it is.</summary>
    public void Finish(bool hasGaps)
    {
        var now = _time.GetUtcNow();
        var ended = _state with { After = null, Inline = null, IncompleteAt = null };
        _state = hasGaps ? ended with { IncompleteAt = now } : ended with { CompletedAt = now };
    }

    public void Save()
    {
        _savedAt = _time.GetTimestamp();
        if (_path is null)
        {
            return;
        }

        try
        {
            // The file can contain an object's key.
            DurableFile.Write(_path, JsonSerializer.Serialize(_state, StateJson.Default.State), isPrivate: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full disk must not stop the scrub.
        }
    }

    private static State? Load(string? path)
    {
        try
        {
            return File.Exists(path)
                ? JsonSerializer.Deserialize(File.ReadAllBytes(path), StateJson.Default.State)
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            return null;
        }
    }

    private void Update(State state)
    {
        _state = state;
        if (_time.GetElapsedTime(_savedAt) >= SaveInterval)
        {
            Save();
        }
    }

    private sealed record State(
        DateTimeOffset CreatedAt,
        DateTimeOffset? CompletedAt,
        string? After,
        InlinePosition? Inline = null,
        bool IsRunning = false,
        bool HasErrors = false,
        bool IsPassFaulty = false,
        string[]? Suspects = null,
        bool HasGaps = false,
        DateTimeOffset? IncompleteAt = null
    );

    [JsonSerializable(typeof(State))]
    private sealed partial class StateJson : JsonSerializerContext;
}
