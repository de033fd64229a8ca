namespace BleepStore.Tests.EndToEnd.Clients;

/// <summary>A third-party client, with its prerequisites and connection setup.</summary>
/// <param name="Name">The name used in the table and the test name.</param>
/// <param name="Requires">A command line that succeeds where the client is installed.</param>
/// <param name="Package">The package to install if that command fails.</param>
/// <param name="Prelude">Bash that each step of the client begins with.</param>
internal sealed record Client(string Name, string Requires, string Package, string Prelude)
{
    /// <summary>True if the steps use a server with a self-signed certificate.</summary>
    public bool OverTls { get; init; }

    /// <summary>False if the host lacks a capability that no package provides. The client is then omitted, not reported as skipped.</summary>
    public bool IsForThisMachine { get; init; } = true;
}

/// <summary>One client step. Its script runs in bash with <c>-euo pipefail</c>.</summary>
internal sealed record ClientStep(string Client, string Name, string Script)
{
    public override string ToString() => $"{Client}: {Name}";
}
