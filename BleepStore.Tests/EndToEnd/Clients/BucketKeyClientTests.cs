namespace BleepStore.Tests.EndToEnd.Clients;

/// <summary>Real clients upload, copy, list, download and delete with generated keys, with and without a prefix.</summary>
public sealed class BucketKeyClientTests
{
    private static readonly Dictionary<string, string> Scripts = new(StringComparer.Ordinal)
    {
        ["aws"] = """
            s3 cp "$BIG" "s3://$AT/a" --acl bucket-owner-full-control
            s3 mv "s3://$AT/a" "s3://$AT/b"
            s3 sync "s3://$AT" .
            s3 rm --recursive "s3://$AT"
            """,
        ["s3cmd"] = """
            s3 put "$BIG" "s3://$AT/a"
            s3 mv "s3://$AT/a" "s3://$AT/b"
            s3 sync "s3://$AT/" ./
            s3 del --recursive "s3://$AT/"
            """,
        ["rclone"] = """
            rc copyto "$BIG" "s3:$AT/a"
            rc moveto "s3:$AT/a" "s3:$AT/b"
            rc copy "s3:$AT" .
            rc purge "s3:$AT"
            """,
        ["mc"] = """
            export MC_HOST_app="http://$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY@$HOST"
            mc cp --tags a=b "$BIG" "app/$AT/a"
            mc mv "app/$AT/a" "app/$AT/b"
            mc tag remove "app/$AT/b"
            mc mirror "app/$AT" .
            mc rm --recursive --force "app/$AT"
            """,
        ["restic"] = """
            export RESTIC_REPOSITORY="s3:$ENDPOINT/$AT"
            restic init
            restic backup --stdin < "$BIG"
            restic dump latest stdin > b
            """,
        ["boto3"] = """
            /usr/bin/python3 - "$ENDPOINT" "$BUCKET" "$PREFIX" "$BIG" <<'END'
            import boto3, sys
            endpoint, name, prefix, big = sys.argv[1:]
            bucket = boto3.resource("s3", endpoint_url=endpoint).Bucket(name)
            bucket.meta.client.head_bucket(Bucket=name)
            bucket.upload_file(big, prefix + "a", {"Tagging": "a=b"})
            assert bucket.Object(prefix + "a").Acl().grants
            bucket.Object(prefix + "b").copy_from(CopySource=f"{name}/{prefix}a", ACL="private")
            bucket.download_file(prefix + "b", "b")
            assert len(bucket.objects.filter(Prefix=prefix).delete()[0]["Deleted"]) == 2
            END
            """,
        ["aws-sdk-ruby"] = """
            /usr/bin/ruby - "$ENDPOINT" "$BUCKET" "$PREFIX" "$BIG" <<'END'
            require "aws-sdk-s3"
            endpoint, name, prefix, big = ARGV
            bucket = Aws::S3::Resource.new(endpoint: endpoint, force_path_style: true).bucket(name)
            raise "no bucket" unless bucket.exists?
            bucket.object("#{prefix}a").upload_file(big)
            bucket.object("#{prefix}a").move_to("#{name}/#{prefix}b")
            bucket.object("#{prefix}b").download_file("b")
            bucket.objects(prefix: prefix).batch_delete!
            END
            """,
        ["minio-js"] = """
            NODE_PATH="$JS/node_modules" node - <<'END'
            const { BIG, BUCKET, HOST, PREFIX, AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey } = process.env;
            const [endPoint, port] = HOST.split(':');
            const client = new (require('minio').Client)({ endPoint, port: Number(port), useSSL: false, accessKey, secretKey });
            (async () => {
              require('assert')(await client.bucketExists(BUCKET));
              await client.fPutObject(BUCKET, PREFIX + 'a', BIG);
              await client.copyObject(BUCKET, PREFIX + 'b', `/${BUCKET}/${PREFIX}a`);
              await client.fGetObject(BUCKET, PREFIX + 'b', 'b');
              await client.removeObject(BUCKET, PREFIX + 'a');
            })();
            END
            """,
    };

    public static TheoryData<string> OtherClients => [.. Scripts.Keys.Where(name => name != "rclone")];

    [Fact]
    [Part(Parts.Clients)]
    public Task Rclone_works_with_generated_keys() => RunAsync("rclone");

    [Theory]
    [Part(Parts.Matrix)]
    [MemberData(nameof(OtherClients))]
    public Task The_client_works_with_generated_keys(string client) => RunAsync(client);

    private static async Task RunAsync(string client)
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        await using var run = await ClientRun.StartAsync(
            ClientTable.Clients.Single(row => row.Name == client),
            cancellationToken
        );
        TestTree.CreateAwkward(run.Tree, 20240);
        var script = $"AT=$BUCKET/${{PREFIX}}files\n{Scripts[client]}\nsame \"$BIG\" b\nrm b";
        foreach (var prefix in new[] { "", "team/" })
        {
            await run.UseBucketKeyAsync(prefix);
            await run.RunAsync(
                new ClientStep(client, $"prefix '{prefix}'", script),
                TimeSpan.FromMinutes(10),
                cancellationToken
            );
        }

        run.ServerErrors().ShouldBeEmpty();
    }
}
