#!/usr/bin/env python3
"""Generates a format fixture: data written by a release, and the responses that later releases must return for it.

Usage: make.py SERVER KIND FOLDER

  SERVER  the release's bleepstore executable
  KIND    one of the kinds below
  FOLDER  the output folder, for example BleepStore.Tests/EndToEnd/Formats/postgres-2

A fixture's folder is named KIND-N, or N for sqlite.

  sqlite               SQLite metadata and local storage, after a clean shutdown and after SIGKILL.
  pool                 Like sqlite, with six disks.
  tiered-pool          Six disks with a shard index and linked copies, and a local tier with written, moved and restored objects.
  journal              Like sqlite, with the JSONL (local) engine.
  sqlite-storage       Object data in SQLite.
  compressed-pool      Six disks with compressed objects, their replaced originals, and a backup in format 5.
  gateway              SQLite metadata and an upstream S3 bucket with key-based naming.
  postgres             A PostgreSQL dump and an upstream S3 bucket with ID-based naming.
  dynamodb, firestore  The items of a table or collection in our emulator, and an upstream S3 bucket.
  cluster              Three nodes and their etcd data. From cluster-4 on, they hold the nodes' places. The test uses ports 20910 to 20918.
  database-cluster     Three nodes and a PostgreSQL dump, on the same ports.
  replication          A store with targets, rules and a backlog, and its destination. The test uses port 20905.
  replicated-pool      Six disks with a drain, a tier, a replication backlog and a meta export file, and a copy of that store that has claimed
                       nothing. The test uses port 20904.
  claimed-pool         A claimed copy of six disks and a tier, with an unfinished scrub, and its backup target with two timelines. From claimed-pool-2
                       on, the claim has a time.
  served-key           A permanently deleted key that its replication destination still serves.
  unfinished           Open uploads with preconditions and inherited encryption, unsent and relayed attribute changes, and a restored bucket with the
                       mark of its public access block.
  ineffective          The policies and rules that releases after 0.9.0 reject, and a bucket whose declared settings were deleted without effect.
  key-service          Keys that Vault has wrapped, an LDAP user with a session and a key, and declared and applied identities. The script needs
                       vault, slapd and ldapadd.
  backup               A full and an incremental snapshot. From backup-3 on, they hold linked, tiered and moved data. From backup-4 on, their metadata
                       is stored twice.
  drilled-backup       A store with backup-drives.json, and its backup target with a reader's hold and an unclaimed copy's record in origins. Run the
                       script as root, under unshare --mount --uts.
  partial-restore      A store that was restored from a damaged backup without its root key, and whose expiration is on hold. It includes the backup
                       target with its damage marks, and the original's tier.
  export               A meta export file and its object data. From export-3 on, it has version 2 and compressed objects.

Each fixture contains every record type and blob layout. Compressible bodies and low thresholds keep it small.
"""
import atexit, base64, glob, json, os, shutil, signal, socket, subprocess, sys, zipfile

import boto3

sys.dont_write_bytecode = True
from contents import (
    KEYS, Store, body, fill, fill_documents, fill_identities, fill_links, fill_open_uploads, fill_plain, fill_tier, fill_versions, sign_in,
    wait_for_transitions)
from processes import PORT, Server, environment, executable, fetch, run, start_directory, start_vault, temporary_directory, wait_until, write

if len(sys.argv) != 4:
    raise SystemExit(__doc__)
