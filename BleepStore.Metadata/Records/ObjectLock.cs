namespace BleepStore.Metadata.Records;

/// <summary>The Object Lock retention mode. The numeric values are persisted.</summary>
internal enum RetentionMode
{
    None = 0,

    /// <summary>Retention that an authorized caller can bypass.</summary>
    Governance = 1,

    /// <summary>Retention that no caller can bypass.</summary>
    Compliance = 2,
}

/// <summary>The legal hold status. The numeric values are persisted.</summary>
internal enum LegalHold
{
    /// <summary>The status has never been set.</summary>
    Unset = 0,
    Off = 1,
    On = 2,
}

/// <summary>
/// The Object Lock state of an object version. All metadata commands enforce Object Lock through the methods of this record.
/// </summary>
/// <param name="Mode">The retention mode.</param>
/// <param name="RetainUntil">The end of the retention period. Ignored if there is no retention mode.</param>
/// <param name="LegalHold">The legal hold status.</param>
internal sealed record ObjectLock(
    RetentionMode Mode = RetentionMode.None,
    DateTimeOffset RetainUntil = default,
    LegalHold LegalHold = LegalHold.Unset
)
{
    /// <summary>No retention and no legal hold.</summary>
    public static readonly ObjectLock None = new();

    /// <summary>Returns whether the version is protected from deletion. An unknown mode from a newer release is treated as compliance mode.</summary>
    /// <param name="now">The command's timestamp.</param>
    /// <param name="bypassesGovernance">True if the caller asked to bypass governance retention and is authorized to do so.</param>
    public bool ForbidsRemoval(DateTimeOffset now, bool bypassesGovernance) =>
        LegalHold == LegalHold.On || (IsRetained(now) && !(Mode == RetentionMode.Governance && bypassesGovernance));

    /// <summary>
    /// Returns whether a retention change is allowed. Active retention can normally only be extended. In governance mode, a caller that
    /// bypasses governance can make any change.
    /// </summary>
    /// <param name="mode">The requested mode.</param>
    /// <param name="retainUntil">The requested end date.</param>
    /// <param name="now">The command's timestamp.</param>
    /// <param name="bypassesGovernance">True if the caller asked to bypass governance retention and is authorized to do so.</param>
    public bool AllowsRetention(
        RetentionMode mode,
        DateTimeOffset retainUntil,
        DateTimeOffset now,
        bool bypassesGovernance
    ) =>
        !IsRetained(now)
        || (mode == Mode && retainUntil >= RetainUntil)
        || (Mode == RetentionMode.Governance && bypassesGovernance);

    internal bool IsRetained(DateTimeOffset now) => Mode != RetentionMode.None && now < RetainUntil;
}

/// <summary>A bucket's default retention for new versions.</summary>
/// <param name="Mode">The mode.</param>
/// <param name="Days">The period in days, or 0 if given in years.</param>
/// <param name="Years">The period in years, or 0 if given in days.</param>
internal sealed record DefaultRetention(RetentionMode Mode, int Days, int Years)
{
    /// <summary>Applies the default retention to a new version, unless the version has its own retention.</summary>
    public ObjectLock ApplyTo(ObjectLock own, DateTimeOffset now) =>
        own.Mode != RetentionMode.None
            ? own
            : own with
            {
                Mode = Mode,
                RetainUntil = now.AddDays(Days).AddYears(Years),
            };
}
