using System.Diagnostics.Metrics;
using BleepStore.Admin.Observability.Metrics;
using BleepStore.ServiceDefaults;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace BleepStore.Tests.Admin.Observability;

/// <summary>The gauges of the health checks, as a telemetry exporter reads them.</summary>
public sealed class HealthGaugesTests
{
    [Fact]
    public void The_last_export_of_a_stopping_server_runs_no_check()
    {
        var runs = 0;
        var time = new FakeTimeProvider();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSingleton<TimeProvider>(time).AddSingleton<StoreInstruments>().AddSingleton<HealthGauges>();
        builder
            .Services.AddDefaultHealthChecks()
            .AddCheck("database", () => HealthCheckResult.Healthy($"Run {++runs}"), [HealthMonitor.PassiveTag]);
        using var host = builder.Build();
        host.Services.GetRequiredService<HealthGauges>();
        var meter = host.Services.GetRequiredService<StoreInstruments>().Meter;
        using var exporter = new MeterListener
        {
            InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter == meter)
                    listener.EnableMeasurementEvents(instrument);
            },
        };
        exporter.Start();

        exporter.RecordObservableInstruments();
        runs.ShouldBe(1);

        time.Advance(HealthMonitor.CacheDuration);
        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        exporter.RecordObservableInstruments();
        runs.ShouldBe(1);
    }
}
