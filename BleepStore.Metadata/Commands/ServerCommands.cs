using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>A server's membership status after a heartbeat.</summary>
internal enum ServerStanding
{
    /// <summary>The server was declared dead. Its writes are rejected until it registers with a new boot number.</summary>
    Removed,

    Member,

    /// <summary>The server is the leader, which runs background maintenance for the whole store.</summary>
    Leader,
}

/// <summary>
/// Records a server's heartbeat, which also lists the data that the server is reading. Used when several servers share a metadata database.
/// If there is no leader, this server becomes the leader.
/// </summary>
internal sealed record ReportServer : MetadataCommand<ServerStanding>
{
    /// <summary>The heartbeat. Beat numbers start at 1.</summary>
    public required ServerRecord Server { get; init; }

    /// <summary>True if the server gives up the leadership, or does not take it.</summary>
    internal bool DeclinesLeadership { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override ServerStanding Apply(IMetadataTransaction transaction)
    {
        var servers = transaction.ListServers();
        var before = servers.FirstOrDefault(server => server.Boot == Server.Boot);
        if (before is null && Server.Beat > 1)
        {
            return ServerStanding.Removed;
        }

        var leads = !DeclinesLeadership && (before is { IsLeader: true } || !servers.Any(server => server.IsLeader));
        transaction.PutServer(Server with { IsLeader = leads });
        return leads ? ServerStanding.Leader : ServerStanding.Member;
    }
}

/// <summary>Removes a stopping or unresponsive server from a shared store. Any later metadata write from that server is rejected.</summary>
internal sealed record RemoveServer : MetadataCommand<bool>
{
    public required uint Boot { get; init; }

    /// <summary>If set, the server is removed only if its latest heartbeat still has this number. Null when a server removes itself.</summary>
    public long? Beat { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override bool Apply(IMetadataTransaction transaction)
    {
        if (
            transaction.ListServers().FirstOrDefault(server => server.Boot == Boot) is not { } server
            || (Beat is { } beat && beat != server.Beat)
        )
        {
            return false;
        }

        transaction.DeleteServer(Boot);
        return true;
    }
}
