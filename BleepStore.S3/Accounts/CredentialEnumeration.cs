using System.Runtime.CompilerServices;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Accounts;

/// <summary>Reads all credentials of a store, one page at a time.</summary>
internal static class CredentialEnumeration
{
    private const int PageSize = 1000;

    public static async IAsyncEnumerable<CredentialRecord> EnumerateCredentialsAsync(
        this IMetadataStore metadata, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string? after = null;
        do
        {
            var page = await metadata.ListCredentialsAsync(after, PageSize, cancellationToken);
            foreach (var credential in page)
            {
                yield return credential;
            }

            after = page.Length < PageSize ? null : page[^1].AccessKey;
        }
        while (after is not null);
    }

    /// <summary>Returns the first matching credential, or null. Avoids asynchronous LINQ, whose assembly would otherwise load at every startup.</summary>
    public static async Task<CredentialRecord?> SearchCredentialsAsync(
        this IMetadataStore metadata, Func<CredentialRecord, bool> isMatch, CancellationToken cancellationToken)
    {
        await foreach (var credential in metadata.EnumerateCredentialsAsync(cancellationToken))
        {
            if (isMatch(credential))
            {
                return credential;
            }
        }

        return null;
    }
}
