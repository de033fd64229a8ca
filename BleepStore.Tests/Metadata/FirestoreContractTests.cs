namespace BleepStore.Tests.Metadata;

// The emulator sorts all documents for each query, so suites with thousands of rows run only on other engines.

/// <summary>The contract on Firestore.</summary>
[Part(Parts.Matrix)]
public sealed class FirestoreMetadataStoreContractTests : MetadataStoreContract<FirestoreEngine>;

/// <summary>The contract on Firestore.</summary>
[Part(Parts.Matrix)]
public sealed class FirestoreBookkeepingTests : BookkeepingContract<FirestoreEngine>;

/// <summary>The contract on Firestore.</summary>
[Part(Parts.Matrix)]
public sealed class FirestoreVersionTests : VersionContract<FirestoreEngine>;

/// <summary>The contract on Firestore.</summary>
[Part(Parts.Matrix)]
public sealed class FirestoreExpirationTests : ExpirationContract<FirestoreEngine>;

/// <summary>The contract on Firestore.</summary>
[Part(Parts.Matrix)]
public sealed class FirestoreEventTests : EventContract<FirestoreEngine>;
