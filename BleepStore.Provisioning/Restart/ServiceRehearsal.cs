using BleepStore.Configuration;
using BleepStore.S3.Authentication.Ldap;

namespace BleepStore.Provisioning.Restart;

/// <summary>
/// The step of a <see cref="RestartRehearsal"/> for the services without which a server starts. It looks only at changed settings, because the
/// health checks cover the running ones.
/// </summary>
internal sealed class ServiceRehearsal(RestartSubject server, BleepStoreOptions options, RehearsalFindings findings)
{
    private static readonly TimeSpan LoginTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Records what it finds.</summary>
    /// <param name="pending">The keys of the changed settings.</param>
    public async Task RunAsync(string[] pending, CancellationToken cancellationToken)
    {
        if (!options.Queue.Targets.IsEmpty && Array.Exists(pending, key => key.Split('.') is ["queue", _, _, ..]))
        {
            findings.Unverified.Add(
                "The changed event targets were not contacted, because connecting can create topics and queues."
            );
        }

        if (
            options.ExternalUsers.Ldap is not null
            && Array.Exists(pending, key => key.Split('.') is ["auth", "ldap", ..])
        )
        {
            await LogInToDirectoryAsync(cancellationToken);
        }
    }

    private async Task LogInToDirectoryAsync(CancellationToken cancellationToken)
    {
        var time = server.Environment.Time;
        using var timeout = new CancellationTokenSource(LoginTimeout, time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        var token = limit.Token;
        try
        {
            var unreadable = await new LdapDirectory(options.ExternalUsers, time).ReadAsync(
                reader => reader.CheckBasesAsync(token),
                token
            );
            findings.Risks.AddRange(
                unreadable.Select(item =>
                    $"After a restart, some LDAP users or groups would not be found. {item.Problem}"
                )
            );
        }
        catch (LdapException e)
        {
            findings.Risks.Add($"After a restart, LDAP users could not sign in. {e.Message}");
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            findings.Unverified.Add(
                "The LDAP directory has not responded in time to a login with the changed settings."
            );
        }
    }
}