KIND, FOLDER = sys.argv[2], sys.argv[3]
PLAIN_PORT, STANDBY_PORT, UPSTREAM_PORT, POSTGRES_PORT, EMULATOR_PORT, ADMIN_PORT = 20903, 20904, 20905, 20906, 20907, 20908
ROOT = os.path.abspath(f'{__file__}/../../../..')
# Clusters store these ports, and replication targets store STANDBY_PORT or UPSTREAM_PORT, so the tests use the same ones.
PEER_PORTS = 20910, 20913, 20916
# An unreachable broker and a short queue produce both pending events and dead letters.
QUEUE = {'queue.enabled': 'true', 'queue.redis.url': 'redis://127.0.0.1:1', 'queue.max_pending': '20', 'queue.on_full': 'dead-letter'}
GATEWAY = {
    'storage.backend': 'aws', 'storage.aws.bucket': 'blobs', 'storage.aws.endpoint_url': f'http://127.0.0.1:{UPSTREAM_PORT}',
    'storage.aws.access_key_id': 'bleepstore', 'storage.aws.secret_access_key': 'bleepstore-secret',
}
POOL = {'storage.disks': 'd1,d2,d3,d4,d5,d6'}
TIER = {
    'storage.tiers.0.name': 'cold', 'storage.tiers.0.classes': 'STANDARD_IA,GLACIER', 'storage.tiers.0.backend': 'local',
    'storage.tiers.0.local.root_dir': 'tier',
}
ADMIN_URL, ADMIN_TOKEN = f'http://127.0.0.1:{ADMIN_PORT}', 'the-admin-token-of-a-format-fixture'
ADMIN = {'server.admin_port': str(ADMIN_PORT), 'server.admin_token': ADMIN_TOKEN}
DECLARED = """\
auth:
  policies:
    - name: read-declared
      document: {Version: "2012-10-17", Statement: [{Effect: Allow, Action: "s3:ListBucket", Resource: "arn:aws:s3:::declared"}]}
  groups:
    - {name: listers, attached_policies: [read-declared]}
  users:
    - {access_key: declared, secret_key: secret-of-a-user, account: root, groups: [listers]}
server:
  buckets:
    - {name: declared, tags: {origin: file}}
"""
APPLIED = """\
auth:
  users:
    - {access_key: applied, secret_key: secret-of-a-user, account: root, attached_policies: [AmazonS3ReadOnlyAccess]}
"""


def populate(data, settings):
    server = Server(data, QUEUE | settings).ready()
    store = fill()
    server.stop()
    return store


def save(name, data, store):
    os.makedirs(FOLDER, exist_ok=True)
    names, links = {}, {}
    with zipfile.ZipFile(f'{FOLDER}/{name}.zip', 'w', zipfile.ZIP_DEFLATED, compresslevel=9) as archive:
        for folder, folders, files in os.walk(data):
            if not folders and not files:
                archive.write(folder, os.path.relpath(folder, data))
            for file in sorted(files):
                path = os.path.join(folder, file)
                is_recreated = file in ('lock', 'lock.holder', 'store.lock', 'reserve') or file.endswith(('-shm', '.tmp')) or folder.endswith('/tls')
                if is_recreated:
                    continue
                relative = os.path.relpath(path, data)
                first = names.setdefault(os.stat(path).st_ino, relative)
                if first == relative:
                    archive.write(path, relative)
                else:
                    links[relative] = first
        # A ZIP file cannot hold hard links, so FormatFixture creates them from this list.
        if links:
            archive.writestr('hard-links.json', json.dumps(links, indent=1))
    with open(f'{FOLDER}/{name}.json', 'w') as expected:
        json.dump(store.expected, expected, indent=1, ensure_ascii=False)
        expected.write('\n')
    print(KIND, name, os.path.getsize(f'{FOLDER}/{name}.zip'), 'bytes')


def make_embedded(data, settings):
    killed = temporary_directory()
    server = Server(killed, QUEUE | settings).ready()
    store = fill()
    # An open download delays garbage collection, so the garbage is still queued when the process dies.
    store.put_parts('plain', 'read', [5 << 20])
    download = store.s3.get_object(Bucket='plain', Key='read')['Body']
    download.read(1)
    for key, size in ('gone-inline', 100), ('gone-pack', 8000), ('gone-file', 20000):
        store.put('plain', key, size)
        store.s3.delete_object(Bucket='plain', Key=key)
    store.s3.delete_object(Bucket='plain', Key='read')
    server.stop(signal.SIGKILL)
    save('killed', killed, store)
    return populate(data, settings)


def make_tiered_pool(data):
    """Starts the server twice, because the second start moves the due objects and indexes the shards of the first."""
    def is_indexed():
        jobs = json.loads(fetch(f'{ADMIN_URL}/admin/jobs', headers={'Authorization': f'Bearer {ADMIN_TOKEN}'}))['jobs']
        return any(job['name'] == 'shard_index_upkeep' and job.get('last_success') for job in jobs)

    settings = QUEUE | POOL | TIER | ADMIN
    server = Server(data, settings).ready()
    store = fill()
    fill_links(store)
    fill_tier(store)
    server.stop()
    server = Server(data, settings).ready()
    wait_for_transitions(store)
    wait_until(is_indexed)
    server.stop()
    return store


