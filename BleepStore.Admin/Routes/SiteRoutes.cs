using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Admin.Accounts;
using BleepStore.Configuration;
using BleepStore.Metadata;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>JSON metadata for the lines of a site's inventory.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(SiteItem))]
internal sealed partial class SiteJson : JsonSerializerContext;

/// <summary>Streams the <see cref="SiteInventory"/> as JSON Lines.</summary>
internal sealed class SiteRoutes(IMetadataStore metadata, RootKey rootKey, BleepStoreOptions options, RootAccount root)
    : IAdminRoutes
{
    public static readonly AdminRoute<SiteItem> GetSiteInventory = new(
        "GET /admin/site/inventory",
        "Stream the identities and settings that two sites should agree on."
    )
    {
        Query = [RequiredText("salt", "16 to 256 random characters that key the fingerprints.")],
        IsStream = true,
    };

    public IEnumerable<BoundRoute> Routes =>
        [new(GetSiteInventory, (request, _) => ValueTask.FromResult(Respond(request.Query("salt"))))];

    private AdminResponse Respond(string? salt) =>
        salt is { Length: >= 16 and <= 256 }
            ? AdminResponse.Lines(token =>
                new SiteInventory(metadata, rootKey, options, root.Id, Encoding.UTF8.GetBytes(salt))
                    .ReadAsync(token)
                    .Select(item =>
                        (ReadOnlyMemory<byte>)JsonSerializer.SerializeToUtf8Bytes(item, SiteJson.Default.SiteItem)
                    )
            )
            : AdminResponse.BadRequest("salt must be 16 to 256 random characters.");
}
