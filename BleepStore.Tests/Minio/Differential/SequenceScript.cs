namespace BleepStore.Tests.Minio.Differential;

/// <summary>Orders the steps of a sequence. Each step is generated after the previous one has been answered.</summary>
internal sealed class SequenceScript(Sequence sequence)
{
    private const int Length = 80;

    private readonly ObjectRequests _objects = new(sequence);
    private readonly UploadRequests _uploads = new(sequence);
    private readonly BucketRequests _buckets = new(sequence);

    private string Root => "/" + sequence.Bucket;

    public IEnumerable<Step> RandomSteps()
    {
        var isLocked =
            sequence.Kind == BucketKind.Locked
            || (sequence.Kind == BucketKind.Configured && sequence.Random.Next(3) == 0);
        var create = new Step("CreateBucket", "PUT", Root);
        yield return isLocked ? create.Header("Object Lock", "x-amz-bucket-object-lock-enabled", "true") : create;
        if (sequence.Kind == BucketKind.Versioned)
        {
            yield return _buckets.Versioning("Enabled");
        }

        if (sequence.Kind != BucketKind.Configured)
        {
            // The policies of "mc anonymous set download" and "public", and one that covers none of the keys.
            var (onBucket, onObjects, below) = sequence.Pick(
                ("GetBucketLocation ListBucket", "GetObject", "/*"),
                (
                    "GetBucketLocation ListBucket ListBucketMultipartUploads",
                    "AbortMultipartUpload DeleteObject GetObject ListMultipartUploadParts PutObject",
                    "/*"
                ),
                ("GetBucketLocation", "GetObject", "/public/*")
            );
            yield return _buckets.Policy(_buckets.Allow(onBucket, ""), _buckets.Allow(onObjects, below));
            foreach (var key in Sequence.Keys)
            {
                yield return _objects.Put(key);
            }
        }

        for (var i = 0; i < Length || sequence.Pending.Count > 0; i++)
        {
            yield return sequence.Pending.TryDequeue(out var pending) ? pending : sequence.SometimesPresigned(Next());
        }

        yield return new Step("ListObjectVersions", "GET", Root + "?versions");
        foreach (var key in Sequence.Keys)
        {
            yield return new Step("GetObject", "GET", sequence.Path(key));
        }

        yield return new Step("DeleteBucket", "DELETE", Root);
    }

    /// <summary>Fills more than one of AWS's pages with objects and with parts.</summary>
    public IEnumerable<Step> PageLimitSteps()
    {
        yield return new Step("CreateBucket", "PUT", Root);
        yield return _uploads.Create();
        for (var number = 1; number <= 1002; number++)
        {
            yield return _objects.Put($"key{number}");
            yield return _uploads.Part(sequence.Uploads[0], number);
        }

        for (var i = 0; i < 100; i++)
        {
            yield return sequence.Pick(_buckets.List(), _uploads.List(sequence.Uploads[0])) with
            {
                IsAnonymous = false,
            };
        }
    }

    /// <summary>Reaches the listed differences that random sequences often miss.</summary>
    public IEnumerable<Step> RareSteps()
    {
        yield return new Step("CreateBucket", "PUT", Root);
        yield return _buckets.Versioning("Enabled");
        yield return _buckets.Policy(_buckets.Allow("GetObject PutObject", "/*"));
        yield return _objects.Put("dir/b");
        yield return new Step("DeleteObject", "DELETE", sequence.Path("dir/b"));
        yield return new Step("ListObjects", "GET", Root).Query("delimiter", "delimiter=%2F");

        yield return _uploads.Create();
        var upload = sequence.Uploads[0];
        var path = sequence.Path(upload.Key);
        yield return _uploads.Part(upload, number: 2);
        var part = $"<Part><PartNumber>2</PartNumber><ETag>{upload.Parts[2]}</ETag></Part>";
        var complete = new Step("CompleteMultipartUpload", "POST", $"{path}?uploadId={upload.Id}");
        yield return complete.Send("gap", $"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>");
        yield return new Step("GetObject", "GET", path).Query("part", "partNumber=2");
        var attributes = new Step("GetObjectAttributes", "GET", path + "?attributes");
        yield return attributes.Header("parts", "x-amz-object-attributes", "ObjectParts");

        // Both servers make this copy, although the policy allows no tagging action.
        yield return _objects.Put("tagged").Header("tags", "x-amz-tagging", "a=b");
        var copy = new Step("CopyObject", "PUT", sequence.Path("copy")) { IsAnonymous = true };
        yield return copy.And("x-amz-copy-source", sequence.Path("tagged"));
    }

    private Step Next() =>
        sequence.Kind == BucketKind.Configured
            ? sequence.Random.Next(10) == 0
                ? _buckets.Bucket()
                : _buckets.Configure()
            : sequence.Random.Next(100) switch
            {
                < 18 => _objects.Put(),
                < 19 => _objects.Post(),
                < 42 => _objects.Read(),
                < 48 => _objects.Copy(),
                < 51 => _objects.Delete(),
                < 54 => _objects.DeleteMany(),
                < 63 => _objects.Subresource(),
                < 74 => _buckets.List(),
                < 75 when sequence.Kind == BucketKind.Versioned => _buckets.Versioning(
                    sequence.Pick("Enabled", "Suspended")
                ),
                < 86 when sequence.Kind == BucketKind.Locked => _objects.Lock(),
                _ => _uploads.Next(),
            };
}