def populate_compressed(data, settings):
    """The replaced originals still await garbage collection."""
    server = Server(data, QUEUE | ADMIN | settings).ready()
    store = fill()
    store.put('plain', 'frames', 400_000)
    store.expect('/plain/frames')
    run(data, 'bucket', 'compression', 'plain', 'on', '--wait', '--url', ADMIN_URL, settings=ADMIN)
    server.stop()
    return store


def make_compressed_pool(data):
    """The backup has format 5."""
    store = populate_compressed(data, POOL)
    run(data, 'backup', 'backup', '--with-root-key', settings=POOL)
    return store


def make_key_service(data):
    """Uses Vault, OpenLDAP, a configuration file and config apply. A rotation at the end leaves an old root key, which the session needs."""
    def command(*arguments):
        run(data, *arguments, '--url', ADMIN_URL, settings=ADMIN)

    write(f'{data}/bleepstore.yaml', DECLARED)
    server = Server(data, QUEUE | ADMIN | start_vault(data) | start_directory()).ready()
    store = fill()
    store.expect('/declared?tagging', '<Key>origin</Key>')
    command('config', 'apply', write(f'{temporary_directory()}/applied.yaml', APPLIED))
    command('ldap', 'attach', 'AmazonS3FullAccess', '--group', 'editors')
    sign_in(data)
    command('key', 'rotate', '--store-key')
    store.put('plain', 'after-rotation', 600, ServerSideEncryption='AES256')
    store.expect('/plain/after-rotation')
    server.stop()
    return store


def make_gateway(data, settings):
    upstream = Server(f'{data}/upstream', {'server.buckets': 'blobs'}, UPSTREAM_PORT).ready()
    if settings.get('storage.aws.naming') == 'key':
        s3 = boto3.client('s3', endpoint_url=GATEWAY['storage.aws.endpoint_url'], **KEYS)
        s3.put_bucket_versioning(Bucket='blobs', VersioningConfiguration={'Status': 'Enabled'})
    store = populate(data, GATEWAY | settings)
    upstream.stop()
    return store


def over_postgres(data, make):
    """Calls make with the settings of a new database, and saves a dump of that database."""
    database = temporary_directory()
    # PostgreSQL does not run as root.
    user = 'postgres' if os.getuid() == 0 else None
    if user:
        shutil.chown(database, user)

    def postgres(program, *arguments):
        return subprocess.check_output([max(glob.glob(f'/usr/lib/postgresql/*/bin/{program}')), *arguments], cwd=database, user=user, text=True)

    postgres('initdb', '-D', 'db', '-U', 'bleep', '-A', 'trust', '-E', 'UTF8', '--locale=C', '--no-sync')
    postgres('pg_ctl', '-D', 'db', '-l', 'log', '-o', f'-h 127.0.0.1 -p {POSTGRES_PORT} -k {database}', 'start')
    atexit.register(postgres, 'pg_ctl', '-D', 'db', 'stop')
    store = make(data, {
        'metadata.engine': 'postgres', 'metadata.postgres.schema': 'format_fixture',
        'metadata.postgres.connection_string': f'Host=127.0.0.1;Port={POSTGRES_PORT};Username=bleep;Database=postgres'})
    dump = postgres('pg_dump', '-h', '127.0.0.1', '-p', str(POSTGRES_PORT), '-U', 'bleep', '--inserts', '--no-owner', '-n', 'format_fixture', 'postgres')
    with open(f'{data}/dump.sql', 'w') as file:
        # Comments, psql commands and session settings depend on the PostgreSQL version.
        file.writelines(line for line in dump.splitlines(True) if not line.startswith(('--', '\\', 'SET ', 'SELECT ', '\n')))
    return store


def make_postgres(data):
    os.environ['BLEEPSTORE_ROOT_KEY'] = 'a' * 64
    return over_postgres(data, make_gateway)


def make_cloud(data, emulator, settings, dump):
    """Saves the items that the release wrote to an emulator, in the service's JSON format."""
    process = subprocess.Popen(emulator, stdout=subprocess.PIPE)
    atexit.register(process.kill)
    process.stdout.readline()
    os.environ['BLEEPSTORE_ROOT_KEY'] = 'a' * 64
    store = make_gateway(data, settings)
    with open(f'{data}/items.json', 'wb') as file:
        file.write(dump())
    return store


