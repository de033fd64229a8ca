namespace BleepStore.Provisioning.Restart;

/// <summary>A part of startup that the restart check repeats.</summary>
/// <param name="Name">The name in reports and in metric labels.</param>
/// <param name="Summary">Describes a failure without its cause.</param>
/// <param name="Action">The next action after a failure, unless its cause suggests a better one.</param>
internal sealed record RestartStep(string Name, string Summary, string Action)
{
    public static readonly RestartStep Configuration = Of(
        "configuration",
        "load the configuration",
        "Correct the configuration or restore the file"
    );
    public static readonly RestartStep Listeners = Of(
        "listeners",
        "open the ports or load the TLS files",
        "Free the port, or correct the address or the TLS files"
    );
    public static readonly RestartStep Files = Of("files", "use its files", "Correct the path, its owner or its mode");
    public static readonly RestartStep Metadata = Of(
        "metadata",
        "open the metadata",
        "Restore the mount or the database login, or correct the metadata settings"
    );
    public static readonly RestartStep Storage = Of(
        "storage",
        "open the storage",
        "Restore the mount or the provider's credentials, or correct the storage settings"
    );
    public static readonly RestartStep RootKey = Of(
        "root_key",
        "load the root key",
        "Restore the key file, the cluster secret or the login to the key service"
    );
    public static readonly RestartStep Declarations = Of(
        "declarations",
        "apply the configured credentials, users or buckets",
        "Correct the named entry of the configuration"
    );
    public static readonly RestartStep KmsKeys = Of(
        "kms_keys",
        "unwrap an SSE-KMS key",
        "Restore the login to the key service, or correct encryption.kms.keys"
    );
    public static readonly RestartStep Tiers = Of(
        "tiers",
        "open a tier that holds data",
        "Restore the tier's mount or credentials, or correct storage.tiers"
    );

    public static readonly RestartStep[] All =
    [
        Configuration,
        Listeners,
        Files,
        Metadata,
        Storage,
        RootKey,
        Declarations,
        KmsKeys,
        Tiers,
    ];

    /// <summary>Returns the step with this name. A newer node may report one that this release lacks.</summary>
    public static RestartStep Find(string name) =>
        Array.Find(All, step => step.Name == name) ?? Of(name, "start", "Remove the cause");

    public RestartFailure Fail(string cause, bool starts) =>
        new(Name, $"{Summary} {string.Join(' ', cause.Split('\n', StringSplitOptions.TrimEntries))}", starts);

    private static RestartStep Of(string name, string task, string remedy) =>
        new(name, $"A restart would fail to {task}.", $"{remedy}, and confirm with 'bleepstore restart check'.");
}
