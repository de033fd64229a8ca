// The sign-in page.
import { button, h } from './dom.js';
import { explain } from './errors.js';
import { field, form, input, select } from './forms.js';
import { finishSignIn, startSignIn } from './oidc.js';
import { takeRevocation } from './session-storage.js';
import { Session } from './session.js';
import { askTabs, onAnnouncement } from './tabs.js';

const LINK = '#sign-in?';
const REVOKED = 'Your session has ended, because the server no longer accepts its credentials. Sign in again.';

// Opening a sign-in link in a tab that shows the console changes only the fragment. This listener precedes the router's.
addEventListener('hashchange', e => {
  if (!location.hash.startsWith(LINK)) return;
  e.stopImmediatePropagation();
  location.reload();
});

/** Resolves to a session from a sign-in link, a completed OpenID Connect redirect, this tab's storage, another tab or the sign-in page. */
export async function signIn(settings) {
  const link = takeLink();
  try {
    if (link) return await Session.begin(settings, link.get('access_key') ?? '', link.get('secret_key') ?? '');
    const identity = settings.oidc && (await finishSignIn(() => showCard('Waiting for the identity provider')));
    if (identity)
      return await (identity.roles.length === 1
        ? Session.assumeRole(settings, identity, identity.roles[0])
        : chooseRole(settings, identity));
  } catch (e) {
    // An earlier session would hide a link's failure, and may belong to a different user.
    return (!link && Session.restore(settings)) || showSignIn(settings, explain(e));
  }
  return Session.restore(settings)?.withCurrentFeatures() ?? joinOrSignIn(settings);
}

async function joinOrSignIn(settings) {
  const isRevoked = takeRevocation(),
    expiry = Session.clearExpired() ? 'Your session has expired. Sign in again.' : '',
    message = isRevoked ? REVOKED : expiry;

  // Joining another user's tab would hide that this session has ended.
  const states = isRevoked ? [] : await askTabs();

  // A tab that answers late, or signs in later, replaces the sign-in page.
  const stop = new AbortController();
  const announced = new Promise(resolve => {
    onAnnouncement(async ({ keys }) => {
      if ((await Session.canJoin(keys)) && !stop.signal.aborted) resolve(keys);
    }, stop.signal);
  });
  try {
    for (const { keys } of states) if (await Session.canJoin(keys)) return new Session(settings, keys);
    const joined = announced.then(keys => new Session(settings, keys));
    return await Promise.race([joined, showSignIn(settings, message)]);
  } finally {
    stop.abort();
  }
}

// The Aspire dashboard links to a development server with its credentials in the fragment, which browsers do not send.
// Other hosts ignore them, so that a link cannot sign a user in to someone else's account.
function takeLink() {
  if (!location.hash.startsWith(LINK)) return undefined;
  const fields = new URLSearchParams(location.hash.slice(LINK.length));
  history.replaceState(null, '', location.pathname);
  return ['localhost', '127.0.0.1'].includes(location.hostname) ? fields : undefined;
}

function showCard(title, ...children) {
  document.title = `${title} – BleepStore`;
  document.body.replaceChildren(
    h(
      'main',
      { class: 'sign-in' },
      h(
        'div',
        { class: 'card' },
        h('div', { class: 'brand' }, h('img', { src: 'logo.svg', alt: '', width: 36, height: 36 }), 'BleepStore'),
        h('h1', {}, title),
        children,
      ),
    ),
  );
}

const showSignIn = (settings, message, inDirectory = !!settings.ldapSeconds) =>
  new Promise(resolve => {
    const id = input({ name: 'username', autocomplete: 'username', required: true });
    const secret = input({ name: 'password', type: 'password', autocomplete: 'current-password', required: true });
    const error = h('p', { class: 'fault', role: 'alert' }, message);
    const provider =
      settings.oidc &&
      button(
        `Continue with ${settings.oidc}`,
        () =>
          startSignIn().catch(e => {
            error.textContent = explain(e);
          }),
        { look: 'main' },
      );
    const begin = () =>
      inDirectory
        ? Session.beginInDirectory(settings, id.value.trim(), secret.value)
        : Session.begin(settings, id.value.trim(), secret.value.trim());
    const other =
      !!settings.ldapSeconds &&
      button(inDirectory ? 'Use an access key' : 'Use a directory account', () =>
        resolve(showSignIn(settings, '', !inDirectory)),
      );
    showCard(
      'Sign in',
      error,
      provider,
      form(
        { action: 'Sign in', look: provider ? '' : 'main', send: async () => resolve(await begin()) },
        field(inDirectory ? 'User name' : 'Access key', id),
        field(inDirectory ? 'Password' : 'Secret key', secret),
      ),
      h(
        'p',
        { class: 'hint' },
        inDirectory ? 'Use your directory account.' : 'Use the root credentials or your own access key.',
      ),
      other,
    );
    (provider ?? id).focus();
  });

const chooseRole = (settings, identity) =>
  new Promise(resolve => {
    const role = select(
      identity.roles.map((r, index) => [
        index,
        identity.roles.some(other => other !== r && other.name === r.name) ? r.arn : r.name,
      ]),
      0,
    );
    showCard(
      'Choose a role',
      form(
        {
          action: 'Continue',
          cancel: () => location.reload(),
          send: async () => resolve(await Session.assumeRole(settings, identity, identity.roles[role.value])),
        },
        field('Role', role, `Signed in as ${identity.name}.`),
      ),
    );
    role.focus();
  });