def make_dynamodb(data):
    url = f'http://127.0.0.1:{EMULATOR_PORT}'
    os.environ.update(AWS_ACCESS_KEY_ID='test', AWS_SECRET_ACCESS_KEY='test')
    emulator = max(glob.glob(f'{ROOT}/tools/BleepStore.Emulators/bin/*/*/BleepStore.Emulators'), key=os.path.getmtime)
    items = boto3.client('dynamodb', endpoint_url=url, **KEYS).scan
    return make_cloud(
        data, [emulator, 'dynamodb', str(EMULATOR_PORT)],
        {'metadata.engine': 'dynamodb', 'metadata.dynamodb.table': 'format_fixture', 'metadata.dynamodb.region': 'us-east-1', 'metadata.dynamodb.endpoint_url': url},
        lambda: json.dumps(items(TableName='format_fixture')['Items'], default=lambda value: base64.b64encode(value).decode()).encode())


def make_firestore(data):
    folder, proto = f'{ROOT}/tools/BleepStore.Emulators/node', f'{ROOT}/BleepStore.Metadata/Firestore/firestore.proto'
    os.environ['FIRESTORE_EMULATOR_HOST'] = f'127.0.0.1:{EMULATOR_PORT}'
    query = """
        const grpc = require('@grpc/grpc-js'), definition = require('@grpc/proto-loader').loadSync(process.argv[1], { bytes: String, longs: String }), documents = [];
        new (grpc.loadPackageDefinition(definition).google.firestore.v1.Firestore)(process.env.FIRESTORE_EMULATOR_HOST, grpc.credentials.createInsecure())
          .RunQuery({ parent: 'projects/test/databases/(default)/documents', structuredQuery: { from: [{ collectionId: 'format_fixture' }] } })
          .on('data', ({ document: { name, fields } }) => documents.push({ name, fields })).on('end', () => console.log(JSON.stringify(documents)));"""
    return make_cloud(
        data, ['node', f'{folder}/firestore.js', str(EMULATOR_PORT), proto],
        {'metadata.engine': 'firestore', 'metadata.firestore.project': 'test', 'metadata.firestore.collection': 'format_fixture'},
        lambda: subprocess.check_output(['node', '-e', query, proto], cwd=folder))


