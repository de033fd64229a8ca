namespace BleepStore.Admin.Routes;

/// <summary>Handles requests for one admin route.</summary>
internal delegate ValueTask<AdminResponse> AdminHandler(AdminRequest request, CancellationToken cancellationToken);

/// <summary>An admin API route.</summary>
/// <param name="Path">The path template, where <c>{}</c> matches one path segment.</param>
internal sealed record AdminRoute(string Method, string Path, AdminHandler Handler)
{
    /// <summary>The route's name in traces and audit records.</summary>
    public string Name { get; } = $"{Method} {Path}";

    /// <summary>The maximum size of the request body. Only the root user and the admin token get far enough to send one.</summary>
    public int MaxBodyBytes { get; init; } = 64 << 10;

    /// <summary>True if the root user's temporary credentials suffice. A browser stores them, so the route must only read, and reveal no secret.</summary>
    public bool AcceptsRootSession { get; init; }

    /// <summary>True if requests to this route are written to the audit log. All routes except GET and HEAD routes are audited.</summary>
    public bool IsAudited => Method is not ("GET" or "HEAD");

    /// <summary>Matches a path against the template. <paramref name="argument"/> receives the route parameter, still percent-encoded.</summary>
    public bool Matches(string path, out string? argument)
    {
        argument = null;
        var template = Path.Split('/');
        var segments = path.Split('/');
        if (template.Length != segments.Length)
        {
            return false;
        }

        for (var i = 0; i < template.Length; i++)
        {
            if (template[i] == "{}" && segments[i].Length > 0)
            {
                argument = segments[i];
            }
            else if (template[i] != segments[i])
            {
                return false;
            }
        }

        return true;
    }
}

/// <summary>A group of admin routes that belong together.</summary>
internal interface IAdminRoutes
{
    IEnumerable<AdminRoute> Routes { get; }
}
