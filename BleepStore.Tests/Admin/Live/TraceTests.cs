using System.Text.Json.Nodes;
using BleepStore.Api.CommandLine;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Live;
using BleepStore.Tests.Admin.Observability;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Admin.Live;

/// <summary>The live requests of one server, through the admin API, MinIO's trace call and the CLI.</summary>
public sealed class TraceTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_request_appears_with_its_user_size_and_reason()
    {
        await using var server = await StartAsync();
        await server.SendAsync("PUT", "/photos");
        var (accessKey, secret) = await new QueryClient(server).CreateUserWithKeyAsync("ann");
        using var trace = await TraceClient.OpenAsync(server);

        var put = await server.SendAsync("PUT", "/photos/a%20b", "12345");
        var stored = await trace.ReadUntilAsync("key", "a b");
        await server.SendAsync("GET", "/photos/denied", signer: new TestSigner(accessKey, secret));
        var denied = await trace.ReadUntilAsync("key", "denied");
        await server.SendAsync("GET", "/photos/forged", signer: new TestSigner(accessKey, "wrong-secret"));
        var forged = await trace.ReadUntilAsync("key", "forged");

        Fields(stored, "type", "operation", "bucket", "status", "bytes_in", "request_id", "reason")
            .ShouldBe(["request", "PutObject", "photos", "200", "5", put.Header("x-amz-request-id"), null]);
        Fields(denied, "user", "status", "error", "http").ShouldBe(["ann", "403", "AccessDenied", null]);
        denied["reason"]!.ToString().ShouldStartWith("No identity-based policy allows s3:GetObject");
        Fields(forged, "user", "access_key", "error").ShouldBe([null, accessKey, "SignatureDoesNotMatch"]);
    }

    [Theory]
    [InlineData("?AWSAccessKeyId=late-key&Signature=a&Expires=1", null)]
    [InlineData(
        "?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=late-key/20200101/us-east-1/s3/aws4_request"
            + "&X-Amz-Date=20200101T000000Z&X-Amz-Expires=1&X-Amz-SignedHeaders=host&X-Amz-Signature=a",
        null
    )]
    [InlineData(
        "",
        "AWS4-HMAC-SHA256 Credential=late-key/20200101/us-east-1/s3/aws4_request,SignedHeaders=host,Signature=a"
    )]
    public async Task A_request_that_is_rejected_for_its_time_matches_its_access_key(
        string query,
        string? authorization
    )
    {
        await using var server = await StartAsync();
        using var trace = await TraceClient.OpenAsync(server, "/admin/trace?user=late-key");
        var request = new TestRequest("GET", "/photos/late" + query, server.Endpoint.Authority);
        if (authorization is not null)
            request.With("Authorization", authorization).With("x-amz-date", "20200101T000000Z");

        await RawConnection.SendAsync(server.Endpoint, request, Token);

        Fields(await trace.ReadUntilAsync("key", "late"), "status", "access_key").ShouldBe(["403", "la***"]);
        using var later = await TraceClient.OpenAsync(server, "/admin/trace?user=late-key&earlier=true");
        Fields(await later.ReadUntilAsync("key", "late"), "earlier", "access_key").ShouldBe(["true", "la***"]);
    }

    [Theory]
    [InlineData("bucket=other", "b")]
    [InlineData("user=ANN", "c")]
    [InlineData("user=ann-key", "c")]
    [InlineData("user=anonymous", "d")]
    [InlineData("errors=true", "d")]
    [InlineData("slower_than=1s", "e")]
    public async Task A_filter_selects_only_its_requests(string query, string key)
    {
        await using var server = await StartAsync();
        var live = server.Services.GetRequiredService<LiveRequests>();
        var ann = new Caller.Account("account", "account", "ann-key", IsRoot: false) { User = "ann" };
        using var trace = await TraceClient.OpenAsync(server, "/admin/trace?" + query);

        live.Completed(Summaries.Of(key: "a"));
        live.Completed(Summaries.Of(key: "b", bucket: "other"));
        live.Completed(Summaries.Of(key: "c") with { Caller = ann, AccessKey = ann.AccessKey });
        live.Completed(Summaries.Of(key: "d", status: 403) with { Caller = Caller.Anonymous.Instance });
        live.Completed(Summaries.Of(key: "e", milliseconds: 1500));

        (await trace.ReadUntilAsync("type", "request"))["key"]!.ToString().ShouldBe(key);
    }

    [Theory]
    [InlineData("/admin/trace?headers=true", "operation", "")]
    [InlineData(TraceClient.MinioPath, "funcname", "s3.")]
    public async Task Secrets_never_appear(string target, string field, string prefix)
    {
        const string Secret = "hunter2hunter2hunter2";
        await using var server = await StartAsync();
        string[] names =
        [
            "Cookie",
            "Referer",
            "x-amz-server-side-encryption-customer-key",
            "x-amz-security-token",
            "x-amz-meta-note",
            "X-Api-Key",
        ];
        var presigned = new TestRequest("DELETE", "/photos/a?versionId=null", server.Endpoint.Authority);
        var signature = new TestSigner(server.AccessKey, server.SecretKey).Presign(
            presigned,
            TimeProvider.System.GetUtcNow()
        );
        using var trace = await TraceClient.OpenAsync(server, target);

        await server.SendAsync(
            "GET",
            $"/photos/a?token={Secret}&X-Amz-Signature%3D{Secret}",
            headers: [.. names.Select(name => (name, Secret))]
        );
        await trace.ReadUntilAsync(field, prefix + "GetObject");
        await server.SendAsync("HEAD", "/photos", signer: new TestSigner(Secret, "swapped"));
        await trace.ReadUntilAsync(field, prefix + "HeadBucket");
        foreach (
            var garbled in (string[])
                [
                    "%3FSignature=",
                    "?versionId=1%26X-Amz-Security-Token=",
                    "?AWSAccessKeyId=a&Signature=b&Expires=1%26Signature=",
                ]
        )
        {
            await server.SendAsync(new TestRequest("HEAD", $"/photos/a{garbled}{Secret}", server.Endpoint.Authority));
            await trace.ReadUntilAsync(field, prefix + "HeadObject");
        }

        await server.SendAsync(
            new TestRequest("GET", "/", server.Endpoint.Authority).With(
                "Authorization",
                $"AWS4-HMAC-SHA256 a=b,c=d,Signature:{Secret}"
            )
        );
        await server.SendAsync(presigned);
        await trace.ReadUntilAsync(field, prefix + "DeleteObject");
        await server.SendAsync(
            new TestRequest("POST", $"/?LDAPPassword={Secret}", server.Endpoint.Authority)
                .With("Content-Type", "application/x-www-form-urlencoded")
                .WithBody(
                    $"Action=AssumeRoleWithWebIdentity&RoleArn=arn:aws:iam::123456789012:role/app&RoleSessionName=app&WebIdentityToken={Secret}"
                )
        );
        await trace.ReadUntilAsync(field, prefix + "AssumeRoleWithWebIdentity");

        await server.SendAsync(
            "GET",
            "/photos/agent",
            headers: [("User-Agent", $"app X-Amz-Signature={Secret} https://a/?token={Secret}")]
        );
        await trace.ReadUntilAsync(field, prefix + "GetObject");
        using var later = await TraceClient.OpenAsync(server, "/admin/trace?headers=true&earlier=true");
        await later.ReadUntilAsync("key", "agent");

        var text = string.Join('\n', [.. trace.Lines, .. later.Lines]);
        names
            .Append("versionId=null")
            .Append("X-Amz-Signature=*REDACTED*")
            .ShouldAllBe(name => text.Contains(name, StringComparison.Ordinal));
        new[] { Secret, signature, "Credential=" + server.AccessKey, server.SecretKey }.ShouldAllBe(secret =>
            !text.Contains(secret, StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task MinIO_clients_see_why_a_batch_delete_kept_keys()
    {
        await using var server = await StartAsync();
        using var trace = await TraceClient.OpenAsync(server, TraceClient.MinioPath + "?err=true");

        server
            .Services.GetRequiredService<LiveRequests>()
            .Completed(Summaries.Of("DeleteObjects") with { Cause = "Denied 1 of 2 keys." });

        Fields(await trace.ReadUntilAsync("funcname", "s3.DeleteObjects"), "error").ShouldBe(["Denied 1 of 2 keys."]);
    }

    [Theory]
    [InlineData("/admin/trace")]
    [InlineData("/admin/trace?earlier=true")]
    [InlineData(TraceClient.MinioPath)]
    public async Task Only_the_root_credentials_can_watch(string target)
    {
        await using var server = await StartAsync();
        var root = new QueryClient(server);
        var (accessKey, secret) = await root.CreateUserWithKeyAsync("admin");
        var policy = MinioModeFixture.Policy(
            MinioModeFixture.Statement("admin:*", "*") + "," + MinioModeFixture.Statement("*", "*")
        );
        (
            await root.IamAsync(
                "PutUserPolicy",
                ("UserName", "admin"),
                ("PolicyName", "all"),
                ("PolicyDocument", policy)
            )
        ).Ok();

        using var user = await TraceClient.OpenAsync(server, target, new TestSigner(accessKey, secret));
        using var account = await TraceClient.OpenAsync(server, target, new TestSigner("other", "other-secret"));

        (user.Status, account.Status).ShouldBe((403, 403));
        server.Services.GetRequiredService<LiveRequests>().WatcherCount.ShouldBe(0);
    }

    [Theory]
    [InlineData("/admin/trace")]
    [InlineData(TraceClient.MinioPath)]
    public async Task Revoking_the_root_credentials_ends_an_idle_stream(string target)
    {
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        await using var server = await StartAsync(options => options.Time = time);
        using var trace = await TraceClient.OpenAsync(server, target, time: time);
        trace.Status.ShouldBe(200);
        var rest = trace.ReadToEndAsync();

        await server
            .Services.GetRequiredService<IMetadataStore>()
            .ExecuteAsync(new DeleteCredential { Time = default, AccessKey = server.AccessKey }, Token);
        await TestTimeout.StepUntilAsync(() =>
        {
            time.Advance(AccessGuard.WatchInterval);
            return rest.IsCompleted;
        });

        await rest;
        server.Services.GetRequiredService<LiveRequests>().WatcherCount.ShouldBe(0);
    }

    [Theory]
    [InlineData("/admin/trace", "event", "dropped")]
    [InlineData(TraceClient.MinioPath, "funcname", "trace.dropped")]
    public async Task A_watcher_that_stops_reading_is_told_what_it_lost(string target, string field, string value)
    {
        await using var server = await StartAsync();
        using var trace = await TraceClient.OpenAsync(server, target);

        Flood(server);

        (await server.SendAsync("PUT", "/photos")).Status.ShouldBe(200);
        (await trace.ReadUntilAsync(field, value)).ToJsonString().ShouldMatch(@"Dropped [1-9]\d* ");
    }

    [Fact]
    public async Task Neither_an_idle_nor_a_stalled_watcher_delays_the_shutdown()
    {
        // The shutdown timeout never expires on this clock.
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        await using var server = await StartAsync(options => options.Time = time);
        using var idle = await TraceClient.OpenAsync(server, "/admin/trace?errors=true", time: time);
        using var stalled = await TraceClient.OpenAsync(server, TraceClient.MinioPath, time: time);
        Flood(server);

        await server.Services.GetRequiredService<DrainState>().DrainAsync().WaitAsync(TestTimeout.Limit, Token);

        (await idle.ReadToEndAsync()).ShouldContain("watching");
    }

    [Fact]
    public async Task The_number_of_watchers_is_limited()
    {
        await using var server = await StartAsync();
        var live = server.Services.GetRequiredService<LiveRequests>();
        var watchers = Enumerable
            .Range(0, LiveRequests.MaxWatchers)
            .Select(_ => live.TryWatch(new TraceFilter())!)
            .ToList();

        using var rejected = await TraceClient.OpenAsync(server);
        watchers[0].Dispose();
        using var accepted = await TraceClient.OpenAsync(server);

        (rejected.Status, accepted.Status).ShouldBe((409, 200));
    }

    [Theory]
    [InlineData(
        false,
        @"Z \S+ 404 GetObject photos/a\\u000A\\u001B\[2J  user=bleepstore client=127.0.0.1 in=0 out=\d+ [\d.]+ms  NoSuchBucket: "
    )]
    [InlineData(true, """^\{"type":"notice".*\n\{"type":"request".*"key":"a\\n\\u001B\[2J".*\n$""")]
    public async Task The_command_prints_control_characters_as_text_and_fails_when_the_server_stops(
        bool isJson,
        string pattern
    )
    {
        await using var server = await StartAsync();
        await using var output = new FirstRequestWriter();
        await using var errors = new StringWriter();
        string[] arguments =
        [
            "trace",
            "--errors",
            "--bucket",
            "photos",
            "--url",
            server.AdminEndpoint!.ToString(),
            .. isJson ? ["--json"] : Array.Empty<string>(),
        ];
        var command = CommandLineApp.RunAsync(arguments, new Dictionary<string, string>(), output, errors);
        await TestTimeout.UntilAsync(() =>
            command.IsCompleted || server.Services.GetRequiredService<LiveRequests>().WatcherCount == 1
        );

        await server.SendAsync("GET", "/photos/a%0A%1B%5B2J");
        await Task.WhenAny(command, output.Seen.Task).WaitAsync(TestTimeout.Limit, Token);
        await server.StopAsync(Token);

        (await command).ShouldBe(1);
        output.ToString().ShouldMatch(pattern);
        errors.ToString().ShouldContain("The trace ended.");
    }

    [Fact]
    public async Task The_command_starts_with_earlier_errors_and_their_dates()
    {
        await using var server = await StartAsync();
        using (var trace = await TraceClient.OpenAsync(server))
        {
            await server.SendAsync("GET", "/photos/before");
            Fields(await trace.ReadUntilAsync("key", "before"), "host", "earlier")
                .ShouldBe([server.Endpoint.Authority, null]);
        }

        await using var output = new FirstRequestWriter();
        string[] arguments = ["trace", "--errors", "--url", server.AdminEndpoint!.ToString()];
        var command = CommandLineApp.RunAsync(arguments, new Dictionary<string, string>(), output, TextWriter.Null);
        await Task.WhenAny(command, output.Seen.Task).WaitAsync(TestTimeout.Limit, Token);
        await server.StopAsync(Token);
        await command;

        output.ToString().ShouldMatch(@"^\d{4}-\d\d-\d\dT[\d:.]+Z \S+ 404 GetObject photos/before .*\n$");
    }

    private static Task<TestServer> StartAsync(Action<TestServerOptions>? configure = null) =>
        TestServer.StartAsync(options =>
        {
            options
                .Set("server.compatibility", "minio")
                .Set("auth.access_key", "bleepstore")
                .Set("auth.secret_key", "bleepstore-secret");
            options.AddUser("other", "other-secret");
            configure?.Invoke(options);
        });

    private static string?[] Fields(JsonNode line, params string[] names) =>
        [.. names.Select(name => line[name]?.ToString())];

    // More than the watcher's buffer and the socket buffers can hold.
    private static void Flood(TestServer server)
    {
        var live = server.Services.GetRequiredService<LiveRequests>();
        var summary = Summaries.Of(key: new string('k', 1000));
        for (var i = 0; i < 30_000; i++)
        {
            live.Completed(summary);
        }
    }

    private sealed class FirstRequestWriter : StringWriter
    {
        public TaskCompletionSource Seen { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override async Task WriteAsync(
            ReadOnlyMemory<char> buffer,
            CancellationToken cancellationToken = default
        )
        {
            await base.WriteAsync(buffer, cancellationToken);
            if (buffer.Span.Contains("GetObject", StringComparison.Ordinal))
            {
                Seen.TrySetResult();
            }
        }
    }
}
