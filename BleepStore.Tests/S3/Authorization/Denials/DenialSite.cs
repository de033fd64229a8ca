using System.Text.Json.Nodes;
using BleepStore.Api.CommandLine;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.S3.Authorization.Denials;

/// <summary>Credentials, and the changes that a client or proxy makes to a request before and after it is signed.</summary>
internal sealed record Sender(string AccessKey, string Secret, string? Token = null)
{
    public string Region { get; init; } = "us-east-1";

    public string Service { get; init; } = "s3";

    public TimeSpan ClockOffset { get; init; }

    public bool Presigns { get; init; }

    public string[] AlsoSigns { get; init; } = [];

    public Action<TestRequest> AfterSigning { get; init; } = static _ => { };
}

/// <summary>A server with the bucket <c>photos</c>, its object <c>cat</c>, the user <c>ann</c> and a second account.</summary>
internal sealed class DenialSite(TestServer server, Sender ann, TimeProvider time) : IAsyncDisposable
{
    public const string Cat = "/photos/cat";

    public static readonly Sender Other = new("other-key", "other-secret-0123456789");

    public TestServer Server => server;

    public Sender Ann => ann;

    public Sender Root { get; } = new(server.AccessKey, server.SecretKey);

    public QueryClient Iam { get; } = new(server) { Time = time };

    public static async Task<DenialSite> StartAsync(Action<TestServerOptions>? configure = null)
    {
        var time = TimeProvider.System;
        var server = await TestServer.StartAsync(options =>
        {
            options.AddUser(Other.AccessKey, Other.Secret, id: "other");

            // The tests send the root's requests through proxies and under other host names.
            options.Set("auth.allow_default_credentials", "true");
            configure?.Invoke(options);
            time = options.Time;
        });
        var (key, secret) = await new QueryClient(server) { Time = time }.CreateUserWithKeyAsync("ann");
        var site = new DenialSite(server, new Sender(key, secret), time);
        await site.PutAsync("/photos");
        await site.PutAsync(Cat, "content");
        return site;
    }

    /// <summary>Builds a policy from statements that use single quotes, and <c>#</c> for the start of an S3 ARN.</summary>
    public static string Policy(params string[] statements) =>
        $"{{'Version':'2012-10-17','Statement':[{string.Join(',', statements)}]}}"
            .Replace('\'', '"')
            .Replace("#", "arn:aws:s3:::", StringComparison.Ordinal);

    public static string Statement(string effect, string action, string resource = "#photos/*", string more = "") =>
        $"{{'Effect':'{effect}','Action':'{action}','Resource':'{resource}'{(more.Length > 0 ? "," : "")}{more}}}";

    public async Task SetUserPolicyAsync(params string[] statements) =>
        (
            await Iam.IamAsync(
                "PutUserPolicy",
                ("UserName", "ann"),
                ("PolicyName", "files"),
                ("PolicyDocument", Policy(statements))
            )
        ).Ok();

    public Task SetBucketPolicyAsync(params string[] statements) => PutAsync("/photos?policy", Policy(statements));

    public Task BlockAsync(string setting) =>
        PutAsync(
            "/photos?publicAccessBlock",
            $"<PublicAccessBlockConfiguration><{setting}>true</{setting}></PublicAccessBlockConfiguration>"
        );

    public async Task ChangeKeyAsync(Func<CredentialRecord, CredentialRecord> change)
    {
        var metadata = server.Services.GetRequiredService<IMetadataStore>();
        var key = (await metadata.FindCredentialAsync(ann.AccessKey, TestContext.Current.CancellationToken))!;
        await metadata.ExecuteAsync(
            new ReplaceAccessKey
            {
                Time = time.GetUtcNow(),
                Before = key,
                After = change(key),
            },
            TestContext.Current.CancellationToken
        );
    }

