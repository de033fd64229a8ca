using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using Npgsql;

namespace BleepStore.Tests.Maintenance.Ownership;

/// <summary>Operator mistakes with a real PostgreSQL server.</summary>
[Part(Parts.Services)]
public sealed class PostgresMistakeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_cloned_database_does_not_own_the_bucket_but_every_server_of_the_original_does()
    {
        using var directory = new TemporaryDirectory();
        await using var postgres = await PostgresServer.StartAsync(isDurable: false, Token);
        await using var provider = await TestServer.StartAsync(_ => { });
        await using var production = new TestDeployment(directory.Path);
        await production.UseProviderAsync(provider);
        production.Settings["metadata.engine"] = "postgres";
        production.Settings["metadata.postgres.connection_string"] = postgres.ConnectionString;
        production.Settings["encryption.root_key_file"] = Path.Join(directory.Path, "root.key");
        await File.WriteAllTextAsync(Path.Join(directory.Path, "root.key"), new string('a', 64), Token);
        await production.StartAsync();
        await production.PutAsync("key", new byte[50_000]);
        await production.StopAsync();
        await using (var source = NpgsqlDataSource.Create(postgres.ConnectionString + ";Database=template1"))
        {
            await using var command = source.CreateCommand("CREATE DATABASE staging TEMPLATE postgres");
            await command.ExecuteNonQueryAsync(Token);
        }

        await using var staging = production.At(directory.Path);
        staging.Settings["metadata.postgres.connection_string"] += ";Database=staging";
        await staging.StartAsync();
        await staging.DeleteAsync("key");
        await staging.RunMaintenanceAsync();
        (await staging.RunAsync("storage", "status")).Output.ShouldContain("belongs to another database");

        await using var second = production.At(directory.Path);
        await using var reader = production.At(directory.Path);
        reader.Settings["server.read_only"] = "true";
        await Task.WhenAll(production.StartAsync(), second.StartAsync(), reader.StartAsync());
        foreach (var server in new[] { production, second, reader })
        {
            (await server.RunSuccessfullyAsync("storage", "status")).ShouldContain("\"owned\": true");
            await server.ShouldHaveAsync("key", new byte[50_000]);
        }
    }

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task A_database_that_rejects_writes_degrades_health()
    {
        await using var postgres = await PostgresServer.StartAsync(isDurable: false, Token);
        await using var server = await TestServer.StartAsync(options =>
        {
            options.IsDurable = true;
            options.Variables["BLEEPSTORE_ROOT_KEY"] = new string('a', 64);
            options
                .Set("metadata.engine", "postgres")
                .Set("metadata.postgres.connection_string", postgres.ConnectionString);
        });
        await using var source = NpgsqlDataSource.Create(postgres.ConnectionString);
        foreach (var sql in new[] { "ALTER SYSTEM SET default_transaction_read_only = on", "SELECT pg_reload_conf()" })
        {
            await using var command = source.CreateCommand(sql);
            await command.ExecuteNonQueryAsync(Token);
        }

        var heartbeat = server
            .Services.GetServices<IHealthCondition>()
            .Single(condition => condition.Name == "metadata_writes");
        await TestTimeout.UntilAsync(() => heartbeat.FindProblem() is not null);
    }
}
