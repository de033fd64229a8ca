// Entry point: restores the session, loads the page modules and renders the layout.
import { healthBanner } from './administration/banner.js';
import { abandonTasks, hasRunningTasks, place as tray } from './lib/tasks.js';
import { ask } from './lib/dialogs.js';
import { button, fill, h, icon, menu, tool } from './lib/dom.js';
import { explain, isAbort } from './lib/errors.js';
import { field, input } from './lib/forms.js';
import { setSessionCheck } from './lib/http.js';
import { tabsOf } from './lib/page.js';
import { href, start } from './lib/router.js';
import { S3 } from './lib/s3.js';
import { action, adminRequest } from './lib/session.js';
import { signIn } from './lib/sign-in.js';
import { clock } from './lib/sign.js';
import { askTabs } from './lib/tabs.js';

const brand = () =>
  h(
    'a',
    { class: 'brand', href: '#/', 'aria-label': 'BleepStore home' },
    h('img', { src: 'logo.svg', alt: '', width: 28, height: 28 }),
    'BleepStore',
  );

const response = await fetch('settings.json'),
  settings = await response.json();
const ahead = Date.parse(response.headers.get('Date')) - Date.now();
if (Math.abs(ahead) > 60_000) clock.ahead = ahead;
const all = (await Promise.all(settings.pages.map(path => import(`./${path}`))))
  .map(module => module.page)
  .sort((a, b) => (a.menu?.order ?? 1000) - (b.menu?.order ?? 1000));

// Stop the browser from navigating to a file that is dropped outside a drop target.
for (const type of ['dragover', 'drop'])
  addEventListener(type, e => {
    if (e instanceof DragEvent && e.dataTransfer?.types.includes('Files')) e.preventDefault();
  });

open(await signIn(settings));

function open(session) {
  session.addEventListener('signed-out', () => {
    clearPage();
    location.reload();
  });
  setSessionCheck(() => session.check());
  session.shareWithTabs();
  session.askSecret = (reason, send, signal) => {
    const secret = input({
      type: 'password',
      name: 'password',
      autocomplete: 'current-password',
      required: true,
      autofocus: true,
    });
    return ask(
      {
        title: 'Enter your secret key',
        text: reason,
        action: 'Continue',
        signal,
        send: async () => {
          await send(secret.value.trim());
          return true;
        },
      },
      h('input', {
        name: 'username',
        autocomplete: 'username',
        value: session.accessKey,
        hidden: true,
        readonly: true,
      }),
      field(`Secret key for ${session.accessKey}`, secret),
    );
  };
  const pages = all.filter(page => session.has(page.needs));
  const shared = {
    settings,
    session,
    pages,
    s3: new S3(session, settings),

    /** Calls the admin API. */
    admin: async (method, path, options) =>
      adminRequest(await session.signingKey('Re-enter your secret key to use the admin pages.'), method, path, options),

    /** Calls an IAM action with the long-term access key, or with the role session after an OpenID Connect sign-in. */
    iam: async (name, parameters) =>
      action(await session.signingKey('Re-enter your secret key to manage users and keys.'), 'iam', name, parameters),
  };
  const main = h('main', { id: 'main' });
  const links = pages
    .filter(p => p.menu && p.menu.place !== 'bucket')
    .map(p => [p, h('a', { href: href(p.route) }, icon(p.menu.icon), h('span', {}, p.menu.label))]);
  const shell = h(
    'div',
    { class: 'shell' },
    h(
      'a',
      {
        class: 'skip',
        href: '#main',
        onclick: e => {
          e.preventDefault();
          main.querySelector('h1')?.focus();
        },
      },
      'Skip to content',
    ),
    h(
      'header',
      { class: 'side' },
      brand(),
      h(
        'nav',
        { 'aria-label': 'Main' },
        links.map(([, link]) => link),
      ),
      account(session),
    ),
    h('div', { class: 'content' }, session.has('view') && healthBanner(session), main),
    tray(),
  );
  document.body.replaceChildren(shell);

  let isFirst = true;
  const refresh = start(pages, async (page, params, signal, onNavigation) => {
    const context = {
      ...shared,
      params,
      signal,
      onNavigation,
      page,
      tabs: may => tabsOf(pages, page, params, may),
      refresh: () => refresh(),
    };
    document.title = `${page.title(params)} – BleepStore`;
    for (const [p, link] of links) {
      if (page.route.startsWith(p.route)) link.setAttribute('aria-current', 'page');
      else link.removeAttribute('aria-current');
    }
    main.setAttribute('aria-busy', 'true');
    try {
      const view = await page.render(context);
      if (!signal.aborted) fill(main, view);
    } catch (e) {
      if (!signal.aborted && e.status === 0) refreshWhenReachable(refresh, signal);
      if (!signal.aborted && !isAbort(e))
        fill(
          main,
          h(
            'div',
            { class: 'empty' },
            icon('alert'),
            h('h1', { tabindex: '-1' }, 'Failed to load this page'),
            h('p', { role: 'alert' }, explain(e)),
            h(
              'div',
              { class: 'buttons' },
              h('a', { class: 'button', href: '#/' }, 'Go to home page'),
              button('Try again', refresh),
            ),
          ),
        );
    }

    // Move focus to the new page for keyboard and screen reader users.
    if (signal.aborted) return;
    main.setAttribute('aria-busy', 'false');
    const first = main.querySelector('[autofocus]');
    if (first || (!isFirst && !main.contains(document.activeElement)))
      (first ?? main.querySelector('h1'))?.focus({ preventScroll: true });
    isFirst = false;
  });
}

/** Polls an unreachable server and refreshes the page when it responds. */
function refreshWhenReachable(refresh, signal) {
  const timer = setInterval(() => fetch('settings.json', { signal }).then(refresh, () => {}), 3000);
  signal.addEventListener('abort', () => clearInterval(timer));
}

/** Prepares to unload a signed-out page. The browser must not offer to stay on it. */
function clearPage() {
  abandonTasks();
  document.body.replaceChildren();
}

function account(session) {
  const end = async () => {
    const isBusy = hasRunningTasks() || (await askTabs()).some(tab => tab.isBusy);
    if (
      isBusy &&
      !(await ask({
        title: 'Cancel running tasks?',
        text: 'Signing out cancels uploads and other tasks in progress, in all tabs.',
        action: 'Sign out',
        look: 'danger',
      }))
    )
      return;
    const { signOutUrl } = session;
    session.signOut();
    clearPage();
    location.replace(signOutUrl ?? './');
  };
  const more = tool('Account', 'more', () => menu(more, [['Sign out', 'exit', end]]), { 'aria-haspopup': 'menu' });
  return h('div', { class: 'account' }, icon('user'), h('span', { title: session.arn }, session.name), more);
}
