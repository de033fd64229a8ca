using System.Text;
using BleepStore.Api.Configuration;
using BleepStore.Cluster.Log;
using BleepStore.Cluster.Members;
using BleepStore.Metadata.Etcd;
using BleepStore.Metadata.Shared;
using BleepStore.Tests.Metadata.Servers;
using Grpc.Core;

namespace BleepStore.Tests.Metadata;

/// <summary>An etcd that wants certificates and passwords, as an operator guards it.</summary>
public sealed class EtcdAccessTests
{
    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create(static bytes => bytes, static bytes => bytes);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Certificates_and_a_password_let_in_and_a_token_that_is_over_is_replaced()
    {
        using var directory = new TemporaryDirectory();
        using var certificates = ClusterCertificates.Create(new string('s', 32), "127.0.0.1", TimeProvider.System.GetUtcNow());
        var (authority, certificate, key) = certificates.Write(directory.Path);
        await using var server = await EtcdServer.StartWithTlsAsync(authority, certificate, key);
        var access = Load(("endpoints", server.Endpoint.ToString()), ("ca_file", authority), ("cert_file", certificate), ("key_file", key), ("username", "root"), ("password", "right"));
        using (var nobody = new EtcdFailoverClient(access with { User = null }, TimeProvider.System))
        {
            await AskAsync(nobody, "UserAdd", "root", "right");
            await AskAsync(nobody, "RoleAdd", "root");
            await AskAsync(nobody, "UserGrantRole", "root", "root");
            await AskAsync(nobody, "AuthEnable");
        }

        using var log = new EtcdLog(access, TimeProvider.System);
        var position = await log.TryStartEpochAsync(0, new NewEntry("head"u8.ToArray(), Epoch: 1, "record"u8.ToArray()), Token);
        position.ShouldNotBeNull();

        // All of a user's tokens end with a new password, be it the same.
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
        (await Should.ThrowAsync<RowStoreException>(async () => await wrong.FindHeadAsync(Token))).Message.ShouldContain("authentication failed");
    }

    [Fact]
    public void A_file_that_is_no_certificate_is_named()
    {
        using var directory = new TemporaryDirectory();
        var file = Path.Join(directory.Path, "notes.txt");
        File.WriteAllText(file, "no certificate");
        Should.Throw<ConfigurationException>(() => Load(("endpoints", "https://127.0.0.1:2379"), ("cert_file", file)))
            .Message.ShouldContain("must be a PEM file, with the private key in the same file or in key_file");
    }

    private static EtcdOptions Load(params (string Key, string Value)[] settings)
    {
        var environment = settings.ToDictionary(static setting => "BLEEPSTORE__METADATA__ETCD__" + setting.Key.ToUpperInvariant(), static setting => setting.Value);
        environment["BLEEPSTORE__METADATA__ENGINE"] = "etcd";
        return ConfigurationLoader.Load(file: null, environment, new Dictionary<string, SourcedValue>()).Metadata.Etcd.External!;
    }

    private static Task<byte[]> AskAsync(EtcdFailoverClient members, string method, params string[] texts)
    {
        // Messages with nothing but texts, numbered from one.
        byte[] message = [.. texts.SelectMany((text, index) => (byte[])[(byte)(((index + 1) << 3) | 2), (byte)text.Length, .. Encoding.UTF8.GetBytes(text)])];
        return members.SendAsync((invoker, options) => invoker.AsyncUnaryCall(new Method<byte[], byte[]>(MethodType.Unary, "etcdserverpb.Auth", method, Bytes, Bytes), host: null, options, message), isCommit: false, Token);
    }
}
