using BleepStore.Admin.Accounts;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;

namespace BleepStore.Admin.Routes;

/// <summary>Handles <c>POST /admin/buckets/reassign</c>, which moves buckets from one account to another.</summary>
internal sealed class BucketOwnerRoutes(
    IMetadataStore metadata,
    AccountDirectory accounts,
    RootAccount root,
    BucketReassignment reassignment
) : IAdminRoutes
{
    public static readonly AdminRoute<ReassignRequest, ReassignResult> ReassignBuckets = new(
        "POST /admin/buckets/reassign",
        "Move buckets to another account."
    )
    {
        AuditedFields = ["from", "to", "bucket"],
    };

    public IEnumerable<BoundRoute> Routes => [new(ReassignBuckets, ReassignAsync)];

    private async ValueTask<AdminResponse> ReassignAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var body = await request.ReadJsonAsync<ReassignRequest>(cancellationToken);
        var change = new OwnerChange(
            await GetAccountIdAsync(body.From, cancellationToken),
            await GetAccountIdAsync(body.To ?? root.Id, cancellationToken)
        );
        if (change.From == change.To)
        {
            return AdminResponse.BadRequest($"The source and the destination are the same account, {change.To}.");
        }

        var buckets = body.Bucket is { } name
            ? AsyncEnumerable.Repeat(await GetBucketAsync(name, change, cancellationToken), 1)
            : reassignment.ListOwnedAsync(change.From, cancellationToken);
        var names = new List<string>();
        await foreach (var bucket in buckets)
        {
            if (!body.DryRun)
            {
                await reassignment.ReassignAsync(bucket, change, cancellationToken);
            }

            names.Add(bucket.Name);
        }

        return AdminResponse.Ok(new ReassignResult(change.From, change.To, [.. names], body.DryRun));
    }

    // If no account has this ID, accept the ID anyway if it owns a bucket. An import can create buckets whose owner has no account record.
    private async Task<string> GetAccountIdAsync(string account, CancellationToken cancellationToken) =>
        await accounts.FindIdAsync(account, cancellationToken)
        ?? (await metadata.ListBucketsAsync(account, "", after: null, limit: 1, cancellationToken))
            .FirstOrDefault()
            ?.OwnerId
        ?? throw new AdminException(
            AdminResponse.NotFound($"The account {account} does not exist. GET /admin/accounts lists the accounts.")
        );

    private async Task<BucketRecord> GetBucketAsync(
        string name,
        OwnerChange change,
        CancellationToken cancellationToken
    )
    {
        var bucket = await metadata.FindBucketAsync(name, cancellationToken)
            ?? throw new AdminException(AdminResponse.NotFound($"The bucket {name} does not exist."));
        return bucket.OwnerId == change.From || bucket.OwnerId == change.To
            ? bucket
            : throw new AdminException(
                AdminResponse.Conflict(
                    $"The bucket {name} belongs to the account {bucket.OwnerId}, not to {change.From}."
                )
            );
    }

    internal sealed record ReassignRequest(string From, string? To = null, string? Bucket = null, bool DryRun = false);

    internal sealed record ReassignResult(string From, string To, string[] Buckets, bool DryRun);
}
