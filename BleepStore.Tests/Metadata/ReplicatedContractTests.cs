namespace BleepStore.Tests.Metadata;

/// <summary>The contract on replicated rows.</summary>
public sealed class ReplicatedMetadataStoreContractTests : MetadataStoreContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
public sealed class ReplicatedBookkeepingTests : BookkeepingContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
public sealed class ReplicatedMultipartTests : MultipartContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
public sealed class ReplicatedListingTests : ListingContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
public sealed class ReplicatedFreshnessTests : FreshnessContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
public sealed class ReplicatedIdentityTests : IdentityContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
public sealed class ReplicatedVersionTests : VersionContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
[Slow]
public sealed class ReplicatedVersionListingTests : VersionListingContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
public sealed class ReplicatedExpirationTests : ExpirationContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
public sealed class ReplicatedEventTests : EventContract<ReplicatedEngine>;
