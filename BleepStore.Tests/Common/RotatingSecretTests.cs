using BleepStore.Metadata.Cosmos;
using BleepStore.Metadata.Shared;

namespace BleepStore.Tests.Common;

/// <summary>A secret changes only for one that works, and failures read its file at a bounded rate.</summary>
public sealed class RotatingSecretTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly List<string> _attempts = [];
    private readonly List<SecretEvent> _events = [];
    private readonly RotatingSecret _secret;
    private string? _file = "old";
    private string _valid = "old";
    private int _reads;

    public RotatingSecretTests() =>
        _secret = new RotatingSecret("old", Read) { Time = _time, Observer = (change, _) => _events.Add(change) };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_rejected_login_is_repeated_with_the_secret_from_the_file()
    {
        _file = "new";
        await LogInAsync();
        _valid = "new";
        await LogInAsync();
        await LogInAsync();

        _attempts.ShouldBe(["old", "old", "new", "new"]);
        _events.ShouldBe([SecretEvent.Replaced]);
        _reads.ShouldBe(1);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("ne")]
    public async Task A_missing_or_incomplete_file_never_replaces_the_working_secret(string? content)
    {
        for (var round = 0; round < 3; round++)
        {
            _file = content is null ? null : content + new string('x', round);
            _secret.Reload();
        }

        await LogInAsync();

        _secret.Value.ShouldBe("old");
        _events.ShouldBe([content is null ? SecretEvent.FileUnusable : SecretEvent.Rejected]);
    }

    [Fact]
    public async Task Failures_read_and_try_the_file_once_per_interval_and_report_the_known_secret()
    {
        _file = "wrong";
        _valid = "new";
        for (var attempt = 0; attempt < 100; attempt++)
        {
            (await Should.ThrowAsync<UnauthorizedAccessException>(LogInAsync)).Message.ShouldBe("old");
        }

        (_reads, _attempts.Count).ShouldBe((1, 101));

        _file = "new";
        _time.Advance(RotatingSecret.RereadInterval);
        await LogInAsync();
    }

    [Theory]
    [InlineData("new", "old")]
    [InlineData("early", "early")]
    [InlineData("new", "new")]
    public async Task A_login_that_tried_a_secret_too_early_finds_the_one_that_works(string file, string valid)
    {
        _file = "early";
        _secret.Reload();
        var rejection = new TaskCompletionSource();
        var slow = LogInAsync(rejection.Task);

        _file = file;
        _valid = valid;
        rejection.SetResult();

        await slow;
        _secret.Value.ShouldBe(_valid);
    }

    [Fact]
    public async Task A_revocation_just_after_a_rejected_file_fails_no_login()
    {
        _file = "ne";
        _secret.Reload();
        await LogInAsync();

        _file = "new";
        _valid = "new";
        await LogInAsync();

        _attempts.ShouldBe(["ne", "old", "old", "new"]);
    }

    [Fact]
    public async Task A_success_ends_the_pause_after_an_unrelated_denial()
    {
        _valid = "none";
        await Should.ThrowAsync<UnauthorizedAccessException>(LogInAsync);
        _valid = "old";
        await LogInAsync();

        _file = "new";
        _valid = "new";
        await LogInAsync();

        _secret.Value.ShouldBe("new");
    }

    [Fact]
    public async Task A_login_that_is_slower_than_two_rotations_uses_the_newest_secret()
    {
        _file = "second";
        _valid = "third";
        var rejection = new TaskCompletionSource();
        var slow = _secret.LogInAsync(
            value => AttemptAsync(value, value == "second" ? rejection.Task : Task.CompletedTask),
            e => e is UnauthorizedAccessException
        );

        _file = "third";
        _secret.Reload();
        await LogInAsync();
        rejection.SetResult();

        (await slow).ShouldBeTrue();
        _events.ShouldBe([SecretEvent.Replaced]);
    }

    [Fact]
    public async Task A_late_success_does_not_bring_back_a_replaced_secret()
    {
        var response = new TaskCompletionSource();
        var slow = LogInAsync(response.Task);
        _file = "new";
        _valid = "new";
        await LogInAsync();

        response.SetResult();
        await slow;

        _secret.IsInUse("old").ShouldBeFalse();
    }

    [Fact]
    public async Task Requests_with_different_Cosmos_DB_keys_take_turns()
    {
        const string Prefix = "AccountEndpoint=https://127.0.0.1/;AccountKey=";
        var secret = new RotatingSecret(Prefix + "old", () => (Prefix + "wrong", null));
        var key = CosmosKey.Of(secret).ShouldNotBeNull();
        var signing = new TaskCompletionSource();
        var slow = key.SendAsync(() => SendAsync(signing.Task), Token);

        secret.Reload();
        var next = key.SendAsync(() => SendAsync(Task.CompletedTask), Token);
        key.Credential.Key.ShouldBe("old");
        _attempts.ShouldBeEmpty();
        signing.SetResult();

        (await slow).ShouldBeTrue();
        (await next).ShouldBeTrue();
        _attempts.ShouldBe(["old", "wrong", "old"]);

        async ValueTask<bool> SendAsync(Task start)
        {
            await start.WaitAsync(Token);
            _attempts.Add(key.Credential.Key);
            return key.Credential.Key == "old"
                ? true
                : throw new RowStoreException(RowStoreFault.Rejected, "401") { IsLoginFailure = true };
        }
    }

    [Fact]
    public void A_presented_secret_replaces_the_old_one_only_if_it_is_in_the_file()
    {
        _file = "new";

        _secret.Verify("guess").ShouldBeFalse();
        _secret.Verify("old").ShouldBeTrue();
        _secret.Verify("new").ShouldBeTrue();
        _secret.Verify("old").ShouldBeFalse();
        new RotatingSecret("").Verify("").ShouldBeFalse();
    }

    [Fact]
    public void A_reload_of_a_half_written_file_does_not_lock_out_the_complete_secret()
    {
        _file = "ne";
        _secret.Reload();
        _file = "new";

        _secret.Verify("new").ShouldBeTrue();
        _secret.Verify("ne").ShouldBeFalse();
    }

    [Fact]
    public async Task A_replaced_client_is_closed_after_its_last_request()
    {
        await using var clients = new RotatingClient<MemoryStream>(_secret, _ => new MemoryStream());
        var finish = new TaskCompletionSource<bool>();
        var slow = clients.LogInAsync(
            async _ => await finish.Task.WaitAsync(TestContext.Current.CancellationToken),
            _ => true
        );
        var old = clients.List().Single();

        _file = "new";
        _secret.Reload();
        await clients.LogInAsync(_ => ValueTask.FromResult(true), _ => true);
        await clients.LogInAsync(_ => ValueTask.FromResult(true), _ => true);
        old.CanRead.ShouldBeTrue();

        finish.SetResult(true);
        await slow;
        old.CanRead.ShouldBeFalse();
        _secret.IsInUse("old").ShouldBeFalse();
    }

    private (string? Secret, string? Error) Read()
    {
        _reads++;
        return (_file, _file is null ? "missing" : null);
    }

    private Task LogInAsync() => LogInAsync(Task.CompletedTask);

    private async Task LogInAsync(Task response) =>
        await _secret.LogInAsync(value => AttemptAsync(value, response), e => e is UnauthorizedAccessException);

    // The service decides at once, and its response arrives later.
    private async ValueTask<bool> AttemptAsync(string value, Task response)
    {
        _attempts.Add(value);
        var isValid = value == _valid;
        await response.WaitAsync(Token);
        return isValid ? true : throw new UnauthorizedAccessException(value);
    }
}
