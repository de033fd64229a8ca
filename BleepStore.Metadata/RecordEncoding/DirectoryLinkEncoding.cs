using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.RecordEncoding;

/// <summary>Binary encoding for an identity's <see cref="DirectoryLink"/> field.</summary>
internal static class DirectoryLinkEncoding
{
    public static void Write(RecordWriter writer, int field, DirectoryLink? link)
    {
        if (link is null)
        {
            return;
        }

        var start = writer.BeginMessage(field);
        writer.Text(1, link.Id);
        writer.Text(2, link.Dn);
        writer.Text(3, link.Name);
        writer.OptionalText(4, link.Suspension);
        writer.Time(5, link.VerifiedAt);
        foreach (var subject in link.DeclaredAs)
        {
            writer.OptionalText(6, subject);
        }

        foreach (var arn in link.DeclaredPolicies)
        {
            writer.OptionalText(7, arn);
        }

        // Release 0.3 drops these fields when it writes the record. The next synchronization restores them.
        foreach (var id in link.OtherIds)
        {
            writer.OptionalText(8, id);
        }

        writer.Flag(9, link.IsDomainScoped);
        writer.EndMessage(start);
    }

    public static DirectoryLink Read(RecordReader reader)
    {
        var link = new DirectoryLink("", "", "");
        while (reader.Next(out var field))
        {
            link = field switch
            {
                1 => link with { Id = reader.Text() },
                2 => link with { Dn = reader.Text() },
                3 => link with { Name = reader.Text() },
                4 => link with { Suspension = reader.Text() },
                5 => link with { VerifiedAt = reader.Time() },
                6 => link with { DeclaredAs = link.DeclaredAs.Add(reader.Text()) },
                7 => link with { DeclaredPolicies = link.DeclaredPolicies.Add(reader.Text()) },
                8 => link with { OtherIds = link.OtherIds.Add(reader.Text()) },
                9 => link with { IsDomainScoped = reader.Flag() },
                _ => link,
            };
        }

        return link;
    }
}
