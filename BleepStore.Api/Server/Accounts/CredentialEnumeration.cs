using System.Runtime.CompilerServices;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Server.Accounts;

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
}
