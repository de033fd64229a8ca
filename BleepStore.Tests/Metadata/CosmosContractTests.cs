namespace BleepStore.Tests.Metadata;

// The emulator scans all items for each query, so suites with thousands of rows run only on other engines.
// A partitioned commit takes many requests, so some suites use a single partition to save time.

/// <summary>The contract on Cosmos DB.</summary>
[Part(Parts.Matrix)]
public sealed class CosmosMetadataStoreContractTests : MetadataStoreContract<CosmosEngine>;

/// <summary>The contract on one logical partition of Cosmos DB.</summary>
[Part(Parts.Matrix)]
public sealed class SinglePartitionCosmosMetadataStoreContractTests
    : MetadataStoreContract<SinglePartitionCosmosEngine>;

/// <summary>The row store contract on one logical partition of Cosmos DB.</summary>
[Part(Parts.Services)]
public sealed class SinglePartitionCosmosRowStoreTests : RowStoreContract<SinglePartitionCosmosEngine>;

/// <summary>The contract on Cosmos DB.</summary>
[Part(Parts.Matrix)]
public sealed class CosmosBookkeepingTests : BookkeepingContract<SinglePartitionCosmosEngine>;

/// <summary>The contract on Cosmos DB.</summary>
[Part(Parts.Matrix)]
public sealed class CosmosVersionTests : VersionContract<SinglePartitionCosmosEngine>;

/// <summary>The contract on Cosmos DB.</summary>
[Part(Parts.Matrix)]
public sealed class CosmosExpirationTests : ExpirationContract<SinglePartitionCosmosEngine>;

/// <summary>The contract on Cosmos DB.</summary>
[Part(Parts.Matrix)]
public sealed class CosmosEventTests : EventContract<CosmosEngine>;
