namespace BleepStore.Storage.Gateways;

/// <summary>The provider's storage classes for the objects of a tier.</summary>
/// <param name="Blobs">The class of the blobs.</param>
/// <param name="Markers">
/// The class of <c>owner.json</c> and <c>store.json</c>. They are read and replaced constantly, and a cheaper class would bill each
/// replacement for its minimum duration. The class is explicit because a bucket's default can be a cheaper one.
/// </param>
internal sealed record ProviderClasses(string Blobs, string Markers)
{
    public string Of(NewObject target) => BlobId.TryParse(target.Name, out _) ? Blobs : Markers;
}
