using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Documentation;

/// <summary>
/// Creates the situation that each procedure describes, follows the procedure, and checks the output that it shows. In the scripts,
/// <c>@ PAGE HEADING</c> stands for the commands under that heading.
/// </summary>
[Part(Parts.Integrations)]
public sealed class RunbookTests
{
    private const string Service = """
        PATH=$PATH:$TOOL_PATH
        useradd --system --home-dir /var/lib/bleepstore --shell /usr/sbin/nologin bleepstore
        ln -s /opt/bleepstore/bleepstore /usr/local/bin/
        cp deploy/bleepstore.service /etc/systemd/system/
        install -d -o bleepstore -g bleepstore /var/lib/bleepstore /mnt/backups
        cd /var/lib/bleepstore
        echo 'auth: {access_key: admin, secret_key: change-this-secret}' > bleepstore.yaml
        export MC_HOST_new=http://admin:change-this-secret@127.0.0.1:9000 MC_HOST_old=http://admin:change-this-secret@127.0.0.1:9100
        head -c 1200000 /dev/urandom > /mnt/sample

        bleepstore() { runuser -u bleepstore -- bleepstore "$@"; }
        upload() { for key in "$@"; do mc cp --quiet /mnt/sample "$key"; done; }
        compare() { for key in "$@"; do mc cat "$key" | cmp - /mnt/sample; done; }
        start_minio() {
            MINIO_ROOT_USER=admin MINIO_ROOT_PASSWORD=change-this-secret MINIO_CI_CD=1 MINIO_UPDATE=off MINIO_BROWSER=off \
                minio server --quiet --address 127.0.0.1:9100 "$1" >&2 &
            minio=$!
            until mc ls old 2> /dev/null; do kill -0 $minio; sleep 0.2; done
        }
        set -x

        """;

    private const string Backups = """
        start_minio /mnt/provider
        mc mb old/backups
        sed -i s/change-this-secret/a-secret-that-seals-the-key/ bleepstore.yaml
        export MC_HOST_new=http://admin:a-secret-that-seals-the-key@127.0.0.1:9000
        systemctl start bleepstore
        @ use/users.md Create a bucket and a key
        @ use/users.md Grant permissions
        upload new/photos/2026/p{1,2,3}.jpg
        mc cp --enc-s3 new/photos /mnt/sample new/photos/secret.jpg

        @ operate/backup.md Create a backup
        (
        @ operate/backup.md Back up to S3
        )
        install -o bleepstore -m 600 /dev/null backup.password
        @ operate/backup.md Encrypt backups
        [[ -s /mnt/backups/encrypted/encryption/key ]]
        bleepstore backup /mnt/backups/store
        @ reference/status.md Run the restart check
        @ operate/upgrading.md Before the upgrade
        @ operate/upgrading.md During the upgrade
        bleepstore backup /mnt/backups/store
        @ operate/backup.md Verify a backup
        @ operate/backup.md Retention

        mc rb --force new/photos
        @ operate/restore-bucket.md Choose a snapshot
        @ operate/restore-bucket.md Recover a deleted bucket
        mc rm new/photos/2026/p2.jpg
        echo changed | mc pipe new/photos/2026/p1.jpg
        @ operate/restore-bucket.md Recover deleted or damaged objects
        @ operate/restore-bucket.md Recover overwritten objects
        compare new/photos/secret.jpg new/photos{,-restored}/2026/p{1,2}.jpg

        printf %s "$SCHEDULE" >> bleepstore.yaml
        systemctl stop bleepstore
        systemctl start bleepstore
        until bleepstore backup status | grep "^Last backup .* UTC"; do sleep 0.2; done
        @ operate/backup.md Schedule and monitor backups
        @ operate/restore.md Restore an entire store
        compare new/photos/secret.jpg

        systemctl stop bleepstore
        mv data/root.key found.key
        rm -r data data.broken
        find /mnt/backups/store -name '*.key' -delete
        @ operate/restore.md Restore without the root key
        snapshot=$(grep -oP '^snapshot \K\S+' <<< "$output")
        systemctl start bleepstore
        @ operate/restore.md If you find the key later
        @ operate/restore.md After a partial restore
        compare new/photos/secret.jpg
        """;

