namespace BleepStore.Tests.Cluster.Faults;

/// <summary>An object version or delete marker in the model of a key.</summary>
/// <param name="Number">The unique number of its write, which determines an object's content. Negative for content that no client wrote.</param>
/// <param name="Id">The version ID, or null if no response has returned it.</param>
internal sealed record KeyVersion(int Number, bool IsMarker, string? Id)
{
    /// <summary>What a GET returns while this version is the latest.</summary>
    public int Value => IsMarker ? KeyRequest.Absent : Number;

    public bool Matches(KeyVersion seen) => Value == seen.Value && (Id is null || seen.Id is null || Id == seen.Id);

    public override string ToString() => (IsMarker ? "marker" : $"value {Number}") + (Id is null ? "" : $" ({Id})");
}

/// <summary>A request to one key, with its response. The nested types are the sequential model of S3 that a history must fit.</summary>
internal abstract record KeyRequest
{
    /// <summary>The value of a key that has no current object.</summary>
    public const int Absent = 0;

    /// <summary>The <see cref="End"/> of a write with an unknown outcome, which may take effect at any later time, or never.</summary>
    public const long Never = long.MaxValue;

    public int Node { get; init; }

    public long Start { get; init; }

    public long End { get; init; } = Never;

    /// <summary>Returns the key's versions after this request, or null if they contradict its response. Versions are ordered newest first.</summary>
    public abstract KeyVersion[]? Apply(KeyVersion[] versions);

    public sealed override string ToString() => $"{Start}-{(End == Never ? "?" : $"{End}")} node {Node}: {Describe()}";

    protected abstract string Describe();

    private static int ValueOf(KeyVersion[] versions) => versions is [var latest, ..] ? latest.Value : Absent;

    /// <summary>A PUT, or a DELETE without a version ID.</summary>
    /// <param name="Expected">The value in If-Match, <see cref="Absent"/> for If-None-Match, or null without a condition.</param>
    public sealed record Write(KeyVersion Version, int? Expected) : KeyRequest
    {
        public override KeyVersion[]? Apply(KeyVersion[] versions) =>
            Expected is null || Expected == ValueOf(versions) ? [Version, .. versions] : null;

        protected override string Describe() => $"write {Version}" + (Expected is null ? "" : $" if {Expected}");
    }

    /// <summary>A permanent deletion, which also succeeds if the version is gone.</summary>
    public sealed record Removal(string Id) : KeyRequest
    {
        public override KeyVersion[] Apply(KeyVersion[] versions) => [.. versions.Where(version => version.Id != Id)];

        protected override string Describe() => $"remove {Id}";
    }

    /// <summary>A request that changes nothing.</summary>
    public abstract record Observation : KeyRequest
    {
        public sealed override KeyVersion[]? Apply(KeyVersion[] versions) => IsTrueOf(versions) ? versions : null;

        protected abstract bool IsTrueOf(KeyVersion[] versions);
    }

    /// <summary>A GET, a key's entry in an object listing or its absence there, or the 404 of an If-Match.</summary>
    /// <param name="Seen">The current object, or null if there was none.</param>
    public sealed record Read(KeyVersion? Seen) : Observation
    {
        protected override bool IsTrueOf(KeyVersion[] versions) =>
            Seen is null ? ValueOf(versions) == Absent : versions is [var latest, ..] && latest.Matches(Seen);

        protected override string Describe() => $"read {Seen?.ToString() ?? "nothing"}";
    }

    /// <summary>A conditional write that returned 412, which requires a current object other than the expected one.</summary>
    public sealed record Rejection(int Expected) : Observation
    {
        protected override bool IsTrueOf(KeyVersion[] versions) =>
            ValueOf(versions) != Absent && ValueOf(versions) != Expected;

        protected override string Describe() => $"rejected write if {Expected}";
    }

    /// <summary>A GET with a version ID.</summary>
    /// <param name="Value">The version's value, which is <see cref="Absent"/> for a delete marker, or null if the version was not found.</param>
    public sealed record VersionRead(string Id, int? Value) : Observation
    {
        protected override bool IsTrueOf(KeyVersion[] versions) =>
            Array.Find(versions, version => version.Id == Id)?.Value == Value;

        protected override string Describe() => $"read version {Id}: " + (Value is null ? "missing" : $"{Value}");
    }

    /// <summary>A key's entries in one page of a version listing.</summary>
    public sealed record VersionListing(KeyVersion[] Seen) : Observation
    {
        protected override bool IsTrueOf(KeyVersion[] versions) =>
            versions.Length == Seen.Length && versions.Zip(Seen).All(pair => pair.First.Matches(pair.Second));

        protected override string Describe() => $"list [{string.Join(", ", Seen.AsEnumerable())}]";
    }
}
