namespace BleepStore.Admin.Routes;

/// <summary>A query parameter of an admin route.</summary>
internal sealed record AdminParameter(string Name, string Description, Type Type, bool IsRequired = false)
{
    public static readonly AdminParameter Account = Text(
        "account",
        "Canonical ID or number of the account. Defaults to the root account."
    );
    public static readonly AdminParameter DryRun = Flag("dry_run", "Report the changes without making them.");
    public static readonly AdminParameter Limit = Number(
        "limit",
        "Entries per page, from 1 to 1,000. Defaults to 100."
    );
    public static readonly AdminParameter After = Text("after", "The position that the previous page returned.");
    public static readonly AdminParameter Prefix = Text("prefix", "Only keys with this prefix.");

    public static AdminParameter Text(string name, string description) => new(name, description, typeof(string));

    public static AdminParameter RequiredText(string name, string description) =>
        new(name, description, typeof(string), IsRequired: true);

    public static AdminParameter Repeated(string name, string description) => new(name, description, typeof(string[]));

    public static AdminParameter Flag(string name, string description) => new(name, description, typeof(bool));

    public static AdminParameter Number(string name, string description) => new(name, description, typeof(int));
}
