namespace BleepStore.Metadata.Commands;

/// <summary>
/// A self-contained metadata change that includes all ids, timestamps and preconditions. Commands are deterministic: given the same stored
/// data, a command produces the same result on every metadata engine and replica. All checks run before any write, so a rejected command
/// changes nothing.
/// </summary>
/// <typeparam name="TResult">The result type. Client errors are reported through the result, never as exceptions.</typeparam>
internal abstract record MetadataCommand<TResult>
{
    /// <summary>The creation time, from the originating node's clock.</summary>
    public required DateTimeOffset Time { get; init; }

    /// <summary>The estimated number of bytes written, used to limit batch size.</summary>
    public virtual int SizeBytes => 512;

    /// <summary>Whether the command changes many rows. Large commands are scheduled so that they do not starve small ones.</summary>
    public virtual bool IsLarge => false;

    /// <summary>
    /// Whether the command may run when the store is out of space. True for commands that free space, and for those that must keep working
    /// on a full disk, such as the small writes needed for startup.
    /// </summary>
    public virtual bool FreesSpace => false;

    /// <summary>Whether the command stores object data. It is acknowledged only if it survives the failure of one more drive.</summary>
    internal virtual bool IsUpload => false;

    /// <summary>Whether an evicted server may run the command. True only for the commands with which it rejoins.</summary>
    internal virtual bool RunsWhileEvicted => false;

    /// <summary>The row count at which a command is considered large.</summary>
    protected const int ManyRows = 100;

    /// <summary>Declares the rows that <see cref="Apply"/> will read, for prefetching.</summary>
    internal virtual void AddPrefetchHints(IPrefetchHints rows) { }

    /// <summary>
    /// Splits the command into independent commands that each change about <paramref name="rows"/> rows. Used for databases that allow only
    /// small transactions. Returns null if the command is small enough already or cannot be split.
    /// </summary>
    internal virtual CommandParts<TResult>? Split(int rows) => null;

    /// <summary>Applies the command to the rows of one transaction.</summary>
    public abstract TResult Apply(IMetadataTransaction transaction);
}
