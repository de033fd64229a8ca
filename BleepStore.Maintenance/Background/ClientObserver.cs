using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.Storage.Local;

namespace BleepStore.Maintenance.Background;

/// <summary>Reports the requests that use object data to <see cref="ClientTraffic"/>, so that scrubs and repairs pause for them.</summary>
internal sealed class ClientObserver : IRequestObserver
{
    private readonly ClientTraffic _traffic;

    public ClientObserver(ClientTraffic traffic, MemoryBudget budget)
    {
        _traffic = traffic;

        // Every transfer that can last long holds a reservation.
        traffic.HasTransfers = () => budget.ReservedBytes > 0;
    }

    public void Completed(in RequestSummary summary)
    {
        if (summary is { Key: not null, Status: < StatusCodes.Status300MultipleChoices })
        {
            _traffic.OnRequest();
        }
    }
}
