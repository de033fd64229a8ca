using System.Text;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;

namespace BleepStore.Tests.Configuration;

/// <summary>Handwritten configuration files either load or produce an error with the location and the fix.</summary>
public sealed class ConfigurationFileTests
{
    private static readonly Dictionary<string, string> Variables = new()
    {
        ["S3_SECRET_KEY"] = "the-${REAL}-secret",
        ["PORT"] = "19100",
        ["FLAG"] = "off",
        ["DOMAINS"] = "a.example.com, b.example.com",
        ["EMPTY"] = "",
    };

    [Fact]
    public void Environment_variables_are_expanded_in_values_of_every_type()
    {
        var options = Load(
            """
            server: {port: ${PORT}, domains: ["${DOMAINS}"], buckets: [${BUCKET:-one}, two], admin_port: ${FLAG}}
            auth:
              secret_key: ${S3_SECRET_KEY}
              users:
                - access_key: reader
                  secret_key: '${S3_SECRET_KEY}'
                  account: bleepstore
                  display_name: ${MISSING:-Ann}
                  policies:
                    - '{"Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::home/${aws:username}/*"}]}'
            observability:
              metrics: ${FLAG}
            # ${NOT_LOOKED_AT}
            """
        );
        options.Server.Port.ShouldBe(19100);
        options.Server.AdminPort.ShouldBeNull();
        options.Server.Buckets.ShouldBe(["one", "two"]);
        options.Auth.SecretKey.ShouldBe("the-${REAL}-secret");
        options.Auth.Users[0].SecretKey.ShouldBe("the-${REAL}-secret");
        options.Auth.Users[0].DisplayName.ShouldBe("Ann");
        options.Auth.Users[0].Policies[0].ShouldContain("home/${aws:username}/*");
        options.Observability.Metrics.ShouldBeFalse();
        Load("server:\n  domains: ${DOMAINS}").Server.Domains.ShouldBe(["a.example.com", "b.example.com"]);
    }

    [Theory]
    [InlineData(
        "auth:\n  secret_key: ${NO_SUCH}",
        "auth.secret_key (F:2): the variable NO_SUCH is not set; set it, give a default (${NO_SUCH:-default}), or write $$ for a dollar sign."
    )]
    [InlineData(
        "auth: {secret_key: ${NO_SUCH}}",
        "auth.secret_key (F:1): the variable NO_SUCH is not set; set it, give a default (${NO_SUCH:-default}), or write $$ for a dollar sign."
    )]
    [InlineData("auth:\n  secret_key: ${EMPTY}", "auth.secret_key (F:2): must be 8 to 256 visible ASCII characters.")]
    [InlineData(
        "auth:\n  secret_key: !secret12",
        "auth.secret_key (F:2): a value that begins with an exclamation mark is a tag in YAML; put it in quotes."
    )]
    [InlineData(
        "auth:\n  secret_key: &secret12",
        "auth.secret_key (F:2): a value that begins with & is an anchor in YAML; put it in quotes."
    )]
    [InlineData("server:\n  port:19100", "server (F:2): port needs a colon and a space after it, as in 'port: value'.")]
    [InlineData(
        "server:\n  port:19100\n  region: us-east-1",
        "P:2: invalid YAML: port needs a colon and a space after it, as in 'port: value'."
    )]
    [InlineData(
        "server:\n  region: us-east-1\n  port:19100",
        "P:3: invalid YAML: port needs a colon and a space after it, as in 'port: value'."
    )]
    [InlineData(
        "server:\n  region: us-east-1\n  port:19100\n  host: 127.0.0.1",
        "P:3: invalid YAML: port needs a colon and a space after it, as in 'port: value'."
    )]
    [InlineData(
        "auth:\n  secret_key:hidden12\n  access_key: ann",
        "P:2: invalid YAML: secret_key needs a colon and a space after it, as in 'secret_key: value'."
    )]
    [InlineData("server:\n\tport: 1", "P:2: invalid YAML: the line is indented with a tab; YAML requires spaces.")]
    [InlineData(
        "server:\n  port: 1\n\thost: a",
        "P:3: invalid YAML: the line is indented with a tab; YAML requires spaces."
    )]
    [InlineData(
        "auth:\n  secret_key: *secret12",
        "P:2: invalid YAML: a value that begins with * is a reference; put it in quotes."
    )]
    [InlineData(
        "auth:\n  secret_key: @secret12",
        "P:2: invalid YAML: the value starts with a reserved character; put it in quotes."
    )]
    [InlineData(
        "auth:\n  access_key: ann\n    secret_key secret12",
        "auth.access_key (F:3): secret_key needs a colon and a space after it, as in 'secret_key: value'."
    )]
    [InlineData(
        "server:\n : port: 1\n  host: a",
        "P:2: invalid YAML: quote values that contain a colon and a space, and indent all keys of a section equally."
    )]
    [InlineData(
        "auth:\n  secret_key: #secret12",
        "auth.secret_key (F:2): a value that begins with # is a comment in YAML; put it in quotes."
    )]
    [InlineData(
        "auth:\n  secret_key: {secret12}",
        "auth.secret_key (F:2) takes one value; quote strings that begin with a bracket."
    )]
    [InlineData(
        "auth:\n  secret_key: [secret12]",
        "auth.secret_key (F:2) takes one value; quote strings that begin with a bracket."
    )]
    [InlineData(
        "auth:\n  secret_key: [secret12\n  access_key: ann",
        "P:2: invalid YAML: a bracket is not closed; put a value in quotes if it begins with a bracket."
    )]
    [InlineData(
        "auth:\n  access_key: ann\n  secret_key: se: cret12",
        "P:3: invalid YAML: quote values that contain a colon and a space, and indent all keys of a section equally."
    )]
    public void A_YAML_pitfall_is_reported_with_its_line_and_without_its_value(string yaml, string line)
    {
        using var file = new TemporaryFile(yaml);
        var expected = line.Replace("(F:", $"({Path.GetFileName(file.Path)}:", StringComparison.Ordinal)
            .Replace("P:", file.Path + ":", StringComparison.Ordinal);
        Should.Throw<ConfigurationException>(() => Load(file)).Lines.ShouldBe([expected]);
    }

