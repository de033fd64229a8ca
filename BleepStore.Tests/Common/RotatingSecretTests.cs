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

    private async Task LogInAsync() =>
        await _secret.LogInAsync(
            value =>
            {
                _attempts.Add(value);
                return value == _valid ? ValueTask.FromResult(true) : throw new UnauthorizedAccessException(value);
            },
            e => e is UnauthorizedAccessException
        );
}
