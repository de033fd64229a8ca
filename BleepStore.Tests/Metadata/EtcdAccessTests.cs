using System.Text;
using BleepStore.Cluster.Log;
using BleepStore.Cluster.Members;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Metadata.Etcd;
using BleepStore.Metadata.Shared;
using BleepStore.Tests.Metadata.Servers;
using Grpc.Core;

namespace BleepStore.Tests.Metadata;

/// <summary>Tests an etcd that requires client certificates and passwords.</summary>
public sealed class EtcdAccessTests
{
    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create(static bytes => bytes, static bytes => bytes);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Services)]
    public async Task Certificate_and_password_authentication_succeeds_and_an_expired_token_is_replaced()
    {
        using var directory = new TemporaryDirectory();
        using var certificates = ClusterCertificates.Create(
            new string('s', 32),
            "127.0.0.1",
            TimeProvider.System.GetUtcNow()
        );
        var (authority, certificate, key) = certificates.Write(directory.Path);
        await using var server = await EtcdServer.StartWithTlsAsync(authority, certificate, key);
        var access = Load(
            ("endpoints", server.Endpoint.ToString()),
            ("ca_file", authority),
            ("cert_file", certificate),
            ("key_file", key),
            ("username", "root"),
            ("password", "right")
        );
        using (var nobody = new EtcdFailoverClient(access with { User = null }, TimeProvider.System))
        {
            await AskAsync(nobody, "UserAdd", "root", "right");
            await AskAsync(nobody, "RoleAdd", "root");
            await AskAsync(nobody, "UserGrantRole", "root", "root");
            await AskAsync(nobody, "AuthEnable");
        }

        using var log = new EtcdLog(access, TimeProvider.System);
        var position = await log.TryStartEpochAsync(
            0,
            new NewEntry("head"u8.ToArray(), Epoch: 1, "record"u8.ToArray()),
            Token
        );
        position.ShouldNotBeNull();

        // Setting a password invalidates all of the user's tokens, even if the password is unchanged.
        using (var root = new EtcdFailoverClient(access, TimeProvider.System))
            await AskAsync(root, "UserChangePassword", "root", "right");
        var heads = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => log.FindHeadAsync(Token).AsTask()));
        heads.ShouldAllBe(head => head!.Version == position.Value);
        await foreach (var commits in log.FollowAsync(position.Value - 1, Token))
        {
            commits.ShouldHaveSingleItem().Position.ShouldBe(position.Value);
            break;
        }

        using var wrong = new EtcdLog(access with { User = new EtcdUser("root", "wrong") }, TimeProvider.System);
        (
            await Should.ThrowAsync<RowStoreException>(async () => await wrong.FindHeadAsync(Token))
        ).Message.ShouldContain("authentication failed");
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task A_denied_compaction_fails_and_names_the_root_role()
    {
        await EtcdServer.RequireFixedAsync();
        await using var server = await EtcdServer.StartWithAsync("--bcrypt-cost=4");
        var options = new EtcdOptions([server.Endpoint], User: await server.RestrictAsync("bleepstore/"));
        using var log = new EtcdLog(options, TimeProvider.System);
        var entry = new NewEntry("head"u8.ToArray(), Epoch: 1, "record"u8.ToArray());
        var first = (await log.TryStartEpochAsync(0, entry, Token)).ShouldNotBeNull();
        var second = (await log.TryAppendAsync(first, entry, Token)).ShouldNotBeNull();

        var denial = await Should.ThrowAsync<RowStoreException>(async () => await log.CompactAsync(second, Token));
        denial.Message.ShouldContain("needs the root role");

        await server.ControlAsync("--user=root:pw user grant-role store root");
        await log.CompactAsync(second, Token);
        await Should.ThrowAsync<LogCompactedException>(async () => await log.FindAsync(first, Token));
    }

    [Fact]
    public void An_invalid_certificate_file_is_named_in_the_error()
    {
        using var directory = new TemporaryDirectory();
        var file = Path.Join(directory.Path, "notes.txt");
        File.WriteAllText(file, "no certificate");
        Should
            .Throw<ConfigurationException>(() => Load(("endpoints", "https://127.0.0.1:2379"), ("cert_file", file)))
            .Message.ShouldContain("must be a PEM file, with the private key in the same file or in key_file");
    }

    private static EtcdOptions Load(params (string Key, string Value)[] settings)
    {
        var environment = settings.ToDictionary(
            static setting => "BLEEPSTORE__METADATA__ETCD__" + setting.Key.ToUpperInvariant(),
            static setting => setting.Value
        );
        environment["BLEEPSTORE__METADATA__ENGINE"] = "etcd";
        return ConfigurationLoader
            .Load(file: null, environment, new Dictionary<string, SourcedValue>())
            .Metadata.Etcd.External!;
    }

    private static Task<byte[]> AskAsync(EtcdFailoverClient members, string method, params string[] texts)
    {
        // Encodes a protobuf message with only string fields, numbered from 1.
        byte[] message =
        [
            .. texts.SelectMany(
                (text, index) =>
                    (byte[])[(byte)(((index + 1) << 3) | 2), (byte)text.Length, .. Encoding.UTF8.GetBytes(text)]
            ),
        ];
        return members.SendAsync(
            (invoker, options) =>
                invoker.AsyncUnaryCall(
                    new Method<byte[], byte[]>(MethodType.Unary, "etcdserverpb.Auth", method, Bytes, Bytes),
                    host: null,
                    options,
                    message
                ),
            isCommit: false,
            Token
        );
    }
}
