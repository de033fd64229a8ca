using System.Globalization;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Tests.Support.Servers;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>Gives an upload a time in the past, as a source does that receives replicas or completes a slow upload.</summary>
internal static class Backdating
{
    private const string Header = "x-test-year";

    /// <summary>Makes a server commit the uploads that <see cref="Backdate"/> has marked with their year.</summary>
    public static TestServerOptions Allow(TestServerOptions options)
    {
        options.ConfigureServices += services =>
        {
            var create = services.Last(service => service.ServiceType == typeof(IMetadataStore)).ImplementationFactory!;
            services.AddHttpContextAccessor();
            services.AddSingleton(provider =>
                Wrap((IMetadataStore)create(provider), provider.GetRequiredService<IHttpContextAccessor>())
            );
        };
        return options;
    }

    public static void Backdate(PutObjectRequest put, int year = 2020) =>
        put.Headers[Header] = year.ToString(CultureInfo.InvariantCulture);

    private static IMetadataStore Wrap(IMetadataStore store, IHttpContextAccessor requests) =>
        OverriddenCalls.Around(store, (_, arguments) =>
        {
            if (arguments is [PutObject put, ..] && requests.HttpContext?.Request.Headers[Header] is [{ } text])
            {
                var year = int.Parse(text, CultureInfo.InvariantCulture);
                arguments[0] = put with { Time = new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero) };
            }

            return null;
        });
}
