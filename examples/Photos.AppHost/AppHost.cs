var builder = DistributedApplication.CreateBuilder(args);

var photos = builder.AddBleepStore("s3").WithDataVolume().AddBucket("photos").WithVersioning().WithSeedFolder("seed");

builder
    .AddDotnetProject("web", "../Photos.Web")
    .WithReference(photos, BleepStoreAccess.Write)
    .WaitFor(photos)
    .WithHttpHealthCheck("/health");

await builder.Build().RunAsync();
