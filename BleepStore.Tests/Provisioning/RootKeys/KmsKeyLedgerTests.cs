using BleepStore.Metadata;
using BleepStore.Provisioning.RootKeys;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Transfer.Backups;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Provisioning.RootKeys;

/// <summary>The store knows which SSE-KMS keys it needs (ADR 119).</summary>
[Part(Parts.Slow)]
public sealed class KmsKeyLedgerTests : RestoreScenario
{
    private const string Name = "payroll/march";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Other_material_starts_only_while_no_object_uses_the_ID(bool hasLedger)
    {
        await StartAsync(Original, seed: 1);
        await StartAsync(Original, seed: 2);
        (await KeySteps.TryPutAsync(Original.Server.Client, Name)).ShouldBe(KeySteps.Ok);
        var ledger = new KmsKeyLedger(
            Original.Server.Services.GetRequiredService<IMetadataStore>(),
            TimeProvider.System
        );
        var (id, fingerprint) = (await ledger.ReadAsync(Token)).ShouldHaveSingleItem();
        await ledger.UpdateAsync(id, fingerprint, hasLedger ? fingerprint : null, Token);

        var error = await Should.ThrowAsync<Exception>(() => StartAsync(Original, seed: 1));

        error.Message.ShouldContain("KMS key payroll has other material");
        await StartAsync(Original, seed: 2);
        (await KeySteps.TryGetAsync(Original.Server.Client, Name)).ShouldBe(KeySteps.Ok);
    }

    [Fact]
    public async Task A_key_returns_to_its_key_service_only_with_the_material_that_it_used_meanwhile()
    {
        await StartAsync(Original, seed: 2);
        (await KeySteps.TryPutAsync(Original.Server.Client, Name)).ShouldBe(KeySteps.Ok);
        var metadata = Original.Server.Services.GetRequiredService<IMetadataStore>();
        var meanwhile = SeededBytes.Create(32, seed: 2);
        await AddWrappedAsync(SeededBytes.Create(32, seed: 1));

        (await FindConflictAsync([])).ShouldNotBeNull().ShouldContain("KMS key payroll has other material");
        (await FindConflictAsync(meanwhile)).ShouldBeNull();
        await AddWrappedAsync(meanwhile);
        (await FindConflictAsync([])).ShouldBeNull();

        Task<ProtectedKeys> AddWrappedAsync(byte[] material)
        {
            var purpose = new KmsKey("payroll", material).Purpose;
            var wrapped = new ProtectedKey(purpose, RootKey.FingerprintOf(material), "service", "ciphertext");
            return ProtectedKeys.UpdateAsync(
                metadata,
                TimeProvider.System,
                stored => stored with { Kms = stored.Kms.Add(wrapped) },
                Token
            );
        }

        // The check never calls the key service.
        Task<string?> FindConflictAsync(byte[] material)
        {
            var keys = new KmsKeyRing([new KmsKey("payroll", material) { Service = new KeyProtector(null!) }]);
            return new KmsKeyCheck(metadata, keys, RootKey.Generate(), TimeProvider.System).FindConflictAsync(Token);
        }
    }

