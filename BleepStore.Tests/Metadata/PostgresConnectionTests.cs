using System.Globalization;
using BleepStore.Cluster.Members;
using BleepStore.Metadata.Postgres;
using BleepStore.Metadata.Shared;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using Npgsql;

namespace BleepStore.Tests.Metadata;

/// <summary>Tests connection strings, with psql as the reference.</summary>
public sealed class PostgresConnectionTests
{
    private const string Session = """
        SELECT concat_ws('|', current_user, current_database(), current_setting('work_mem'), inet_client_addr(), version, client_dn,
            replace(current_setting('application_name'), 'BleepStore', 'psql')) FROM pg_stat_ssl WHERE pid = pg_backend_pid()
        """;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Services)]
    public async Task A_connection_string_opens_the_same_session_as_in_psql()
    {
        using var directory = new TemporaryDirectory();
        using var certificates = ClusterCertificates.Create(
            new string('s', 32),
            "db.test",
            TimeProvider.System.GetUtcNow()
        );
        using var unrelated = ClusterCertificates.Create(
            new string('u', 32),
            "db.test",
            TimeProvider.System.GetUtcNow()
        );
        var (ca, certificate, key) = certificates.Write(directory.Path);
        var wrongCa = unrelated
            .Write(Directory.CreateDirectory(Path.Join(directory.Path, "wrong-ca")).FullName)
            .Authority;
        await using var postgres = await PostgresServer.StartAsync(isDurable: false, Token);
        foreach (var (name, file) in new[] { ("server.crt", certificate), ("server.key", key), ("ca.crt", ca) })
            await postgres.WriteFileAsync(name, await File.ReadAllTextAsync(file, Token), Token);
        await postgres.WriteFileAsync(
            "pg_hba.conf",
            "local all all trust\nhost all my-app 127.0.0.1/32 scram-sha-256\nhost all all 127.0.0.1/32 trust\n",
            Token
        );
        await postgres.QueryAsync(
            "CREATE ROLE \"my-app\" LOGIN PASSWORD 'a-#?:+;=''@ é'",
            "CREATE DATABASE \"my-db/1\"",
            "ALTER SYSTEM SET ssl = on",
            "ALTER SYSTEM SET ssl_ca_file = 'ca.crt'",
            "SELECT pg_reload_conf()"
        );
        await TestTimeout.UntilAsync(async () => await postgres.QueryAsync("SHOW ssl") is "on");
        var (address, port) = (postgres.Address, postgres.Port.ToString(CultureInfo.InvariantCulture));
        var environment = new Dictionary<string, string>
        {
            ["HOME"] = directory.Path,
            ["PGHOST"] = "127.0.0.1",
            ["PGPORT"] = port,
            ["PGDATABASE"] = "template1",
        };
        await File.WriteAllTextAsync(
            Path.Join(directory.Path, ".pg_service.conf"),
            "[store]\n# comment\nuser=bleep\ndbname=my-db/1\n[other]\noptions=-cwork_mem=9MB\n",
            Token
        );
        var (url, login) = (
            $"postgres://bleep@{address}/postgres",
            $"postgresql://my-app:a-#?:+;='%40%20%C3%A9@{address}/my-db%2F1"
        );
        string[] valid =
        [
            url,
            url + "?",
            login,
            login + "?sslmode=require&channel_binding=require",
            "postgres://bleep@",
            $"postgres://bleep@:{port}/",
            "postgres://?service=store",
            url + "?application_name=a-b+c%26d&options=-c%20work_mem%3D7MB&",
            url + "?dbname=my-db/1&ssl=true",
            url + "?sslmode=require&sslmode=disable",
            url + "?sslmode=allow",
            $"{url}?sslmode=verify-ca&sslrootcert={ca}&sslcert={certificate}&sslkey={key}",
            url + "?ssl_max_protocol_version=TLSv1.2",
            $"postgres://bleep@db.test?hostaddr=127.0.0.1&sslmode=verify-full&sslrootcert={ca}",
            url + "?target_session_attrs=read-write&connect_timeout=5000",
            url + "?keepalives=1&keepalives_idle=30&keepalives_interval=5&keepalives_count=3&tcp_user_timeout=9000",
            url + "?keepalives=0&keepalives_idle=0&sslpassword=x",
            url
                + "?gssencmode=disable&client_encoding=auto&sslsni=1&sslcompression=0&krbsrvname=x&replication=false&sslcrl=missing&passfile=missing",
            $"postgres://bleep@{Uri.EscapeDataString(directory.Path)},{address}/postgres",
            $"postgres://bleep@[127.0.0.1]:{port}",
            $"postgres://bleep@{Uri.EscapeDataString(postgres.SocketDirectory)}/postgres?sslmode=require",
            $"postgres:///postgres?host={postgres.SocketDirectory}&user=bleep",
            $@"host=127.0.0.1 port = {port} user=my-app password='a-#?:+;=\'@ é' dbname=my-db/1",
            @"user=bleep options=-c\ work_mem=6MB password=''",
            "service=store",
        ];
        string[] invalid =
        [
            url + "?unknown=1",
            url + "?sslmode",
            url + "?sslmode=wrong",
            url + "?port=70000",
            url + "?application_name=%00",
            url + "?connect_timeout=soon",
            url + "?service=missing",
            $"{url}?port={port},{port}",
            url + "?target_session_attrs=wrong",
            url + "?channel_binding=require",
            url + "?gssencmode=require",
            $"{url}?sslmode=require&sslrootcert={wrongCa}",
            $"postgres://bleep@other.test?hostaddr=127.0.0.1&sslmode=verify-full&sslrootcert={ca}",
            url + "?sslmode=verify-full&sslrootcert=missing",
            $"postgres://my-app:wrong@{address}",
            "postgres://[::1",
            "host=127.0.0.1 user='bleep",
        ];

        var differences = new List<string>();
        foreach (var text in valid.Concat(invalid))
        {
            var psql = await ToolProcess.RunAsync(
                new ToolCommand(postgres.Psql, "-XwAt", "-d", text, "-c", Session) { Environment = environment },
                Token
            );
            var (session, error) = await ConnectAsync(text, environment);
            if (session != psql.StandardOutput.Trim() || (error is null) != valid.Contains(text))
            {
                differences.Add(
                    $"{text}\n  psql: {psql.StandardOutput}{psql.StandardError}  BleepStore: {session}{error}"
                );
            }
        }

        differences.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(
        "postgres://u@[::1]:1,b/d?Maximum%20Pool%20Size=5&sslnegotiation=postgres&require_auth=scram-sha-256,md5",
        "::1 1, b 5432"
    )]
    [InlineData("Host=[::1]:1, ::2,b:3;Port=2", "::1 1, ::2 2, b 3")]
    [InlineData("host=a;port=2;username=u", "a 2")]
    [InlineData("port=2; host=a", "a 2")]
    [InlineData("password=x;y host=a,b port=2", "a 2, b 2")]
    public void Hosts_and_ports_are_read_from_every_form(string text, string expected) =>
        string.Join(
                ", ",
                Parse(text)
                    .Select(endpoint =>
                        FormattableString.Invariant($"{endpoint.Settings.Host} {endpoint.Settings.Port}")
                    )
            )
            .ShouldBe(expected);

    [Theory]
    [InlineData("postgres://user:secret/1@host/db")]
    [InlineData("postgres://user:1@secret@host/db")]
    [InlineData("postgre://user:secret@host/db?sslmode=require")]
    [InlineData("host=a password='secret")]
    [InlineData("Host=a;Password=1;secret=2")]
    [InlineData("Password=secret")]
    public void An_error_does_not_reveal_the_password(string text) =>
        Should.Throw<ArgumentException>(() => Parse(text)).Message.ShouldNotContain("secret");

    [Theory]
    [InlineData("Host=db.test", SslMode.VerifyFull)]
    [InlineData("postgres://db.test", SslMode.VerifyFull)]
    [InlineData("postgres://db.test?sslmode=require", SslMode.Require)]
    [InlineData("Host=127.0.0.1", SslMode.Prefer)]
    public void An_access_token_is_sent_only_to_a_verified_server_by_default(string text, SslMode expected) =>
        Parse(text, usesToken: true)[0].Settings.SslMode.ShouldBe(expected);

    private static PostgresEndpoint[] Parse(string text, bool usesToken = false) =>
        PostgresConnection.Parse(text, usesToken, static _ => null);

    private static async Task<(string? Session, string? Error)> ConnectAsync(
        string text,
        Dictionary<string, string> environment
    )
    {
        try
        {
            await using var hosts = new PostgresHosts([
                .. PostgresConnection
                    .Parse(text, usesToken: false, name => environment.GetValueOrDefault(name))
                    .Select(endpoint => new PostgresHost(
                        new RotatingSecret(text),
                        _ => endpoint,
                        passwordProvider: null
                    )),
            ]);
            await using var connection = await hosts.RunAsync(
                session => ValueTask.FromResult(session.Connection),
                isCommit: false,
                Token
            );
            await using var command = new NpgsqlCommand(Session, connection);
            return ((string?)await command.ExecuteScalarAsync(Token), null);
        }
        catch (Exception e) when (e is ArgumentException or RowStoreException)
        {
            return ("", e.Message);
        }
    }
}
