namespace BleepStore.Tests.Metadata;

/// <summary>The contract on replicated rows.</summary>
[Part(Parts.Matrix)]
public sealed class ReplicatedMetadataStoreContractTests : MetadataStoreContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
[Part(Parts.Matrix)]
public sealed class ReplicatedBookkeepingTests : BookkeepingContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
[Part(Parts.Matrix)]
public sealed class ReplicatedMultipartTests : MultipartContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
[Part(Parts.Matrix)]
public sealed class ReplicatedListingTests : ListingContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
[Part(Parts.Matrix)]
public sealed class ReplicatedFreshnessTests : FreshnessContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
[Part(Parts.Matrix)]
public sealed class ReplicatedIdentityTests : IdentityContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
[Part(Parts.Matrix)]
public sealed class ReplicatedVersionTests : VersionContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
[Part(Parts.Matrix)]
public sealed class ReplicatedVersionListingTests : VersionListingContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
[Part(Parts.Matrix)]
public sealed class ReplicatedExpirationTests : ExpirationContract<ReplicatedEngine>;

/// <summary>The contract on replicated rows.</summary>
[Part(Parts.Matrix)]
public sealed class ReplicatedEventTests : EventContract<ReplicatedEngine>;
