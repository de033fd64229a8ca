namespace BleepStore.Metadata.Cosmos;

/// <summary>Connection settings for the Cosmos DB metadata engine.</summary>
/// <param name="ConnectionString">The account endpoint and key.</param>
/// <param name="Database">The database name. Created if missing.</param>
/// <param name="Container">The container name. Created if missing.</param>
internal sealed record CosmosOptions(string ConnectionString, string Database, string Container);