    [Fact]
    public void Files_in_UTF8_or_with_a_byte_order_mark_are_read()
    {
        const string yaml =
            "auth:\r\n  users:\r\n    - {access_key: ann, secret_key: longenough, display_name: Jürgen Müller}\r\n";
        foreach (
            var encoding in (Encoding[])
                [
                    new UTF8Encoding(false),
                    new UTF8Encoding(true),
                    new UnicodeEncoding(false, true),
                    new UnicodeEncoding(true, true),
                    new UTF32Encoding(false, true),
                ]
        )
        {
            using var file = new TemporaryFile("");
            File.WriteAllText(file.Path, yaml, encoding);
            Load(file).Auth.Users[0].DisplayName.ShouldBe("Jürgen Müller", encoding.EncodingName);
        }
    }

    [Theory]
    [InlineData("613A20FC")] // Latin-1
    [InlineData("EFBBBF613A20FC")] // Latin-1 after a UTF-8 byte order mark
    [InlineData("613A20C3")] // A truncated character
    [InlineData("613A206200")] // A NUL
    [InlineData("61003A00")] // UTF-16 without a byte order mark
    [InlineData("FFFE610000D86100")] // UTF-16 with a lone surrogate
    [InlineData("FFFE610061")] // Truncated UTF-16
    public void A_file_with_invalid_bytes_is_rejected_by_name(string hex)
    {
        using var file = new TemporaryFile("");
        File.WriteAllBytes(file.Path, Convert.FromHexString(hex));
        Should
            .Throw<ConfigurationException>(() => Load(file))
            .Lines.ShouldBe([
                $"{file.Path}: the file contains invalid bytes or a NUL character; save the file as UTF-8.",
            ]);
    }

    private static BleepStoreOptions Load(string yaml)
    {
        using var file = new TemporaryFile(yaml);
        return Load(file);
    }

    private static BleepStoreOptions Load(TemporaryFile file) =>
        ConfigurationLoader.Load(file.Path, Variables, new Dictionary<string, SourcedValue>());
}
