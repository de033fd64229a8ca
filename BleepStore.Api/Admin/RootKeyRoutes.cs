using BleepStore.Api.RootKeys;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Api.Admin;

/// <summary>Routes under <c>/admin/root-key</c> that identify and rotate the root key, which encrypts stored secrets.</summary>
internal sealed class RootKeyRoutes(RootKey rootKey, RootKeyRotation rotation) : IAdminRoutes
{
    public IEnumerable<AdminRoute> Routes =>
    [
        new("GET", "/admin/root-key", (_, _) => ValueTask.FromResult(AdminResponse.Ok(View(rewrapped: null)))),
        new("POST", "/admin/root-key/rotate", RotateAsync),
    ];

    private async ValueTask<AdminResponse> RotateAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        try
        {
            // Rotation must run to completion even if the client disconnects.
            return AdminResponse.Ok(View(await rotation.RotateAsync(force: request.Query("force") == "true", CancellationToken.None)));
        }
        catch (RootKeyException e)
        {
            return AdminResponse.Conflict(e.Message);
        }
    }

    private RootKeyView View(int? rewrapped) => new(rootKey.Id, rotation.Path ?? "environment or memory", [.. rootKey.PreviousIds], rewrapped);

    internal sealed record RootKeyView(string Id, string Source, string[] FormerIds, int? Rewrapped);
}
