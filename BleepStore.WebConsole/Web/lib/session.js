// The sign-in session. The user's access key is exchanged for temporary credentials, which survive a page reload and are shared with the
// other tabs. The long-term secret stays in this page's memory. It renews the session and signs IAM requests, admin requests and long-lived share links.
// An OpenID Connect or directory sign-in has no long-term secret. Its session signs everything and ends when it expires.
import { request, RequestError, requireSuccess, uncheckedRequest } from './http.js';
import {
  lastSignOut,
  loadKeys,
  onPossibleSignOut,
  recordRevocation,
  recordSignOut,
  removeKeys,
  storeKeys,
} from './session-storage.js';
import { clock, signed } from './sign.js';
import { announce, askTabs, onAnnouncement, onQuestion } from './tabs.js';
import { hasRunningTasks } from './tasks.js';
import { text } from './xml.js';

/** The admin listener's base URL. It may include a proxy's path prefix, which is not signed. */
export const home = new URL('..', document.baseURI).href.slice(0, -1);

/** The S3, IAM and STS endpoint on the admin listener. Its path is not signed either. */
export const endpoint = `${home}/console/s3`;

const FORM = 'application/x-www-form-urlencoded',
  RENEWAL_MARGIN = 60_000;

/** Calls an IAM or STS action. The request is unsigned if `keys` is undefined. */
export const action = async (...values) => (await request(actionRequest(...values))).xml;

function actionRequest(keys, service, name, parameters = {}) {
  const body = new URLSearchParams({
    Action: name,
    Version: service === 'sts' ? '2011-06-15' : '2010-05-08',
    ...parameters,
  }).toString();
  const headers = { 'content-type': FORM },
    send = keys ? signed(keys, { method: 'POST', endpoint, body, service, headers }) : { url: `${endpoint}/`, headers };
  return { method: 'POST', ...send, body };
}

/** Resolves to the error with which the server rejects credentials. No policy can deny this request. */
const findRejection = keys =>
  uncheckedRequest(actionRequest(keys, 'sts', 'GetCallerIdentity')).then(
    () => undefined,
    e => ([400, 403].includes(e.status) ? e : undefined),
  );

// A signature that was right before fails once the key has a new secret. A session's secret never changes.
const isRevoked = (keys, code) =>
  ['InvalidClientTokenId', 'ExpiredToken'].includes(code) || (!keys.token && code === 'SignatureDoesNotMatch');

/** Calls the admin API and returns the parsed JSON. */
export async function adminRequest(keys, method, path, /** @type {Options} */ { query, body, signal } = {}) {
  const text = body === undefined ? undefined : typeof body === 'string' ? body : JSON.stringify(body);
  const headers = text === undefined ? {} : { 'content-type': 'application/json' };
  const send = signed(keys, { method, endpoint: home, path, query, body: text ?? '', headers });
  return (await request({ method, ...send, body: text, signal })).json;
}

/** Posts to a streaming admin route and yields its JSON lines. */
export async function* adminLines(keys, path, value, signal) {
  const body = JSON.stringify(value),
    { url, headers } = signed(keys, {
      method: 'POST',
      endpoint: home,
      path,
      body,
      headers: { 'content-type': 'application/json' },
    });
  const unreachable = e => {
    throw signal.aborted ? e : new RequestError(0, 'Unreachable');
  };
  const response = await fetch(url, { method: 'POST', headers, body, signal }).catch(unreachable);
  await requireSuccess(response);
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; ;) {
    const { value: text, done } = await reader.read().catch(unreachable);
    if (done) return;
    const lines = (rest + text).split('\n');
    rest = lines.pop();
    yield* lines.map(line => JSON.parse(line));
  }
}

const succeeds = async promise => {
  try {
    await promise;
    return true;
  } catch {
    return false;
  }
};

const ROLE_FEATURES = { Viewer: ['view'], Administrator: ['view', 'operate'] };
const roleFeatures = keys =>
  adminRequest(keys, 'GET', '/console/rights').then(
    rights => ROLE_FEATURES[rights.server_role] ?? [],
    () => [],
  );

const isExpiring = keys => Date.parse(keys.until) - +clock.now() < RENEWAL_MARGIN;
const isSignedOut = keys => (keys.lastSignOut ?? '') !== lastSignOut();
const isForThisConsole = keys => !!keys?.features && keys.endpoint === endpoint && !isSignedOut(keys);

