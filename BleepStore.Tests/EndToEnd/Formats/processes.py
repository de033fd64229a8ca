"""Starts the servers that make.py needs, and stops them when it exits."""
import atexit, json, os, shutil, signal, socket, subprocess, sys, tempfile, time, urllib.request

# Vault also listens on the port after its own.
PORT, VAULT_PORT, LDAP_PORT = 20900, 20919, 20921
URL = f'http://127.0.0.1:{PORT}'
SETTINGS = {
    'server.admin_port': 'off', 'storage.min_free': '0', 'storage.local.pack_threshold': '16KiB', 'encryption.allow_customer_keys_over_http': 'true',
    'metadata.sqlite.path': 'metadata/metadata.db', 'storage.local.root_dir': 'objects',
}
DIRECTORY = """\
dn: dc=example,dc=com
objectClass: domain

dn: uid=ann,dc=example,dc=com
objectClass: inetOrgPerson
cn: Ann
sn: Example
userPassword: password-of-ann

dn: cn=editors,dc=example,dc=com
objectClass: groupOfNames
member: uid=ann,dc=example,dc=com
"""


def executable():
    return os.path.abspath(sys.argv[1])


def temporary_directory():
    path = tempfile.mkdtemp()
    atexit.register(shutil.rmtree, path)
    return path


def environment(settings):
    return os.environ | {'BLEEPSTORE__' + key.upper().replace('.', '__'): value for key, value in (SETTINGS | settings).items()}


def run(data, *arguments, settings=None, exit_code=0):
    done = subprocess.run([executable(), *arguments], cwd=data, env=environment(settings or {}), check=False)
    if done.returncode != exit_code:
        raise SystemExit(f'{arguments} exited with code {done.returncode} instead of {exit_code}.')


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError
        time.sleep(.1)


def fetch(url, body=None, headers=None):
    with urllib.request.urlopen(urllib.request.Request(url, body, headers or {})) as response:
        return response.read()


def write(path, text):
    with open(path, 'w') as file:
        file.write(text)
    return path


class Server:
    def __init__(self, data, settings, port=PORT):
        os.makedirs(data, exist_ok=True)
        self.ready_file = os.path.join(temporary_directory(), 'ready')
        self.process = subprocess.Popen([executable(), '--host', '127.0.0.1', '--port', str(port), '--ready-file', self.ready_file],
                                        cwd=data, env=environment(settings), stdout=subprocess.DEVNULL)
        atexit.register(self.process.kill)

    def ready(self):
        while not os.path.exists(self.ready_file):
            if self.process.poll() is not None:
                raise SystemExit(f'The server exited with code {self.process.returncode}.')
            time.sleep(.05)
        return self

    def stop(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        self.process.wait()


def start_daemon(port, *command, **more):
    def is_listening():
        with socket.socket() as probe:
            return probe.connect_ex(('127.0.0.1', port)) == 0

    if is_listening():
        raise SystemExit(f'Port {port} is in use.')
    atexit.register(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **more).kill)
    wait_until(is_listening)


def start_vault(data):
    """Returns the settings for a new Vault server. Saves its transit keys, so that the tests can unwrap without it."""
    def vault(path, body=None):
        return fetch(f'{address}/v1/{path}', body and json.dumps(body).encode(), {'X-Vault-Token': 'root'})

    def is_ready():
        try:
            return vault('sys/mounts/secret')
        except OSError:
            return False

    home, address, keys = temporary_directory(), f'http://127.0.0.1:{VAULT_PORT}', {}
    start_daemon(VAULT_PORT, 'vault', 'server', '-dev', '-dev-root-token-id=root', f'-dev-listen-address=127.0.0.1:{VAULT_PORT}',
                 env=os.environ | {'HOME': home, 'DBUS_SESSION_BUS_ADDRESS': 'disabled:'})
    wait_until(is_ready)
    vault('sys/mounts/transit', {'type': 'transit'})
    for name in 'main', 'documents':
        vault(f'transit/keys/{name}', {'exportable': True})
        keys[name] = json.loads(vault(f'transit/export/encryption-key/{name}'))['data']['keys']['1']
    write(f'{data}/transit-keys.json', json.dumps(keys))
    return {
        'encryption.root_key_service.vault.address': address, 'encryption.root_key_service.vault.token_file': write(f'{home}/token', 'root'),
        'encryption.root_key_service.vault.key': 'main', 'encryption.kms.keys.0.id': 'documents', 'encryption.kms.keys.0.vault.key': 'documents'}


def start_directory():
    """Returns the settings for a new OpenLDAP server."""
    home, url, base = temporary_directory(), f'ldap://127.0.0.1:{LDAP_PORT}', 'dc=example,dc=com'
    configuration = write(f'{home}/slapd.conf', '\n'.join([
        *(f'include /etc/ldap/schema/{name}.schema' for name in ('core', 'cosine', 'inetorgperson')), 'modulepath /usr/lib/ldap',
        'moduleload back_mdb', 'database mdb', f'suffix {base}', f'rootdn cn=lookup,{base}', 'rootpw lookup', f'directory {home}', '']))
    start_daemon(LDAP_PORT, '/usr/sbin/slapd', '-d', 'none', '-f', configuration, '-h', url)
    subprocess.run(['ldapadd', '-x', '-H', url, '-D', f'cn=lookup,{base}', '-w', 'lookup'], input=DIRECTORY, text=True, check=True)
    return {'auth.ldap.' + key: value for key, value in {
        'servers': url, 'start_tls': 'false', 'bind_dn': f'cn=lookup,{base}', 'bind_password': 'lookup', 'user_base_dn': base,
        'user_filter': '(uid=%s)', 'group_base_dn': base, 'group_filter': '(member=%d)', 'key_lifetime': '1d'}.items()}
