using System.Text;
using BleepStore.Provisioning.RootKeys;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Tests.S3.Authentication;

/// <summary>The root key is created once and kept private. Unwrapping fails with another key, in another context, or after modification.</summary>
public sealed class RootKeyTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("bleepstore-root-key-");

    private string KeyFile => Path.Combine(_directory.FullName, "root.key");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public void A_new_store_gets_a_key_file_that_only_its_owner_reads()
    {
        var key = RootKeyFile.Open(KeyFile, fromEnvironment: null, mayCreate: true);
        var text = File.ReadAllText(KeyFile);
        text.ShouldMatch("^[0-9a-f]{64}\n$");
        text.ShouldBe(key.ToHex() + "\n");
        if (!OperatingSystem.IsWindows())
        {
            File.GetUnixFileMode(KeyFile).ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        _directory.GetFiles().Length.ShouldBe(1);
    }

    [Fact]
    public void The_next_start_reads_the_same_key()
    {
        var wrapped = RootKeyFile
            .Open(KeyFile, fromEnvironment: null, mayCreate: true)
            .Wrap("secret"u8, "credential/AKID");
        var next = RootKeyFile.Open(KeyFile, fromEnvironment: "", mayCreate: false);
        Encoding.UTF8.GetString(next.Unwrap(wrapped, "credential/AKID")).ShouldBe("secret");
    }

    [Fact]
    public void Two_stores_get_two_keys() => RootKey.Generate().ToHex().ShouldNotBe(RootKey.Generate().ToHex());

    [Fact]
    public void The_environment_wins_and_leaves_no_file()
    {
        var hex = RootKey.Generate().ToHex();
        RootKeyFile.Open(KeyFile, hex.ToUpperInvariant(), mayCreate: true).ToHex().ShouldBe(hex);
        File.Exists(KeyFile).ShouldBeFalse();
    }

    [Fact]
    public void A_store_with_wrapped_secrets_and_no_key_does_not_start()
    {
        var error = Should.Throw<RootKeyException>(() =>
            RootKeyFile.Open(KeyFile, fromEnvironment: null, mayCreate: false)
        );
        error.Message.ShouldContain(KeyFile);
        error.Message.ShouldContain("BLEEPSTORE_ROOT_KEY");
        File.Exists(KeyFile).ShouldBeFalse();
    }

    [Theory]
    [InlineData("")]
    [InlineData("abc")]
    [InlineData("zz00000000000000000000000000000000000000000000000000000000000000")]
    [InlineData("000000000000000000000000000000000000000000000000000000000000000000")]
    [InlineData("00000000000000000000000000000000 0000000000000000000000000000000")]
    public void A_corrupt_key_file_fails_startup_and_is_not_modified(string content)
    {
        File.WriteAllText(KeyFile, content);
        var error = Should.Throw<RootKeyException>(() =>
            RootKeyFile.Open(KeyFile, fromEnvironment: null, mayCreate: true)
        );
        error.Message.ShouldContain(KeyFile);
        if (content.Length > 0)
        {
            error.Message.ShouldNotContain(content);
        }

        File.ReadAllText(KeyFile).ShouldBe(content);
    }

    [Fact]
    public void A_malformed_environment_variable_fails_startup_and_is_not_echoed()
    {
        var error = Should.Throw<RootKeyException>(() => RootKeyFile.Open(KeyFile, "hunter2", mayCreate: true));
        error.Message.ShouldContain("BLEEPSTORE_ROOT_KEY");
        error.Message.ShouldNotContain("hunter2");
    }

    [Fact]
    public void An_incomplete_file_left_by_a_crash_is_replaced()
    {
        File.WriteAllText(KeyFile + ".new", "0123");
        RootKeyFile.Open(KeyFile, fromEnvironment: null, mayCreate: true);
        _directory.GetFiles().Select(file => file.Name).ShouldBe(["root.key"]);
    }

    [Fact]
    public void A_symbolic_link_at_the_key_file_path_is_not_followed()
    {
        TestLinks.RequireSymbolicLinks();
        var target = Path.Combine(_directory.FullName, "victim");
        File.WriteAllText(target, "precious");
        File.CreateSymbolicLink(KeyFile + ".new", target);
        RootKeyFile.Open(KeyFile, fromEnvironment: null, mayCreate: true);
        File.ReadAllText(target).ShouldBe("precious");
    }

    [Fact]
    public void A_missing_directory_fails_startup_with_a_clear_message() =>
        Should
            .Throw<RootKeyException>(() =>
                RootKeyFile.Open(
                    Path.Combine(_directory.FullName, "none", "root.key"),
                    fromEnvironment: null,
                    mayCreate: true
                )
            )
            .Message.ShouldContain("cannot be created");

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(40)]
    [InlineData(100_000)]
    public void Secrets_of_any_size_round_trip(int size)
    {
        var key = RootKey.Generate();
        var secret = Enumerable.Range(0, size).Select(i => (byte)i).ToArray();
        key.Unwrap(key.Wrap(secret, "a"), "a").ShouldBe(secret);
    }

    [Fact]
    public void Wrapping_the_same_secret_twice_gives_different_results()
    {
        var key = RootKey.Generate();
        key.Wrap("secret"u8, "a").ShouldNotBe(key.Wrap("secret"u8, "a"));
    }

    [Fact]
    public void Unwrapping_with_another_key_reports_the_key_mismatch()
    {
        var (first, second) = (RootKey.Generate(), RootKey.Generate());
        var error = Should.Throw<RootKeyException>(() => second.Unwrap(first.Wrap("secret"u8, "a"), "a"));
        error.Message.ShouldContain(first.Id);
        error.Message.ShouldContain(second.Id);
    }

    [Fact]
    public void Every_changed_byte_is_noticed()
    {
        var key = RootKey.Generate();
        var wrapped = key.Wrap("secret"u8, "a");
        for (var i = 0; i < wrapped.Length; i++)
        {
            var changed = wrapped.ToArray();
            changed[i] ^= 1;
            Should.Throw<RootKeyException>(() => key.Unwrap(changed, "a"), $"byte {i}");
        }
    }

    [Fact]
    public void Every_truncation_is_detected()
    {
        var key = RootKey.Generate();
        var wrapped = key.Wrap("secret"u8, "a");
        for (var length = 0; length < wrapped.Length; length++)
        {
            Should.Throw<RootKeyException>(() => key.Unwrap(wrapped.AsSpan(0, length), "a"), $"length {length}");
        }
    }

    [Fact]
    public void A_secret_moved_to_another_context_does_not_unwrap()
    {
        var key = RootKey.Generate();
        var wrapped = key.Wrap("secret"u8, "credential/alice");
        Should
            .Throw<RootKeyException>(() => key.Unwrap(wrapped, "credential/bob"))
            .Message.ShouldContain("belongs to another record");
    }

    [Fact]
    public void The_string_form_of_a_key_reveals_nothing() =>
        $"{RootKey.Generate()}".ShouldMatch("^root key [0-9a-f]{8}$");
}
