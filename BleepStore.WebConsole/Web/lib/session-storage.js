// Keeps a tab's temporary credentials across a reload, and records each sign-out for the other tabs.
import { base64 } from './sign.js';

const SESSION = 'bleepstore.session';
const REVOKED = 'bleepstore.revoked';
const SIGN_OUT = `bleepstore.sign-out:${new URL('.', document.baseURI).pathname}`;
const LONGEST_ABSENCE = 60_000;

/**
 * Returns a random value that changes with every sign-out. A session is valid only while the value is the one that it began with.
 * The value is in localStorage because a message would miss the tabs that the browser has unloaded. It grants no access.
 */
export const lastSignOut = () => localStorage.getItem(SIGN_OUT) ?? '';

export const recordSignOut = () => localStorage.setItem(SIGN_OUT, base64(crypto.getRandomValues(new Uint8Array(9))));

/** Calls `handle` when another tab may have signed out, including while this page was in the back/forward cache. */
export function onPossibleSignOut(handle, signal) {
  for (const type of ['storage', 'pageshow']) addEventListener(type, handle, { signal });
}

/** Tells this tab's next sign-in page that the server has ended the session. */
export const recordRevocation = () => sessionStorage.setItem(REVOKED, 'true');

/** Returns true once after `recordRevocation`. */
export function takeRevocation() {
  const isRevoked = !!sessionStorage.getItem(REVOKED);
  sessionStorage.removeItem(REVOKED);
  return isRevoked;
}

export const storeKeys = keys => sessionStorage.setItem(SESSION, JSON.stringify(keys));

/** Removes the stored credentials, and returns them. */
export function removeKeys() {
  const keys = readKeys();
  sessionStorage.removeItem(SESSION);
  return keys;
}

/** Returns the stored credentials, unless the tab was closed. Browsers restore sessionStorage when they reopen a closed tab. */
export function loadKeys() {
  const { leftAt, ...keys } = readKeys() ?? {};
  const [navigation] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType('navigation'));
  const isReload = navigation?.type === 'reload';
  return !isReload && performance.timeOrigin - leftAt > LONGEST_ABSENCE ? undefined : keys;
}

const readKeys = () => JSON.parse(sessionStorage.getItem(SESSION) ?? 'null');

function setLeftAt(leftAt) {
  const keys = readKeys();
  if (keys) storeKeys({ ...keys, leftAt });
}

addEventListener('pagehide', () => setLeftAt(Date.now()));
addEventListener('pageshow', e => e.persisted && setLeftAt(undefined));
