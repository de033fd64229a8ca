using BleepStore.Api.Authentication.Identities;
using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Rules.Encryption;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;

namespace BleepStore.Api.Maintenance.Migration;

/// <summary>
/// Re-encrypts secret access keys and store-managed encryption keys for a store that has a different root key (master encryption key).
/// </summary>
internal static class RowRewrapping
{
    /// <summary>Returns the row with its secret wrapped by the target's root key.</summary>
    /// <param name="row">The source row.</param>
    /// <param name="former">The source's root key.</param>
    /// <param name="next">The target's root key.</param>
    public static SnapshotRow Rewrap(SnapshotRow row, RootKey former, RootKey next) => row.Record switch
    {
        CredentialRecord { WrappedSecret.IsEmpty: false } credential when former.Id != next.Id
            => row with { Record = credential with { WrappedSecret = Rewrap(credential.WrappedSecret, StoreCredentialLookup.ContextOf(credential.AccessKey), former, next) } },
        StoreKeyRecord key when former.Id != next.Id => row with { Record = key with { WrappedKey = Rewrap(key.WrappedKey, StoreKeys.ContextOf(key.Id), former, next) } },
        _ => row,
    };

    private static byte[] Rewrap(ReadOnlyMemory<byte> wrapped, string context, RootKey former, RootKey next) => next.Wrap(former.Unwrap(wrapped.Span, context), context);
}
