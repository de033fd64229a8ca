using System.Globalization;
using OpenTelemetry;
using OpenTelemetry.Logs;

namespace BleepStore.ServiceDefaults;

/// <summary>Starts each exported access log message with a summary, because a dashboard's column shows only the first words.</summary>
internal sealed class RequestLogSummary : BaseProcessor<LogRecord>
{
    private const string AccessLogCategory = "BleepStore.Access";

    public override void OnEnd(LogRecord data)
    {
        if (data.CategoryName != AccessLogCategory)
        {
            return;
        }

        // The entry for a deleted key has a result instead of an operation and a status.
        var action = Find("Operation") ?? Find("Method") ?? Find("Result");
        var path = Find("Key") is { } key ? $"{Find("Bucket")}/{key}" : Find("Bucket");
        string?[] words = [action, Find("Status"), path, Find("Error")];
        data.FormattedMessage = $"{string.Join(' ', words.OfType<string>())} | {data.FormattedMessage}";

        string? Find(string name)
        {
            var value = data.Attributes?.FirstOrDefault(attribute => attribute.Key == name).Value;
            return value is null or "-" ? null : Convert.ToString(value, CultureInfo.InvariantCulture);
        }
    }
}
