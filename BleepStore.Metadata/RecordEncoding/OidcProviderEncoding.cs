using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.RecordEncoding;

/// <summary>Binary encoding for an identity's <see cref="OidcProvider"/> field.</summary>
internal static class OidcProviderEncoding
{
    public static void Write(RecordWriter writer, int field, OidcProvider? provider)
    {
        if (provider is null)
        {
            return;
        }

        var start = writer.BeginMessage(field);
        writer.Text(1, provider.Url);
        foreach (var clientId in provider.ClientIds)
        {
            writer.OptionalText(2, clientId);
        }

        foreach (var thumbprint in provider.Thumbprints)
        {
            writer.OptionalText(3, thumbprint);
        }

        writer.EndMessage(start);
    }

    public static OidcProvider Read(RecordReader reader)
    {
        var provider = new OidcProvider("");
        while (reader.Next(out var field))
        {
            provider = field switch
            {
                1 => provider with { Url = reader.Text() },
                2 => provider with { ClientIds = provider.ClientIds.Add(reader.Text()) },
                3 => provider with { Thumbprints = provider.Thumbprints.Add(reader.Text()) },
                _ => provider,
            };
        }

        return provider;
    }
}