def make_cluster(data, settings):
    settings = QUEUE | settings | {'cluster.enabled': 'true', 'cluster.secret': 's' * 32, 'cluster.bind_addr': '127.0.0.1', 'cluster.data_dir': 'cluster'}
    for n, port in enumerate(PEER_PORTS):
        settings |= {f'cluster.peers.{n}.id': f'n{n}', f'cluster.peers.{n}.addr': f'127.0.0.1:{port}'}
    nodes = [Server(f'{data}/n{n}', settings | {'cluster.node_id': f'n{n}'}, PORT + n) for n in range(len(PEER_PORTS))]
    for node in nodes:
        node.ready()
    store = fill()
    for node in nodes:
        node.stop()
    # etcd preallocates 64 MB per WAL file. Keep the records and a few pages of zeros.
    for path in glob.glob(f'{data}/*/cluster/etcd/member/wal/*.wal'):
        with open(path, 'r+b') as wal:
            wal.truncate((len(wal.read().rstrip(b'\0')) // 4096 + 4) * 4096)
    return store


def make_replication(data):
    """Replicates to a local bucket, and to a second server with both protocols. That server stops halfway, which leaves a backlog."""
    def replication(*arguments):
        run(data, 'replication', *arguments, '--url', ADMIN_URL)

    os.environ.update(AWS_ACCESS_KEY_ID=KEYS['aws_access_key_id'], AWS_SECRET_ACCESS_KEY=KEYS['aws_secret_access_key'])
    upstream = Server(f'{data}/upstream', {}, UPSTREAM_PORT).ready()
    server = Server(data, QUEUE | {'server.admin_port': str(ADMIN_PORT)}).ready()
    store, url = fill(), f'http://127.0.0.1:{UPSTREAM_PORT}'
    s3, remote = store.s3, boto3.client('s3', endpoint_url=url, **KEYS)
    for client, bucket in (s3, 'replicated'), (s3, 'local-copy'), (remote, 'native-copy'), (remote, 'plain-copy'):
        client.create_bucket(Bucket=bucket)
        client.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={'Status': 'Enabled'})
    replication('target', 'add', 'native', url)
    replication('target', 'add', 'plain', url, '--protocol', 's3', '--recheck-after', '1s')
    store.put('replicated', 'backfilled', 10)
    destinations = 'arn:aws:s3:::local-copy', 'arn:bleepstore:replication::native:native-copy', 'arn:aws:s3:::plain/plain-copy'
    s3.put_bucket_replication(Bucket='replicated', ReplicationConfiguration={'Role': 'arn:aws:iam::123456789012:role/unused', 'Rules': [
        {'ID': f'rule-{n}', 'Priority': n, 'Status': 'Enabled', 'Filter': {}, 'DeleteMarkerReplication': {'Status': 'Enabled'}, 'Destination': {'Bucket': arn}}
        for n, arn in enumerate(destinations, 1)]})
    replication('backfill', 'replicated', '--wait')
    for key, size in ('deleted', 20), ('overwritten', 9000), ('tagged', 30):
        store.put('replicated', key, size)
    replication('status', '--wait')
    upstream.stop()

    s3.delete_object(Bucket='replicated', Key='deleted')
    store.put('replicated', 'overwritten', 40000)
    s3.put_object_tagging(Bucket='replicated', Key='tagged', Tagging={'TagSet': [{'Key': 'added', 'Value': 'late'}]})
    store.put('replicated', 'encrypted', 500, ServerSideEncryption='AES256')
    store.put_parts('replicated', 'parts', [5 << 20, 7000])
    store.expect('/replicated?replication', *destinations)
    store.expect('/replicated/parts')
    store.expect('/local-copy/backfilled')
    server.stop()
    return store


def make_replicated_pool(data):
    """Saves a pool with a tier, a replication backlog and an export, and also a copy of it that has started but has claimed nothing."""
    def command(*arguments):
        run(data, *arguments, '--url', ADMIN_URL, settings=ADMIN)

    os.environ.update(AWS_ACCESS_KEY_ID=KEYS['aws_access_key_id'], AWS_SECRET_ACCESS_KEY=KEYS['aws_secret_access_key'])
    settings, url = POOL | TIER | ADMIN, f'http://127.0.0.1:{STANDBY_PORT}'
    standby = Server(f'{data}/standby', {}, STANDBY_PORT).ready()
    server = Server(data, settings).ready()
    command('disk', 'code', '3+2')
    command('disk', 'drain', f'{data}/d6', '--wait')
    command('replication', 'target', 'add', 'standby', url)
    store = Store()
    fill_identities(store)
    for client in store.s3, boto3.client('s3', endpoint_url=url, **KEYS):
        client.create_bucket(Bucket='replicated')
        client.put_bucket_versioning(Bucket='replicated', VersioningConfiguration={'Status': 'Enabled'})
    store.s3.put_bucket_replication(Bucket='replicated', ReplicationConfiguration={'Role': 'arn:aws:iam::123456789012:role/unused', 'Rules': [{
        'Priority': 1, 'Status': 'Enabled', 'Filter': {}, 'DeleteMarkerReplication': {'Status': 'Enabled'},
        'Destination': {'Bucket': 'arn:aws:s3:::standby/replicated'}}]})
    store.put('replicated', 'delivered', 200000)
    store.put('replicated', 'tiered', 30000, StorageClass='STANDARD_IA', ServerSideEncryption='AES256')
    command('replication', 'status', '--wait')
    standby.stop()
    store.put('replicated', 'pending', 9000)
    for key in 'delivered', 'tiered', 'pending':
        store.expect('/replicated/' + key)
    server.stop()

    # The copy cannot see the original, as on another host.
    copy, hidden = temporary_directory(), f'{temporary_directory()}/original'
    shutil.copytree(data, copy, dirs_exist_ok=True)
    os.rename(data, hidden)
    Server(copy, settings).ready().stop()
    save('copy', copy, store)
    os.rename(hidden, data)

    run(data, 'meta', 'export', 'export.json', '--include-credentials', settings=POOL | TIER)
    return store


def make_served_key(data):
    """Permanently deletes a replicated key, after which the destination serves an older object of its own."""
    def add_delete_replication(params, **_):
        params['body'] = params['body'].replace(b'</Rule>', b'<DeleteReplication><Status>Enabled</Status></DeleteReplication></Rule>')

    def wait_for_replication():
        run(data, 'replication', 'status', '--wait', '--url', ADMIN_URL, settings=ADMIN)

    server, store = Server(data, ADMIN).ready(), Store()
    for bucket in 'replicated', 'standby':
        store.s3.create_bucket(Bucket=bucket)
        store.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={'Status': 'Enabled'})
    store.put('standby', 'deleted', 100)
    store.s3.meta.events.register('before-call.s3.PutBucketReplication', add_delete_replication)
    store.s3.put_bucket_replication(Bucket='replicated', ReplicationConfiguration={'Role': 'arn:aws:iam::123456789012:role/unused', 'Rules': [{
        'Priority': 1, 'Status': 'Enabled', 'Filter': {}, 'DeleteMarkerReplication': {'Status': 'Enabled'},
        'Destination': {'Bucket': 'arn:aws:s3:::standby'}}]})
    version = store.put('replicated', 'deleted', 200)
    wait_for_replication()
    store.s3.delete_object(Bucket='replicated', Key='deleted', VersionId=version)
    wait_for_replication()
    store.expect('/standby/deleted')
    server.stop()
    return store


