namespace BleepStore.Tests.Metadata;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
public sealed class LocalMetadataStoreContractTests : MetadataStoreContract<LocalEngine>;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
public sealed class LocalBookkeepingTests : BookkeepingContract<LocalEngine>;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
public sealed class LocalMultipartTests : MultipartContract<LocalEngine>;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
public sealed class LocalListingTests : ListingContract<LocalEngine>;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
[Part(Parts.Slow)]
public sealed class LocalFreshnessTests : FreshnessContract<LocalEngine>;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
public sealed class LocalIdentityTests : IdentityContract<LocalEngine>;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
public sealed class LocalConfigurationTests : ConfigurationContract<LocalEngine>;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
public sealed class LocalVersionTests : VersionContract<LocalEngine>;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
public sealed class LocalVersionListingTests : VersionListingContract<LocalEngine>;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
public sealed class LocalObjectLockTests : ObjectLockContract<LocalEngine>;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
public sealed class LocalExpirationTests : ExpirationContract<LocalEngine>;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
public sealed class LocalLifecyclePlaceTests : LifecyclePlaceContract<LocalEngine>;

/// <summary>The contract on the <c>local</c> engine, which runs the shared engine on a JSON Lines journal.</summary>
public sealed class LocalEventTests : EventContract<LocalEngine>;