    public async Task<Sender> FederateAsync(params string[] statements)
    {
        var session = (
            await new QueryClient(server, ann.AccessKey, ann.Secret) { Time = time }.StsAsync(
                "GetFederationToken",
                ("Name", "guest"),
                ("Policy", Policy(statements))
            )
        ).Ok();
        return new Sender(session["AccessKeyId"]!, session["SecretAccessKey"]!, session["SessionToken"]);
    }

    public async Task PutAsync(string target, string body = "", params (string Name, string Value)[] headers)
    {
        var response = await SendAsync(Root, "PUT", target, body, headers);
        response.Status.ShouldBeLessThan(300, response.Text);
    }

    /// <summary>Sends an S3 request.</summary>
    /// <param name="sender">Null for an anonymous request.</param>
    public Task<RawResponse> SendAsync(
        Sender? sender,
        string method,
        string target,
        string body = "",
        params (string Name, string Value)[] headers
    )
    {
        var request = new TestRequest(method, target, server.Endpoint.Authority).WithBody(body);
        foreach (var (name, value) in headers)
        {
            request.With(name, value);
        }

        if (body.Length > 0)
        {
            request.With(
                "x-amz-checksum-sha256",
                Convert.ToBase64String(Convert.FromHexString(TestSigner.HexSha256(request.Body)))
            );
        }

        if (sender is not null)
        {
            Sign(request, sender);
        }

        return RawConnection.SendAsync(server.Endpoint, request, TestContext.Current.CancellationToken);
    }

    /// <summary>Returns the cause in the log line of a request.</summary>
    /// <param name="category"><c>Access</c> or <c>Audit</c>.</param>
    public async Task<string> CauseAsync(string? requestId, string category = "Access")
    {
        var start = $"BleepStore.{category}: request_id={requestId} ";
        await server.Log.WaitForAsync(start);
        return server
            .Log.Lines.Single(line => line.Contains(start, StringComparison.Ordinal))
            .Split(" cause=\"")[1]
            .TrimEnd(' ', '"');
    }

    public Task<string> CauseAsync(RawResponse response, string category = "Access") =>
        CauseAsync(response.Header("x-amz-request-id"), category);

    public async Task<(int ExitCode, string Output)> RunAsync(params string[] arguments)
    {
        await using var output = new StringWriter();
        var exitCode = await CommandLineApp.RunAsync(
            [.. arguments, "--url", server.AdminEndpoint!.ToString()],
            new Dictionary<string, string>(StringComparer.Ordinal),
            output,
            output
        );
        return (exitCode, output.ToString());
    }

    public Task<RawResponse> GetAdminAsync(Sender sender, string target)
    {
        var request = new TestRequest("GET", target, server.AdminEndpoint!.Authority);
        Sign(request, sender);
        return RawConnection.SendAsync(server.AdminEndpoint, request, TestContext.Current.CancellationToken);
    }

    public async Task<JsonNode> CheckAsync(string user, string action, string resource, params string[] context)
    {
        var query =
            $"user={user}&action={Uri.EscapeDataString(action)}&resource={Uri.EscapeDataString(resource)}"
            + string.Concat(context.Select(pair => "&context=" + Uri.EscapeDataString(pair)));
        var response = await GetAdminAsync(Root, "/admin/policy-check?" + query);
        response.Status.ShouldBe(200, response.Text);
        return JsonNode.Parse(response.Text)!;
    }

    public ValueTask DisposeAsync() => server.DisposeAsync();

    public void Sign(TestRequest request, Sender sender)
    {
        if (sender.Token is not null)
        {
            request.With("x-amz-security-token", sender.Token);
        }

        var signer = new TestSigner(sender.AccessKey, sender.Secret, sender.Region) { Service = sender.Service };
        var now = time.GetUtcNow() + sender.ClockOffset;
        _ = sender.Presigns
            ? signer.Presign(request, now)
            : signer.SignHeader(request, now, payloadHash: null, sender.AlsoSigns);
        sender.AfterSigning(request);
    }
}
