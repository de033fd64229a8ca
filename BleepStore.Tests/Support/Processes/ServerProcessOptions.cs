namespace BleepStore.Tests.Support.Processes;

/// <summary>Startup options for a server under test. The defaults give an isolated store on free loopback ports.</summary>
internal sealed record ServerProcessOptions
{
    /// <summary>The directory for metadata and blobs. Null uses a new temporary directory, which is removed when the server is disposed.</summary>
    public string? DataDirectory { get; init; }

    /// <summary>Flags after the ones every server gets (<c>--host --port --ready-file</c>).</summary>
    public IReadOnlyList<string> Arguments { get; init; } = [];

    /// <summary>Environment variables that override the defaults. A null value removes the variable.</summary>
    public IReadOnlyDictionary<string, string?> Environment { get; init; } = new Dictionary<string, string?>();

    /// <summary>0 selects a new free port at each start.</summary>
    public int Port { get; init; }

    /// <summary>The address to listen on.</summary>
    public string Host { get; init; } = "127.0.0.1";

    /// <summary>A wrapper command that execs the server, for example in a network namespace. Empty for none.</summary>
    public IReadOnlyList<string> Launcher { get; init; } = [];

    public string Executable { get; init; } = RepositoryPaths.ServerExecutable;

    /// <summary>How long the ready file may take to appear.</summary>
    public TimeSpan ReadyTimeout { get; init; } = TestTimeout.Limit;

    /// <summary>How long an orderly stop may take after SIGTERM.</summary>
    public TimeSpan StopTimeout { get; init; } = TestTimeout.Limit;
}
