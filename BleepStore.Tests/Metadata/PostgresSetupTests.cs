using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Postgres;
using BleepStore.Metadata.Shared;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Metadata;

/// <summary>Tests restricted roles and PgBouncer.</summary>
[Part(Parts.Services)]
public sealed class PostgresSetupTests : StoreTest<MemoryEngine>
{
    private readonly string _name = SharedEngines.NewName("setup");

    [Fact]
    public async Task The_documented_privileges_are_sufficient_and_a_missing_one_is_named()
    {
        var postgres = await SharedServers.GetPostgresAsync();
        var url = $"postgres://{_name}@{postgres.Address}/postgres";
        await postgres.QueryAsync($"CREATE ROLE {_name} LOGIN");
        await ShouldRejectAsync(url, "Create the schema");
        await postgres.QueryAsync($"CREATE SCHEMA {_name} AUTHORIZATION {_name}");
        await (await OpenAsync(url)).DisposeAsync();

        await postgres.QueryAsync(
            $"REASSIGN OWNED BY {_name} TO bleep",
            $"GRANT USAGE ON SCHEMA {_name} TO {_name}",
            $"GRANT SELECT, INSERT, UPDATE ON {_name}.head, {_name}.rows TO {_name}"
        );
        await ShouldRejectAsync(url, "DELETE");
        await postgres.QueryAsync($"GRANT DELETE ON {_name}.rows TO {_name}");
        await using var store = await OpenAsync(url);
        await store.ExecuteAsync(NewBucket(Bucket), Cancellation);
        await store.ExecuteAsync(Put("key"), Cancellation);
        (await store.ExecuteAsync(Delete("key"), Cancellation)).ShouldHaveSingleItem().IsDone.ShouldBeTrue();
        (await store.ReadIdentityAsync(Cancellation)).ShouldContain(_name);
    }

    [Fact]
    public async Task A_read_only_open_creates_nothing()
    {
        var postgres = await SharedServers.GetPostgresAsync();
        var error = await Should.ThrowAsync<MetadataFormatException>(async () =>
            await PostgresRowStore.OpenAsync(postgres.ConnectionString, _name, Cancellation, isReadOnly: true)
        );
        error.IsEmptyDatabase.ShouldBeTrue();
        (await postgres.QueryAsync($"SELECT 1 FROM pg_namespace WHERE nspname = '{_name}'")).ShouldBeNull();
    }

    [Fact]
    public async Task PgBouncer_works_in_transaction_mode_and_unusable_settings_fail_with_a_remedy()
    {
        var port = TestPorts.Allocate();
        await using var pooler = await (await SharedServers.GetPostgresAsync()).StartPgBouncerAsync(port, Cancellation);
        var url = string.Create(CultureInfo.InvariantCulture, $"postgres://bleep@127.0.0.1:{port}");
        await ShouldRejectAsync(url + "/statement", "pool_mode");
        await ShouldRejectAsync(url + "/missing", "Add the database");
        await ShouldRejectAsync(url + "/transaction?options=-c%20work_mem%3D8MB", "ALTER ROLE");

        await using var first = await OpenAsync(url + "/transaction");
        await using var second = await OpenAsync(url + "/transaction");
        await first.ExecuteAsync(NewBucket(Bucket), Cancellation);
        for (var round = 0; round < 5; round++)
        {
            await using var snapshot = await first.OpenSnapshotAsync(Cancellation);
            await Task.WhenAll(
                Enumerable
                    .Range(round * 10, 10)
                    .Select(async number =>
                    {
                        var key = number.ToString(CultureInfo.InvariantCulture);
                        await (number % 2 == 0 ? first : second).ExecuteAsync(Put(key), Cancellation);
                        (await second.FindObjectAsync(BucketId, key, Cancellation)).ShouldNotBeNull();
                    })
            );
            (await snapshot.CountAsync(BucketId, Cancellation)).Objects.ShouldBe(round * 10);
        }
    }

    private async Task ShouldRejectAsync(string url, string remedy)
    {
        var error = await Should.ThrowAsync<RowStoreException>(() => OpenAsync(url));
        error.Message.ShouldContain(remedy);
        error.Fault.ShouldBe(RowStoreFault.Rejected);
    }

    private async Task<SharedMetadataStore> OpenAsync(string url) =>
        await SharedMetadataStore.OpenAsync(
            await PostgresRowStore.OpenAsync(url, _name, Cancellation),
            new SharedStoreOptions(),
            crashPoint: null,
            SharedEngines.FailTheTest,
            Cancellation
        );
}