    private const string Disasters = """
        cp bleepstore.yaml single.yaml
        echo 'auth: {access_key: admin, secret_key: change-this-secret, users: [{access_key: partner, secret_key: partner-secret}]}' > bleepstore.yaml
        systemctl start bleepstore
        MC_HOST_partner=http://partner:partner-secret@127.0.0.1:9000 mc mb partner/invoices
        mc mb new/photos
        upload new/photos/2026/p{1,2}.jpg
        systemctl stop bleepstore
        cp single.yaml bleepstore.yaml
        cp -p data/metadata.db older.db
        systemctl start bleepstore
        @ use/users.md Reassign buckets
        mc ls new/invoices

        upload new/photos/later.jpg
        blobs() { find data/objects -type f -size +1000k | wc -l; }
        mc rm new/photos/2026/p2.jpg
        until [[ $(blobs) == 2 ]]; do sleep 0.2; done
        systemctl stop bleepstore
        rm data/metadata.db*
        mv older.db data/metadata.db
        @ operate/restore.md Continue with older metadata
        rm -r data/objects
        @ operate/disaster-recovery.md If the data is permanently lost

        rm -r data
        install -d -o bleepstore -g bleepstore /mnt/d{1..6} /mnt/spare
        echo 'storage: {disks: [/mnt/d1, /mnt/d2, /mnt/d3, /mnt/d4, /mnt/d5, /mnt/d6]}' >> bleepstore.yaml
        systemctl start bleepstore
        mc mb new/photos
        upload new/photos/a.jpg
        @ operate/disaster-recovery.md Restore the metadata
        compare new/photos/a.jpg
        systemctl stop bleepstore
        @ operate/restore.md Provide empty storage
        [[ -z $(find /mnt/d? -mindepth 1) && -f /mnt/spare/d6/store.json ]]
        """;

    // One user runs everything, as the guides say. The function stands in for a reader who waits until the server has started.
    private const string Moves = """
        start_minio '/mnt/disk{1...4}'
        mc mb --with-versioning old/photos
        upload old/photos/2026/p{1,2,3}.jpg
        mc admin user add old app app-secret
        mc admin policy attach old readwrite --user app
        mc admin user svcacct add old admin --access-key job --secret-key job-secret
        export MC_HOST_app=http://app:app-secret@127.0.0.1:9000 MC_HOST_job=http://job:job-secret@127.0.0.1:9000
        bleepstore() {
            if [[ $1 == serve* ]]; then exec bleepstore "$@" --ready-file /run/ready.json; fi
            timeout 120 sh -c 'until [ -s /run/ready.json ]; do sleep 0.1; done'
            command bleepstore "$@"
        }

        echo 'server: {compatibility: minio}' >> bleepstore.yaml
        bleepstore serve >&2 &
        (
        @ move-in/minio-online.md Copy the users
        @ move-in/import.md Copy the buckets
        upload old/photos/later.jpg
        @ move-in/import.md Switch the applications
        )
        kill $minio
        wait $minio || true
        @ move-in/minio-online.md Copy first, and stop briefly
        compare {app,job}/photos/later.jpg
        signal_server TERM /run/ready.json
        rm -r data bleepstore.yaml

        (
        @ move-in/minio.md Move the data
        )
        signal_server TERM /run/ready.json
        chown -R bleepstore: /srv/bleepstore
        printf %s "$MINIO_SERVICE" > bleepstore.yaml
        systemctl start bleepstore
        compare {app,job}/photos/{2026/p1,later}.jpg
        """;

