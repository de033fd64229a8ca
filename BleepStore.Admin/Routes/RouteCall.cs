namespace BleepStore.Admin.Routes;

/// <summary>A client's request to an admin route.</summary>
/// <param name="Target">The percent-encoded path and query.</param>
internal abstract record RouteCall(AdminRoute Route, string Target, string? Body)
{
    /// <summary>Adds a query parameter, unless the value is null.</summary>
    public virtual RouteCall With(string name, string? value)
    {
        var parameter = Route.RequireParameter(name);
        var separator = Target.Contains('?', StringComparison.Ordinal) ? '&' : '?';
        return value is null
            ? this
            : this with
            {
                Target = $"{Target}{separator}{parameter}={Uri.EscapeDataString(value)}",
            };
    }

    // The body can hold secrets.
    public sealed override string ToString() => $"{Route.Method} {Target}";
}

/// <summary>A request whose response has a known type.</summary>
internal sealed record RouteCall<TResponse>(AdminRoute Route, string Target, string? Body)
    : RouteCall(Route, Target, Body)
{
    public override RouteCall<TResponse> With(string name, string? value) =>
        (RouteCall<TResponse>)base.With(name, value);

    public RouteCall<TResponse> With(string name, bool value) => With(name, value ? "true" : "false");
}
