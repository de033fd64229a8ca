namespace BleepStore.Tests.Metadata;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresMetadataStoreContractTests : MetadataStoreContract<PostgresEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresBookkeepingTests : BookkeepingContract<PostgresEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresMultipartTests : MultipartContract<PostgresEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresListingTests : ListingContract<PostgresEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresFreshnessTests : FreshnessContract<PostgresEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresIdentityTests : IdentityContract<PostgresEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresConfigurationTests : ConfigurationContract<PostgresEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresVersionTests : VersionContract<PostgresEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresVersionListingTests : VersionListingContract<PostgresEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresObjectLockTests : ObjectLockContract<PostgresEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresExpirationTests : ExpirationContract<PostgresEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresLifecyclePlaceTests : LifecyclePlaceContract<PostgresEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresEventTests : EventContract<PostgresEngine>;
