using Amazon.S3;

var builder = WebApplication.CreateBuilder(args);

// The SDK reads the endpoint, credentials and region from the environment variables that WithReference sets.
builder.Services.AddSingleton<IAmazonS3>(_ => new AmazonS3Client());
var app = builder.Build();
var bucket = app.Configuration["PHOTOS_BUCKETNAME"];

app.MapPut("/{name}", async (string name, HttpRequest request, IAmazonS3 s3, CancellationToken cancellationToken) =>
{
    using var photo = new MemoryStream();
    await request.Body.CopyToAsync(photo, cancellationToken);
    await s3.PutObjectAsync(new() { BucketName = bucket, Key = name, InputStream = photo, ContentType = request.ContentType }, cancellationToken);
    return Results.Created($"/{name}", null);
});
app.MapGet("/{name}", async (string name, IAmazonS3 s3, CancellationToken cancellationToken) =>
{
    var photo = await s3.GetObjectAsync(bucket, name, cancellationToken);
    return Results.Stream(photo.ResponseStream, photo.Headers.ContentType);
});

await app.RunAsync();