/** Resolves to the name of the account that a key owns, or to undefined if the key may not read it. */
const accountName = key =>
  action(key, 'iam', 'GetUser').then(
    xml => text(xml, 'UserName'),
    () => undefined,
  );

/** Dispatches 'renewed' when it gets new credentials, and 'signed-out' when another tab signs out or the server ends the session. */
export class Session extends EventTarget {
  #settings;
  #longTermKey;
  #keys;
  #renewing;
  #asking;
  #checking;
  #timer;
  #ended = new AbortController();

  /**
   * Prompts for the secret key; set by app.js. Resolves to a falsy value if the user cancels or the signal is aborted.
   * @type {(reason: string, send: Function, signal: AbortSignal) => Promise<any>}
   */
  askSecret = async () => undefined;

  constructor(settings, keys, longTermKey) {
    super();
    this.#settings = settings;
    this.#longTermKey = longTermKey;
    this.#store({ ...keys, endpoint, lastSignOut: keys.lastSignOut ?? lastSignOut() });
  }

  /** Signs in with an access key. Throws if the credentials are rejected. */
  static async begin(settings, id, secret) {
    const longTermKey = { id, secret, region: settings.region };
    const keys = await newKeys(longTermKey),
      identity = await action(keys, 'sts', 'GetCallerIdentity'),
      arn = text(identity, 'Arn');
    const [server, identities, role] = await Promise.all([
      arn.endsWith(':root') && succeeds(adminRequest(longTermKey, 'GET', '/admin/status')),
      succeeds(action(longTermKey, 'iam', 'ListUsers', { MaxItems: 1 })),
      arn.endsWith(':root') ? [] : roleFeatures(keys),
    ]);
    // Those who manage users find their own keys on that page.
    const ownKeys = !identities && (await succeeds(action(longTermKey, 'iam', 'ListAccessKeys', { MaxItems: 1 })));
    const name = arn.endsWith(':root') && !server ? await accountName(longTermKey) : undefined;
    const features = [server && 'server', identities && 'identities', ownKeys && 'keys', ...role].filter(Boolean);
    return new Session(
      settings,
      { ...keys, accessKey: id, arn, name, account: text(identity, 'Account'), features },
      longTermKey,
    );
  }

  /** Signs in with the result of an OpenID Connect flow and one of its roles. */
  static async assumeRole(settings, { token, name, sessionName, signOutUrl }, role) {
    const parameters = {
      RoleArn: role.arn,
      RoleSessionName: sessionName,
      WebIdentityToken: token,
      DurationSeconds: role.seconds,
    };
    const xml = await action(undefined, 'sts', 'AssumeRoleWithWebIdentity', parameters),
      keys = keysOf(xml, settings.region),
      arn = text(xml, 'Arn');
    return Session.#federate(settings, keys, arn, { name, signOutUrl });
  }

  /** Signs in with a directory password, which is not kept. */
  static async beginInDirectory(settings, login, password) {
    const keys = await directoryKeys(settings, login, password);
    return Session.#federate(settings, keys, text(await action(keys, 'sts', 'GetCallerIdentity'), 'Arn'), { login });
  }

