namespace BleepStore.Transfer.Backups;

/// <summary>Where a store's local root key comes from, which decides whether its backups carry it (ADR 118).</summary>
/// <param name="Source">The file, variable or setting, for messages.</param>
/// <param name="IsPlaced">True if the operator has provided the key. Any other was generated, so nobody may have saved it.</param>
internal sealed record RootKeyOrigin(string Source, bool IsPlaced);
