using System.Text;

namespace BleepStore.Tests.Minio.Differential;

/// <summary>A request for both servers. Its text can have placeholders for the IDs that each server chose.</summary>
internal sealed record Step(string Operation, string Method, string Target)
{
    /// <summary>What distinguishes the request from the operation's plainest form.</summary>
    public string Case { get; init; } = "plain";

    public IReadOnlyList<(string Name, string Value)> Headers { get; init; } = [];

    public string Body { get; init; } = "";

    public bool IsAnonymous { get; init; }

    /// <summary>The IAM user who signs the request, or null for the root user.</summary>
    public string? User { get; init; }

    /// <summary>Whether the request is a presigned URL, whose signature covers its <c>x-amz-</c> headers.</summary>
    public bool IsPresigned { get; init; }

    /// <summary>Headers that are added after signing.</summary>
    public IReadOnlyList<(string Name, string Value)> UnsignedHeaders { get; init; } = [];

    /// <summary>Called if both servers report success, with MinIO's response first.</summary>
    public Action<ResponsePair>? OnSuccess { get; init; }

    /// <summary>The name by which the manual's table refers to the request.</summary>
    public string Label => $"{Operation}: {(IsAnonymous ? "anonymous " : "")}{Case}{Sender}";

    private string Sender => User is null ? "" : $" by {User}";

    public Step Query(string name, string query) =>
        this with
        {
            Case = name,
            Target = Target + (Target.Contains('?', StringComparison.Ordinal) ? "&" : "?") + query,
        };

    public Step Header(string name, string header, string value) => (this with { Case = name }).And(header, value);

    public Step And(string header, string value) => this with { Headers = [.. Headers, (header, value)] };

    /// <summary>Presigns the request, and adds headers that the signature does not cover.</summary>
    public Step Unsigned(string name, params (string Name, string Value)[] headers) =>
        this with
        {
            Case = name,
            IsPresigned = true,
            UnsignedHeaders = headers,
        };

    public Step Send(string name, string body) => this with { Case = name, Body = body };

    public byte[] BodyBytes() => Encoding.UTF8.GetBytes(Body);

    private IEnumerable<(string Name, string Value)> AllHeaders => Headers.Concat(UnsignedHeaders);

    public override string ToString() =>
        (IsPresigned ? "presigned " : "")
        + $"{Method} {Difference.Shorten(Target, 130)} {Difference.Shorten(string.Join(' ', AllHeaders), 170)} {Difference.Shorten(Body, 330)}";
}