def make_unfinished(data):
    """Replicates origin to middle, and middle to a plain S3 server. That server stops, and origin is paused, which leaves changes unsent."""
    def command(*arguments):
        run(data, *arguments, '--url', ADMIN_URL, settings=ADMIN)

    def replicate(bucket, arn, **more):
        s3.put_bucket_replication(Bucket=bucket, ReplicationConfiguration={'Role': 'arn:aws:iam::123456789012:role/unused', 'Rules': [{
            'Priority': 1, 'Status': 'Enabled', 'Filter': {}, 'DeleteMarkerReplication': {'Status': 'Enabled'}, 'Destination': {'Bucket': arn}, **more}]})

    def tag(key, value):
        s3.put_object_tagging(Bucket='origin', Key=key, Tagging={'TagSet': [{'Key': 'state', 'Value': value}]})

    def wait_for(*buckets):
        for bucket in buckets:
            command('replication', 'status', bucket, '--wait')

    os.environ.update(AWS_ACCESS_KEY_ID=KEYS['aws_access_key_id'], AWS_SECRET_ACCESS_KEY=KEYS['aws_secret_access_key'])
    plain, url = Server(temporary_directory(), {}, PLAIN_PORT).ready(), f'http://127.0.0.1:{PLAIN_PORT}'
    server, store = Server(data, ADMIN).ready(), Store()
    s3 = store.s3
    fill_open_uploads(store)

    s3.create_bucket(Bucket='blocked')
    store.put('blocked', 'public', 100, ACL='public-read')
    s3.put_public_access_block(Bucket='blocked', PublicAccessBlockConfiguration={'BlockPublicAcls': True})
    target = temporary_directory()
    command('backup', target, '--allow-unmounted')
    command('restore', target, '--bucket', 'blocked', '--to-bucket', 'restored')
    store.expect('/restored/public')
    store.expect('/restored/public?acl', 'AllUsers')
    store.expect('/restored?publicAccessBlock', '<BlockPublicAcls>true')

    for client, bucket in (s3, 'origin'), (s3, 'middle'), (boto3.client('s3', endpoint_url=url, **KEYS), 'final'):
        client.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    command('replication', 'target', 'add', 'plain', url, '--protocol', 's3', '--recheck-after', '1s')
    replicate('origin', 'arn:aws:s3:::middle')
    replicate('middle', 'arn:aws:s3:::plain/final', SourceSelectionCriteria={'ReplicaModifications': {'Status': 'Enabled'}})
    for key in 'relayed', 'unsent':
        store.put('origin', key, 100)
    wait_for('origin')
    tag('relayed', 'delivered')
    wait_for('origin', 'middle')
    plain.stop()
    tag('relayed', 'relayed')
    wait_for('origin')
    command('replication', 'pause', 'origin')
    s3.put_object_legal_hold(Bucket='middle', Key='unsent', LegalHold={'Status': 'ON'})
    tag('unsent', 'late')
    store.expect('/middle/relayed?tagging', '<Value>relayed</Value>')
    store.expect('/middle/unsent?legal-hold', 'ON')
    server.stop()
    return store


