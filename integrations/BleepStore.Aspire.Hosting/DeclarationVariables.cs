using System.Globalization;
using System.Text.Json;
using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>Passes a server's buckets, limited keys and webhooks to it as <c>server.buckets</c>, <c>auth.users</c> and <c>queue.targets</c>.</summary>
internal static class DeclarationVariables
{
    // The server merges lists by index. This keeps the entries apart from those in the user's bleepstore.yaml.
    private const int FirstIndex = 1000;

    public static void Add(BleepStoreResource store, EnvironmentCallbackContext context)
    {
        var variables = context.EnvironmentVariables;
        foreach (var (index, (name, declaration)) in store.Buckets.Index())
        {
            var entry = EntryOf("SERVER__BUCKETS", FirstIndex + index);
            variables[declaration.Settings.Count == 0 ? entry : $"{entry}__NAME"] = name;
            foreach (var (key, value) in declaration.Settings)
            {
                variables[$"{entry}__{key.Replace(".", "__", StringComparison.Ordinal).ToUpperInvariant()}"] = value;
            }
        }

        foreach (var (index, key) in store.Keys.Index())
        {
            var entry = EntryOf("AUTH__USERS", FirstIndex + index);
            variables[$"{entry}__ACCESS_KEY"] = key.AccessKey;
            variables[$"{entry}__SECRET_KEY"] = key.SecretKey;
            variables[$"{entry}__ACCOUNT"] = store.AccessKeyReference;
            variables[$"{entry}__BUCKETS"] = JsonSerializer.Serialize(key.Buckets);
        }

        foreach (var (index, webhook) in store.Webhooks.Distinct().Index())
        {
            var entry = EntryOf("QUEUE__TARGETS", FirstIndex + index);
            variables[$"{entry}__NAME"] = webhook.Name;
            variables[$"{entry}__TYPE"] = "webhook";
            variables[$"{entry}__URL"] = webhook.GetUrl(context.ExecutionContext);
            variables[$"{entry}__ALLOW_PRIVATE"] = "true";
            variables[$"{entry}__OWN"] = "true";
        }
    }

    private static string EntryOf(string list, int index) =>
        string.Create(CultureInfo.InvariantCulture, $"BLEEPSTORE__{list}__{index}");
}