    [Fact]
    public async Task A_removed_key_is_reported_until_nothing_needs_it()
    {
        await BackUpObjectAsync();
        (await Original.RunSuccessfullyAsync("key", "usage")).ShouldContain("payroll: needed by 1 object version");

        await StartAsync(Original, seed: null);

        (await ExpectAsync(Original, ExitCodes.Failure, "status")).ShouldContain("KMS key payroll is missing");
        await ExpectAsync(Original, ExitCodes.Failure, "key", "usage");
        await Original.DeleteAsync(Name);
        (await Original.RunSuccessfullyAsync("key", "usage", "--backup", Target)).ShouldContain(
            "payroll: needed by 1 snapshot"
        );
        (await Original.RunAsync("status")).Output.ShouldNotContain("payroll");
        await StartAsync(Original, seed: 1);
        (await Original.RunSuccessfullyAsync("key", "usage")).ShouldContain("payroll: not needed");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_built_in_key_does_not_pass_for_a_removed_key_that_had_its_alias(bool hasStoreKey)
    {
        const string alias = "alias/aws/s3";
        Configure(Original, seed: 1);
        Original.Settings["encryption.kms.keys.0.id"] = alias;
        await Original.StartAsync();
        await PutWithDefaultKeyAsync("configured");
        if (hasStoreKey)
        {
            await PutEncryptedAsync("secret");
        }

        await StartAsync(Original, seed: null);

        (await ExpectAsync(Original, ExitCodes.Failure, "status")).ShouldContain($"KMS key {alias} is missing");
        await PutWithDefaultKeyAsync("built-in");
        (await ExpectAsync(Original, ExitCodes.Failure, "key", "usage")).ShouldContain("files/configured");
        await Original.DeleteAsync("configured");
        (await Original.RunSuccessfullyAsync("key", "usage")).ShouldNotContain(alias);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(2)]
    public async Task A_verification_and_a_restore_name_the_key_that_they_lack(int? seed)
    {
        await BackUpObjectAsync();
        await Original.RunSuccessfullyAsync("backup", "verify", Target);
        var host = AddHost("new");
        Configure(host, seed);

        (await ExpectAsync(host, ExitCodes.Failure, "backup", "verify", Target)).ShouldContain("KMS key payroll");
        (await ExpectAsync(host, ExitCodes.Failure, "restore", Target)).ShouldContain("KMS key payroll");

        await StartAsync(host, seed: null);
        (await ExpectAsync(host, ExitCodes.Failure, "status")).ShouldContain("KMS key payroll is missing");
        await StartAsync(host, seed: 1);
        (await KeySteps.TryGetAsync(host.Server.Client, Name)).ShouldBe(KeySteps.Ok);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_verification_and_a_restore_lack_a_key_that_had_the_built_in_alias(bool hasStoreKey)
    {
        const string named = "KMS key alias/aws/s3";
        Configure(Original, seed: 1);
        Original.Settings["encryption.kms.keys.0.id"] = "alias/aws/s3";
        await Original.StartAsync();
        await PutWithDefaultKeyAsync("configured");
        if (hasStoreKey)
        {
            await PutEncryptedAsync("secret");
        }

        await BackUpAsync(Original, "--with-root-key");
        await Original.RunSuccessfullyAsync("backup", "verify", Target);
        (await Original.RunSuccessfullyAsync("key", "usage", "--backup", Target, "--json")).ShouldContain(named);
        var host = AddHost("new");
        Configure(host, seed: null);

        (await ExpectAsync(host, ExitCodes.Failure, "backup", "verify", Target)).ShouldContain(named);
        (await ExpectAsync(host, ExitCodes.Failure, "restore", Target)).ShouldContain(named);

        await StartAsync(host, seed: null);
        (await ExpectAsync(host, ExitCodes.Failure, "status")).ShouldContain($"{named} is missing");
    }

    [Fact]
    public async Task Objects_of_the_built_in_key_need_no_configured_key_after_a_restore()
    {
        await StartAsync(Original, seed: null);
        await PutWithDefaultKeyAsync("built-in");
        await BackUpAsync(Original, "--with-root-key");
        var host = AddHost("new");

        await host.RunSuccessfullyAsync("backup", "verify", Target);
        await host.RunSuccessfullyAsync("restore", Target);

        await StartAsync(host, seed: null);
        (await host.RunAsync("status")).Output.ShouldNotContain("KMS key");
    }

    [Fact]
    public async Task An_encrypted_target_is_verified_and_tested_with_its_own_keys_on_a_host_that_has_others()
    {
        await File.WriteAllTextAsync(PathOf("password"), "correct horse", Token);
        string[] password = ["--password-file", PathOf("password")];
        await StartAsync(Original, seed: 1);
        (await KeySteps.TryPutAsync(Original.Server.Client, Name)).ShouldBe(KeySteps.Ok);
        await BackUpAsync(Original, password);
        var host = AddHost("new");
        Configure(host, seed: 2);
        host.Settings["encryption.kms.keys.0.id"] = "other";
        var scratch = Directory.CreateDirectory(PathOf("scratch")).FullName;

        await host.RunSuccessfullyAsync(["backup", "verify", Target, .. password]);
        await host.RunSuccessfullyAsync(["backup", "test", Target, "--dir", scratch, .. password]);

        // The restored store would run with the host's keys.
        (await ExpectAsync(host, ExitCodes.Failure, ["restore", Target, .. password])).ShouldContain("KMS key payroll");
    }

    [Fact]
    public async Task A_verification_fails_on_a_host_that_lacks_the_root_key_of_encrypted_objects()
    {
        await Original.StartAsync();
        await PutEncryptedAsync("secret");
        await BackUpWithoutKeyAsync(Original);
        var host = AddHost("new");

        (await ExpectAsync(host, ExitCodes.Failure, "backup", "verify", Target)).ShouldContain("Objects need root key");

        await host.RunSuccessfullyAsync("backup", "verify", Target, "--root-key", KeyOf(Original));
    }

    private static void Configure(TestDeployment store, int? seed)
    {
        store.Settings.Remove("encryption.kms.keys.0.id");
        store.Settings.Remove("encryption.kms.keys.0.material");
        if (seed is not null)
        {
            store.Settings["encryption.kms.keys.0.id"] = "payroll";
            store.Settings["encryption.kms.keys.0.material"] = Convert.ToBase64String(
                SeededBytes.Create(32, seed.Value)
            );
        }
    }

    private static Task StartAsync(TestDeployment store, int? seed)
    {
        Configure(store, seed);
        return store.StartAsync();
    }

    private async Task PutWithDefaultKeyAsync(string key) =>
        await Original.Server.Client.PutObjectAsync(
            new()
            {
                BucketName = Bucket,
                Key = key,
                ContentBody = key,
                ServerSideEncryptionMethod = Amazon.S3.ServerSideEncryptionMethod.AWSKMS,
            },
            Token
        );

    private async Task BackUpObjectAsync()
    {
        await StartAsync(Original, seed: 1);
        (await KeySteps.TryPutAsync(Original.Server.Client, Name)).ShouldBe(KeySteps.Ok);
        await BackUpAsync(Original, "--with-root-key");
    }
}