def make_ineffective(data):
    """Needs release 0.9.0, the last one that accepts all of this."""
    def policy(**statement):
        return json.dumps({'Version': '2012-10-17', 'Statement': [statement]})

    declared = {
        'server.buckets.0.name': 'site', 'server.buckets.0.public_read': 'true',
        'server.buckets.0.lifecycle': '[{"ID": "old", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 30000}}]',
    }
    server, store = Server(data, ADMIN | declared).ready(), Store()
    s3 = store.s3
    for bucket in 'source', 'copy':
        s3.create_bucket(Bucket=bucket)
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={'Status': 'Enabled'})
    for bucket in 'source', 'site':
        store.put(bucket, 'file', 9000)
        store.expect(f'/{bucket}/file')

    def allow_markers_with_tags(params, **_):
        params['body'] = params['body'].replace(b'</Rule>', b'<DeleteReplication><Status>Disabled</Status></DeleteReplication></Rule>')

    s3.meta.events.register_first('before-call.s3.PutBucketReplication', allow_markers_with_tags)
    s3.put_bucket_replication(Bucket='source', ReplicationConfiguration={'Role': 'arn:aws:iam::123456789012:role/unused', 'Rules': [{
        'Priority': 1, 'Status': 'Enabled', 'Filter': {'Tag': {'Key': 'copied', 'Value': 'yes'}}, 'DeleteMarkerReplication': {'Status': 'Enabled'},
        'Destination': {'Bucket': 'arn:aws:s3:::copy', 'Account': '111122223333'}}]})
    s3.put_bucket_notification_configuration(Bucket='source', SkipDestinationValidation=True, NotificationConfiguration={
        'QueueConfigurations': [{'QueueArn': 'arn:aws:sqs:us-east-1:000000000000:hook', 'Events': ['s3:IntelligentTiering']}], 'EventBridgeConfiguration': {}})
    store.iam.create_policy(PolicyName='mistyped', PolicyDocument=policy(Effect='Deny', Action='s3:*', Resource='arn:aws:s3::source/*'))
    trust = policy(
        Effect='Allow', Action='sts:AssumeRoleWithWebIdentity',
        Principal={'Federated': 'arn:aws:iam::111122223333:oidc-provider/token.actions.githubusercontent.com'})
    roles = write(f'{temporary_directory()}/roles.yaml', f'auth: {{roles: [{{name: open, trust_policy: {trust}}}]}}')
    run(data, 'config', 'apply', roles, '--source', 'roles', '--url', ADMIN_URL, settings=ADMIN)
    server.stop()

    server = Server(data, {}).ready()
    store.expect('/source?replication', '111122223333', '<Key>copied</Key>')
    store.expect('/source?notification', 's3:IntelligentTiering', 'EventBridgeConfiguration')
    store.expect('/site?policy', 'PublicRead')
    store.expect('/site?lifecycle', '<ID>old</ID>')
    server.stop()
    return store


def make_claimed_pool(data):
    """Saves a copy of a pool that was claimed and stopped during a scrub, and the backup target that it shares with its original.

    The copy has adopted the first snapshot and has taken the third. The original took the second after it was copied.
    """
    def command(directory, *arguments):
        run(directory, *arguments, '--url', ADMIN_URL, settings=settings)

    def is_scrub_under_way():
        with open(f'{data}/metadata/scrub.json') as file:
            return json.load(file)['After']

    settings, backup = POOL | TIER | ADMIN, ['backup', f'{data}/backup', '--with-root-key']
    original = f'{temporary_directory()}/original'
    server = Server(original, QUEUE | settings).ready()
    store = fill()
    store.put('plain', 'tiered', 30000, StorageClass='STANDARD_IA')
    store.expect('/plain/tiered')
    command(original, *backup)
    server.stop()
    shutil.copytree(original, data, dirs_exist_ok=True)
    server = Server(original, QUEUE | settings).ready()
    store.put('plain', 'only-in-the-original', 9000)
    command(original, *backup)
    server.stop()
    shutil.rmtree(original)

    server = Server(data, QUEUE | settings).ready()
    command(data, 'storage', 'claim', '--all')
    command(data, *backup)
    server.stop()

    server = Server(data, QUEUE | settings | {'scrub.interval': '1s', 'scrub.rate': '20KiB'}).ready()
    wait_until(is_scrub_under_way)
    server.stop()
    return store


def make_backup(data):
    """Takes two snapshots. The second is incremental, and has linked, tiered and moved data."""
    source, store = temporary_directory(), Store()
    for steps in [fill_plain, fill_tier], [wait_for_transitions, fill_links, fill_versions, fill_documents, fill_identities]:
        server = Server(source, QUEUE | TIER).ready()
        for step in steps:
            step(store)
        server.stop()
        run(source, 'backup', f'{data}/backup', '--with-root-key', settings=TIER)
    return store


