namespace BleepStore.Metadata.Firestore;

/// <summary>Connection settings for the Firestore metadata engine.</summary>
/// <param name="CredentialsFile">A service account or user credentials file, or null for an emulator.</param>
/// <param name="Emulator"><c>HOST:PORT</c> of an emulator; null for the service.</param>
internal sealed record FirestoreOptions(string Project, string Database, string Collection, string? CredentialsFile, string? Emulator);
