namespace BleepStore.Tests.Metadata;

/// <summary>The contract on etcd.</summary>
[Part(Parts.Matrix)]
public sealed class EtcdMetadataStoreContractTests : MetadataStoreContract<EtcdEngine>;

/// <summary>The contract on etcd.</summary>
[Part(Parts.Matrix)]
public sealed class EtcdBookkeepingTests : BookkeepingContract<EtcdEngine>;

/// <summary>The contract on etcd.</summary>
[Part(Parts.Matrix)]
public sealed class EtcdMultipartTests : MultipartContract<EtcdEngine>;

/// <summary>The contract on etcd.</summary>
[Part(Parts.Matrix)]
public sealed class EtcdListingTests : ListingContract<EtcdEngine>;

/// <summary>The contract on etcd.</summary>
[Part(Parts.Matrix)]
public sealed class EtcdFreshnessTests : FreshnessContract<EtcdEngine>;

/// <summary>The contract on etcd.</summary>
[Part(Parts.Matrix)]
public sealed class EtcdIdentityTests : IdentityContract<EtcdEngine>;

/// <summary>The contract on etcd.</summary>
[Part(Parts.Matrix)]
public sealed class EtcdVersionTests : VersionContract<EtcdEngine>;

/// <summary>The contract on etcd.</summary>
[Part(Parts.Matrix)]
public sealed class EtcdVersionListingTests : VersionListingContract<EtcdEngine>;

/// <summary>The contract on etcd.</summary>
[Part(Parts.Matrix)]
public sealed class EtcdExpirationTests : ExpirationContract<EtcdEngine>;

/// <summary>The contract on etcd.</summary>
[Part(Parts.Matrix)]
public sealed class EtcdEventTests : EventContract<EtcdEngine>;
