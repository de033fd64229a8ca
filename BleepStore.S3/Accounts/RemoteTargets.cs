using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Replication;

namespace BleepStore.S3.Accounts;

/// <summary>
/// Stores the remote targets of replication. Only the operator may change them; the caller enforces that. A secret key is encrypted with a
/// store key, so root key rotation, backups and exports cover it as they cover SSE-S3.
/// </summary>
internal sealed class RemoteTargets(IMetadataStore metadata, StoreKeys storeKeys, RootAccount root, TimeProvider time)
{
    public const int MaxCount = 1000;

    private const IdentityKind Kind = IdentityRecord.RemoteTargetKind;

    /// <summary>Adds a target, or replaces the one with its name. Returns why that failed, or null.</summary>
    public async ValueTask<string?> PutAsync(
        RemoteTarget target,
        string secretKey,
        bool replaces,
        CancellationToken cancellationToken
    )
    {
        var problem = target.FindProblem()
            ?? (secretKey.Length is 0 or > 1024 ? "The secret key must have 1 to 1,024 characters." : null);
        if (problem is not null)
        {
            return problem;
        }

        var (keyId, key) = await storeKeys.GetCurrentAsync(cancellationToken);
        var wrapped = Derive(key).Wrap(Encoding.UTF8.GetBytes(secretKey), ContextOf(target));
        var document = JsonSerializer.Serialize(
            new StoredTarget(target, keyId, wrapped),
            TargetJson.Default.StoredTarget
        );
        var now = time.GetUtcNow();
        var name = target.Name;
        var identity = new IdentityRecord
        {
            AccountId = root.Id,
            Kind = Kind,
            Name = name,
            Id = "",
            Document = document,
            Origin = CredentialOrigin.Admin,
        };
        var status = await metadata.ExecuteAsync(
            new CreateIdentity
            {
                Time = now,
                Identity = identity,
                Limit = MaxCount,
            },
            cancellationToken
        );
        if (status == IdentityStatus.Exists && replaces)
        {
            status = await metadata.ExecuteAsync(
                new ChangeIdentity
                {
                    Time = now,
                    AccountId = root.Id,
                    Kind = Kind,
                    Name = name,
                    Change = new SetDocument(document),
                },
                cancellationToken
            );
        }

        return status switch
        {
            IdentityStatus.Done => null,
            IdentityStatus.Exists => $"The target {name} already exists.",
            IdentityStatus.LimitExceeded => $"A store can have at most {MaxCount} targets.",
            _ => $"The target {name} was changed by another request. Try again.",
        };
    }

    /// <summary>Removes a target. Returns false if it does not exist.</summary>
    public async ValueTask<bool> RemoveAsync(string name, CancellationToken cancellationToken) =>
        ReplicaArn.IsTargetName(name)
        && await metadata.ExecuteAsync(
            new DeleteIdentity
            {
                Time = time.GetUtcNow(),
                AccountId = root.Id,
                Kind = Kind,
                Name = name,
            },
            cancellationToken
        ) == IdentityStatus.Done;

    /// <summary>Lists the targets by name.</summary>
    public IAsyncEnumerable<RemoteTarget> ListAsync(CancellationToken cancellationToken) =>
        metadata
            .EnumerateIdentitiesAsync(root.Id, Kind, after: null, cancellationToken)
            .Select(identity => Parse(identity.Document!).Target);

    /// <summary>Returns a target, or null if it does not exist.</summary>
    public async ValueTask<RemoteTarget?> FindAsync(string name, CancellationToken cancellationToken) =>
        await FindDocumentAsync(name, cancellationToken) is { } document ? Parse(document).Target : null;

    /// <summary>Returns a bucket whose rules name a target, or null if there is none.</summary>
    public ValueTask<BucketRecord?> FindUserAsync(string name, CancellationToken cancellationToken) =>
        metadata
            .EnumerateBucketsAsync(cancellationToken)
            .FirstOrDefaultAsync(
                bucket =>
                    ReplicationPlan
                        .Of(bucket)
                        ?.Destinations.Any(destination => ReplicaArn.Parse(destination.Arn)?.Target == name) == true,
                cancellationToken
            );

    /// <summary>Returns a target in its stored form, which changes whenever the target does. Returns null if the target does not exist.</summary>
    public async ValueTask<string?> FindDocumentAsync(string name, CancellationToken cancellationToken) =>
        (await metadata.FindIdentityAsync(root.Id, Kind, name, cancellationToken))?.Document;

    /// <summary>Decodes the result of <see cref="FindDocumentAsync"/>.</summary>
    /// <exception cref="RootKeyException">The secret cannot be decrypted.</exception>
    /// <exception cref="InvalidDataException">The store key is missing.</exception>
    public async ValueTask<(RemoteTarget Target, string SecretKey)> OpenAsync(
        string document,
        CancellationToken cancellationToken
    )
    {
        var (target, keyId, wrapped) = Parse(document);
        return (
            target,
            Encoding.UTF8.GetString(
                Derive(await storeKeys.GetAsync(keyId, cancellationToken)).Unwrap(wrapped, ContextOf(target))
            )
        );
    }

    private static StoredTarget Parse(string document) =>
        JsonSerializer.Deserialize(document, TargetJson.Default.StoredTarget)!;

    private static string ContextOf(RemoteTarget target) => $"the secret key of target {target.Name} at {target.Url}";

    private static RootKey Derive(byte[] storeKey) =>
        RootKey.Parse(
            Convert.ToHexString(
                HKDF.Expand(
                    HashAlgorithmName.SHA256,
                    storeKey,
                    RootKey.SizeBytes,
                    "bleepstore remote target 1"u8.ToArray()
                )
            ),
            "a store key"
        );
}