    // The proxy must accept only the store's own certificate.
    private const string Proxy = """
        certify() { openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=s3.example.com -addext subjectAltName=DNS:s3.example.com -keyout $1 -out $2; }
        certify key.pem cert.pem
        certify /etc/ssl/s3.key /etc/ssl/s3.pem
        chown bleepstore: key.pem
        echo 'server: {tls: {cert: cert.pem, key: key.pem}, trusted_proxies: [127.0.0.1]}' >> bleepstore.yaml
        systemctl start bleepstore
        mkdir /var/lib/nginx
        echo "events {} http { access_log off; $NGINX }" > /run/nginx.conf
        nginx -c /run/nginx.conf -e stderr
        export MC_HOST_proxy=https://admin:change-this-secret@127.0.0.1 MC_INSECURE=true
        mc mb proxy/photos
        upload proxy/photos/a.jpg
        compare proxy/photos/a.jpg

        cp /etc/ssl/s3.pem cert.pem
        nginx -c /run/nginx.conf -e stderr -s reload
        timeout 60 sh -c 'until [ $(curl -sko /dev/null -w "%{http_code}" https://127.0.0.1/readyz) = 502 ]; do sleep 0.1; done'
        """;

    private static readonly Dictionary<string, string> Placeholders = new(StringComparer.Ordinal)
    {
        ["https://s3.example.com"] = "http://127.0.0.1:9100",
        ["https://old.example.com"] = "http://127.0.0.1:9100",
        ["BACKUP_KEY"] = "admin",
        ["BACKUP_SECRET"] = "change-this-secret",
        ["SOURCE_KEY"] = "admin",
        ["SOURCE_SECRET"] = "change-this-secret",
        ["SNAPSHOT"] = "$snapshot",
    };

    [Fact]
    public Task A_backup_restores_objects_a_bucket_and_a_store_with_or_without_its_key() =>
        RunAsync(Assign("SCHEDULE", Guide.ListBlocks("operate/backup.md", "yaml").First()) + Backups);

    [Fact]
    public Task A_store_recovers_from_a_removed_account_and_from_lost_metadata_or_storage() => RunAsync(Disasters);

    [Fact]
    public Task Buckets_and_keys_move_from_a_running_MinIO_and_from_its_drives() =>
        RunAsync(Assign("MINIO_SERVICE", Guide.ListBlocks("move-in/minio.md", "yaml").First()) + Moves);

    [Fact]
    public Task Nginx_forwards_to_the_TLS_port_of_the_walkthrough()
    {
        TestRequirement.Program("nginx", "Debian's nginx");
        var blocks = Guide.ListBlocks("deploy/proxies.md", "nginx").ToArray();
        var lines = blocks[0]
            .Split('\n')
            .Select(line => line.Contains("proxy_pass ", StringComparison.Ordinal) ? blocks[1] : line);

        return RunAsync(Assign("NGINX", string.Join('\n', lines)) + Proxy);
    }

    [Fact]
    public void Every_procedure_with_commands_on_these_pages_is_followed()
    {
        var followed = string.Join('\n', Backups, Disasters, Moves)
            .Split('\n')
            .Where(line => line.StartsWith('@'))
            .ToList();

        followed
            .Select(line => line.Split(' ')[1])
            .Distinct(StringComparer.Ordinal)
            .SelectMany(Guide.ListSteps, (page, step) => $"@ {page} {step.Heading}")
            .Distinct(StringComparer.Ordinal)
            .ShouldBe(followed, ignoreOrder: true);
    }

    private static string Assign(string variable, string text) => $"{variable}=$(cat <<'END'\n{text}\nEND\n)\n";

    private static Task RunAsync(string script)
    {
        TestRequirement.Program("minio", "the minio-server");
        TestRequirement.Program("mc", "the minio-client");
        return PrivateHost.RunAsync(Service + string.Join('\n', script.Split('\n').Select(Expand)));
    }

    private static string Expand(string line)
    {
        if (line.Split(' ', 3) is not ["@", var page, var heading])
        {
            return line;
        }

        var steps = Guide.ListSteps(page).Where(step => step.Heading == heading);
        return Placeholders.Aggregate(string.Concat(steps.Select(step => step.ToScript())), (script, placeholder) =>
            script.Replace(placeholder.Key, placeholder.Value, StringComparison.Ordinal)
        );
    }
}