def make_drilled_backup(data):
    """Saves a store whose backup target is a mount. The target holds an unclaimed copy's latest snapshot and a killed reader's hold.

    This mounts the target and changes the host name, so that the hold is another host's. Run it under `unshare --mount --uts`.
    """
    if any(os.readlink(f'/proc/self/ns/{kind}') == os.readlink(f'/proc/{os.getppid()}/ns/{kind}') for kind in ('mnt', 'uts')):
        raise SystemExit('Run this kind under unshare --mount --uts.')
    socket.sethostname('format-fixture')
    target, drill = f'{data}/backup', temporary_directory()
    os.mkdir(target)
    subprocess.run(['mount', '--bind', temporary_directory(), target], check=True)
    atexit.register(subprocess.run, ['umount', target])
    backup = 'backup', target, '--with-root-key'

    store = populate(data, {})
    run(data, *backup)
    run(drill, 'restore', target)
    server = Server(data, QUEUE).ready()
    store.put('plain', 'after-the-drill', 9000)
    store.expect('/plain/after-the-drill')
    server.stop()
    run(data, *backup)
    Server(drill, QUEUE).ready().stop()
    run(drill, *backup)

    reader = subprocess.Popen([executable(), 'backup', 'verify', target], cwd=data, env=environment({}))
    while not glob.glob(f'{target}/snapshots/*.reader'):
        if reader.poll() is not None:
            raise SystemExit('The verification ended before its hold was seen.')
    reader.kill()
    reader.wait()
    return store


def make_partial_restore(data):
    """Restores a damaged backup without its root key. Saves the restored store, the backup target and the original's tier."""
    source, target = temporary_directory(), f'{data}/backup'
    settings = TIER | {'storage.tiers.0.local.root_dir': f'{data}/tier'}
    server = Server(source, QUEUE | settings).ready()
    store = fill()
    store.put('plain', 'damaged', 30000)
    store.put('plain', 'tiered', 30000, StorageClass='STANDARD_IA')
    store.put('plain', 'tiered-sse-s3', 30000, StorageClass='STANDARD_IA', ServerSideEncryption='AES256')
    store.put('plain', 'expired', 100)
    for key in 'tiered', 'expired':
        store.expect('/plain/' + key)
    store.s3.put_bucket_lifecycle_configuration(Bucket='plain', LifecycleConfiguration={'Rules': [
        {'Status': 'Enabled', 'Filter': {'Prefix': 'expired'}, 'Expiration': {'Date': '2020-01-01T00:00:00Z'}}]})
    server.stop()
    run(source, 'backup', target, settings=settings)

    [pack] = glob.glob(f'{target}/packs/*/*')
    with open(pack, 'r+b') as file:
        file.seek(file.read().index(body('damaged', 100)))
        file.write(b'!')
    run(source, 'backup', 'verify', target, exit_code=5)
    run(data, 'restore', target, '--partial', '--without-root-key', settings=settings, exit_code=5)
    Server(data, settings).ready().stop()
    store.expected = [response for response in store.expected if not response['path'].startswith(('/plain/sse-s3', '/plain/sse-kms'))]
    return store


def make_export(data):
    """The export has version 2."""
    store = populate_compressed(data, {})
    run(data, 'meta', 'export', 'export.json', '--include-credentials')
    shutil.rmtree(f'{data}/metadata')
    return store


KINDS = {
    'sqlite': lambda data: make_embedded(data, {}),
    'pool': lambda data: make_embedded(data, POOL),
    'tiered-pool': make_tiered_pool,
    'compressed-pool': make_compressed_pool,
    'journal': lambda data: make_embedded(data, {'metadata.engine': 'local', 'metadata.local.root_dir': 'metadata'}),
    'sqlite-storage': lambda data: populate(data, {'storage.backend': 'sqlite', 'storage.sqlite.path': 'blobs.db'}),
    'gateway': lambda data: make_gateway(data, {'storage.aws.naming': 'key'}),
    'postgres': make_postgres,
    'dynamodb': make_dynamodb,
    'firestore': make_firestore,
    'cluster': lambda data: make_cluster(data, {}),
    'database-cluster': lambda data: over_postgres(data, make_cluster),
    'replication': make_replication,
    'replicated-pool': make_replicated_pool,
    'served-key': make_served_key,
    'unfinished': make_unfinished,
    'ineffective': make_ineffective,
    'claimed-pool': make_claimed_pool,
    'key-service': make_key_service,
    'backup': make_backup,
    'drilled-backup': make_drilled_backup,
    'partial-restore': make_partial_restore,
    'export': make_export,
}
if KIND not in KINDS:
    raise SystemExit(__doc__)
directory = temporary_directory()
save('stopped', directory, KINDS[KIND](directory))
