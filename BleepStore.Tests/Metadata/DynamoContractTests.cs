namespace BleepStore.Tests.Metadata;

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoMetadataStoreContractTests : MetadataStoreContract<DynamoEngine>;

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoBookkeepingTests : BookkeepingContract<DynamoEngine>;

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoMultipartTests : MultipartContract<DynamoEngine>;

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoListingTests : ListingContract<DynamoEngine>;

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoFreshnessTests : FreshnessContract<DynamoEngine>;

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoIdentityTests : IdentityContract<DynamoEngine>;

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoConfigurationTests : ConfigurationContract<DynamoEngine>;

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoVersionTests : VersionContract<DynamoEngine>;

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoVersionListingTests : VersionListingContract<DynamoEngine>
{
    /// <summary>Each page takes 32 queries, so the smallest pages are left to the tests with few versions.</summary>
    protected override IReadOnlyList<int> PageSizes => [7, 99, 399, 400];
}

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoObjectLockTests : ObjectLockContract<DynamoEngine>;

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoExpirationTests : ExpirationContract<DynamoEngine>;

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoLifecyclePlaceTests : LifecyclePlaceContract<DynamoEngine>;

/// <summary>The contract on DynamoDB.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoEventTests : EventContract<DynamoEngine>;