  static async #federate(settings, keys, arn, details) {
    const [identities, ownKeys] = await Promise.all(
      ['ListUsers', 'ListAccessKeys'].map(name => succeeds(action(keys, 'iam', name, { MaxItems: 1 }))),
    );
    const features = [identities && 'identities', ownKeys && 'keys', ...(await roleFeatures(keys))].filter(Boolean);
    return new Session(settings, {
      ...keys,
      accessKey: keys.id,
      arn,
      account: arn.split(':')[4],
      features,
      isFederated: true,
      ...details,
    });
  }

  /** Removes a stored session that could not be restored. Returns true if there was one, and the user did not sign out. */
  static clearExpired() {
    const keys = removeKeys();
    return !!keys && !isSignedOut(keys);
  }

  /** Restores the session after a page reload. Returns undefined if there is no valid session. */
  static restore(settings) {
    const keys = loadKeys();
    if (!isForThisConsole(keys)) return undefined;
    const isOver = keys.isFederated ? isExpiring(keys) : Date.parse(keys.until) <= +clock.now();
    return isOver ? undefined : new Session(settings, keys);
  }

  /** Resolves to this session, after adding the pages that its user has gained and removing a lost server role. */
  async withCurrentFeatures() {
    if (this.arn.endsWith(':root')) return this;
    const signal = AbortSignal.timeout(3000),
      rights = await adminRequest(this.#keys, 'GET', '/console/rights', { signal }).catch(() => undefined);
    if (!rights) return this;
    const kept = this.#keys.features.filter(feature => !ROLE_FEATURES.Administrator.includes(feature)),
      gained = [...(ROLE_FEATURES[rights.server_role] ?? []), ...(rights.lists_users ? ['identities'] : [])];
    this.#store({ ...this.#keys, features: [...new Set([...kept, ...gained])] });
    return this;
  }

  /** Checks another tab's credentials. That tab may not have noticed that the server no longer accepts them. */
  static async canJoin(keys) {
    if (!isForThisConsole(keys) || isExpiring(keys)) return false;
    return !(await findRejection(keys));
  }

  /** Offers the temporary credentials to the other tabs, and follows their renewals and sign-outs. */
  shareWithTabs() {
    const { signal } = this.#ended;
    const answer = () => {
      this.#announce();

      // The renewal timer is late after the computer has slept. If this renewal fails, the other tab prompts for the secret.
      if (this.#longTermKey) this.keys().catch(() => {});
    };
    const adopt = ({ keys }) => {
      const isSameUser = isForThisConsole(keys) && keys.accessKey === this.accessKey;
      if (isSameUser && Date.parse(keys.until) > Date.parse(this.#keys.until)) this.#store(keys);
    };
    const checkSignOut = () => {
      if (!isSignedOut(this.#keys)) return;
      this.#end();
      this.dispatchEvent(new Event('signed-out'));
    };
    onQuestion(answer, signal);
    onAnnouncement(adopt, signal);
    onPossibleSignOut(checkSignOut, signal);
    this.#announce();
  }

  #announce() {
    announce({ keys: this.#keys, isBusy: hasRunningTasks() });
  }

  get accessKey() {
    return this.#keys.accessKey;
  }
  get arn() {
    return this.#keys.arn;
  }
  get account() {
    return this.#keys.account;
  }

  /** The name that a directory user signed in with. */
  get login() {
    return this.#keys.login;
  }

  /** True after an OpenID Connect or directory sign-in. */
  get isFederated() {
    return !!this.#keys.isFederated;
  }

  /** The identity provider's sign-out page, if it has one. */
  get signOutUrl() {
    return this.#keys.signOutUrl ?? undefined;
  }

  /** The seconds until the temporary credentials expire. */
  get secondsLeft() {
    return Math.floor((Date.parse(this.#keys.until) - +clock.now()) / 1000);
  }

  /** The name of the user or account, or the access key for the server's root. */
  get name() {
    return this.#keys.name ?? (this.arn.endsWith(':root') ? this.accessKey : this.arn.split('/').pop());
  }

  /**
   * Checks a page requirement: 'server' for root, 'view' or 'operate' for a server role, which root has too, 'identities' for IAM,
   * or 'keys' for self-service keys.
   */
  has(feature) {
    const { features } = this.#keys,
      isRole = ROLE_FEATURES.Administrator.includes(feature);
    return !feature || features.includes(feature) || (isRole && features.includes('server'));
  }

  /**
   * Fetches the user's permissions for the service, a bucket or a prefix. `may` tests an S3 operation name, such as 'PutObject'.
   * The result includes `objects` and `bytes` if the user can list the bucket.
   * It includes the accessible `buckets` if the user cannot call ListBuckets.
   * With a prefix, it includes the topmost `folders` at or below the prefix that the user can list.
   */
  async permissions(signal, bucket, prefix) {
    const query = { bucket, prefix, key: bucket && `${prefix ?? ''}any` };
    const { operations, ...found } = await adminRequest(await this.keys(), 'GET', '/console/rights', { query, signal });
    return { ...found, may: name => operations.includes(name) };
  }

  /** Returns the temporary credentials, renewing them first if they are about to expire. Renewal may prompt for the secret key. */
  async keys() {
    this.#ended.signal.throwIfAborted();
    if (isExpiring(this.#keys)) {
      this.#renewing ??= this.#renew().finally(() => {
        this.#renewing = undefined;
      });
      await this.#renewing;
    }
    return this.#keys;
  }

  /** Returns the temporary credentials for a background request, which must not prompt. They may have expired. */
  get currentKeys() {
    return this.#keys;
  }

  /** Returns the long-term key, prompting for the secret if the page was reloaded. A federated session returns its temporary credentials. */
  async signingKey(reason) {
    if (this.isFederated) return this.keys();
    this.#ended.signal.throwIfAborted();
    if (!this.#longTermKey) await this.#ask(reason);
    if (!this.#longTermKey) throw new DOMException('Not signed in', 'AbortError');
    return this.#longTermKey;
  }

  /** True if the long-term key is in memory. */
  get hasLongTermKey() {
    return !!this.#longTermKey;
  }

  /** Ends the session in every tab. */
  signOut() {
    this.#end();
    recordSignOut();
  }

  /** Asks the server whether it still accepts the session. If not, ends the session in this tab and throws an AbortError. */
  async check() {
    this.#ended.signal.throwIfAborted();
    this.#checking ??= this.#check().finally(() => {
      this.#checking = undefined;
    });
    await this.#checking;
    this.#ended.signal.throwIfAborted();
  }

  async #check() {
    // Expired credentials say nothing about their access key, which may still renew them.
    const current = this.#keys,
      keys = isExpiring(current) ? this.#longTermKey : current;
    const rejection = keys && (await findRejection(keys));
    if (rejection && isRevoked(keys, rejection.code) && current === this.#keys) this.#revoke();
  }

  // Other tabs may belong to other users, so each tab finds out by itself.
  #revoke() {
    if (this.#ended.signal.aborted) return;
    this.#end();
    recordRevocation();
    this.dispatchEvent(new Event('signed-out'));
  }

  #end() {
    this.#ended.abort();
    clearTimeout(this.#timer);
    removeKeys();
    this.#longTermKey = undefined;
  }

  #ask(reason, signal) {
    const send = async secret => {
      const longTermKey = { id: this.accessKey, secret, region: this.#settings.region };
      await this.#renewWith(longTermKey);
      this.#longTermKey = longTermKey;
    };
    this.#asking ??= this.askSecret(reason, send, signal).finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  async #renew() {
    if (this.#longTermKey) {
      await this.#renewWith(this.#longTermKey);
      return;
    }
    if (!this.isFederated) {
      // Another tab may hold the secret. Its renewal also dismisses the prompt.
      const renewed = new AbortController();
      this.addEventListener('renewed', () => renewed.abort(), { once: true });
      await askTabs();
      if (!renewed.signal.aborted) await this.#ask('Your session has expired.', renewed.signal);
      if (renewed.signal.aborted) return;
      this.#end();
    }
    location.reload();
    throw new DOMException('The session has expired', 'AbortError');
  }

  async #renewWith(longTermKey) {
    const renewed = await newKeys(longTermKey).catch(e => {
      if (e.code !== 'InvalidClientTokenId') throw e;
      this.#revoke();
    });
    this.#ended.signal.throwIfAborted();
    this.#store({ ...this.#keys, ...renewed });
    this.#announce();
  }

  #store(keys) {
    const isRenewal = keys.token !== this.#keys?.token;
    this.#keys = keys;
    storeKeys(keys);
    clearTimeout(this.#timer);
    const left = Date.parse(keys.until) - +clock.now();

    // Renew at half the remaining lifetime, which leaves time to retry during an outage.
    this.#timer = setTimeout(
      () => {
        if (this.#longTermKey)
          this.#renew().catch(() => {
            if (this.#longTermKey) this.#timer = setTimeout(() => this.#store(this.#keys), RENEWAL_MARGIN);
          });
      },
      Math.min(left / 2, 2 ** 31 - 1),
    );
    if (isRenewal) this.dispatchEvent(new Event('renewed'));
  }
}

const keysOf = (xml, region) => ({
  id: text(xml, 'AccessKeyId'),
  secret: text(xml, 'SecretAccessKey'),
  token: text(xml, 'SessionToken'),
  until: text(xml, 'Expiration'),
  region,
});

/** Exchanges a directory password for temporary credentials. The server's own explanation of a rejection is kept. */
export async function directoryKeys({ ldapSeconds, region }, login, password) {
  const parameters = { LDAPUsername: login, LDAPPassword: password, DurationSeconds: Math.min(ldapSeconds, 43200) };
  return keysOf(await action(undefined, 'sts', 'AssumeRoleWithLDAPIdentity', parameters).catch(explained), region);
}

/** Rethrows an error so that the server's message is displayed instead of the general text for its code. */
export const explained = e => {
  throw e.status > 0 && e.code ? new Error(e.message) : e;
};

const newKeys = async longTermKey =>
  keysOf(await action(longTermKey, 'sts', 'GetSessionToken', { DurationSeconds: 43200 }), longTermKey.region);
