// Hash-based routing. For example, #/buckets/photos/objects/2024/ matches buckets/:bucket/objects/*prefix.
// An address can end in ?version=ID. Any other question mark belongs to the path.
import { closeDialogs } from './dialogs.js';
import { encode } from './sign.js';

const VERSION = /\?version=([^/?]+)$/;

function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

const parts = hash =>
  hash
    .replace(VERSION, '')
    .replace(/^#?\/?/, '')
    .split('/')
    .map(decode);

/** Builds the URL for a route. Slashes in a wildcard parameter are not encoded. */
export function href(route, values = {}) {
  const fillIn = part => {
    if (part[0] === ':') return encode(values[part.slice(1)]);
    return part[0] === '*' ? (values[part.slice(1)] ?? '').split('/').map(encode).join('/') : part;
  };
  const query = values.version ? `?version=${encode(values.version)}` : '';
  return `#/${route.split('/').map(fillIn).join('/')}${query}`;
}

/** Returns the route's parameters, or undefined if the hash does not match. */
export function match(route, hash) {
  const wanted = route.split('/'),
    given = parts(hash),
    version = VERSION.exec(hash)?.[1],
    values = version ? { version: decode(version) } : {};
  for (const [i, part] of wanted.entries()) {
    if (part[0] === '*') {
      values[part.slice(1)] = given.slice(i).join('/');
      return values;
    }
    if (part[0] === ':' && given[i]) values[part.slice(1)] = given[i];
    else if (part !== given[i]) return undefined;
  }
  return given.length === wanted.length ? values : undefined;
}

/**
 * Starts routing, and returns a function that renders the page again. Each navigation aborts the previous page's requests and closes its dialogs.
 * `show` also gets `onNavigation`, with which a page can follow changes of its own parameters. The page stays if its handler returns true.
 */
export function start(pages, show) {
  let current = new AbortController();
  let follow;
  const go = () => {
    current.abort();
    current = new AbortController();
    follow = undefined;
    closeDialogs();
    const page = pages.find(({ route }) => match(route, location.hash));
    if (!page) {
      location.replace(href(pages[0].route));
      return;
    }
    const { signal } = current;
    const onNavigation = handle => {
      if (signal.aborted) return;
      follow = () => {
        const params = match(page.route, location.hash);
        return params && handle(params);
      };
    };
    show(page, match(page.route, location.hash), signal, onNavigation);
  };
  addEventListener('hashchange', () => follow?.() || go());
  go();
  return go;
}
