// Components that the Status, Disks and Cluster tabs share.
import { fill, h, icon } from '../lib/dom.js';
import { explain } from '../lib/errors.js';
import { bytes, number } from '../lib/format.js';
import { group } from '../panels/panels.js';

const NEARLY_FULL = 0.85,
  FULL = 0.95;
const LEVELS = {
  protected: 'good',
  external: '',
  none: 'warn',
  unverified: 'warn',
  reduced: 'warn',
  unreadable: 'bad',
};

/**
 * Creates a page body that reloads until the user leaves the page. `render` receives the loaded value and a function that reloads at once.
 * An outdated "Healthy" or "Safe to remove" is dangerous, so an error replaces the last status.
 */
export async function live(load, render, signal, intervalMs = 3000) {
  const view = h('div', { class: 'panels wide' });
  let shown,
    turns = 0;

  function show(value) {
    const next = h('div', {}, render(value, refresh)),
      focused = view.contains(document.activeElement) && document.activeElement.getAttribute('data-action');
    if (shown?.isEqualNode(next)) return;
    shown = next.cloneNode(true);
    fill(view, [...next.children]);
    if (focused)
      [...view.querySelectorAll('[data-action]')]
        .find(e => e.dataset.action === focused)
        ?.focus({ preventScroll: true });
  }

  async function refresh() {
    const turn = ++turns;
    try {
      const value = await load();
      if (turn === turns) show(value);
    } catch (e) {
      if (turn !== turns) return;
      shown = undefined;
      fill(view, h('p', { class: 'fault', role: 'alert' }, explain(e)));
    }
  }

  show(await load());
  let timer = setTimeout(async function poll() {
    if (signal.aborted) return;
    if (!document.hidden) await refresh();
    timer = setTimeout(poll, intervalMs);
  }, intervalMs);
  signal.addEventListener('abort', () => clearTimeout(timer));
  document.addEventListener('visibilitychange', () => document.hidden || refresh(), { signal });
  return view;
}

/** The headline of a page. `look` is 'good', 'warn', 'bad' or empty. */
export const verdict = (look, picture, title, text) =>
  h(
    'div',
    { class: `verdict ${look}` },
    h('span', { class: 'mark' }, icon(picture)),
    h('div', {}, h('h2', {}, title), text && h('p', { class: 'soft' }, text)),
  );

export const lookOf = redundancy => LEVELS[redundancy.level] ?? 'warn';

/** A row of figures. Each is [label, value, note, look], or falsy to omit it. */
export const figures = (...all) =>
  h(
    'dl',
    { class: 'figures' },
    all.filter(Boolean).map(entry => figure(...entry)),
  );

const figure = (label, value, note, look = '') =>
  h(
    'div',
    {},
    h('dt', {}, label),
    h('dd', { class: `value ${look}` }, value),
    note && h('dd', { class: 'hint' }, note),
  );

/** A bar that is filled to `share`, with a caption at each end. */
export function meter(share, look, start, end) {
  const filled = h('span');
  filled.style.width = `${(share * 100).toFixed(1)}%`;
  return h(
    'div',
    { class: 'usage' },
    h('div', { class: `bar ${look}`, 'aria-hidden': 'true' }, filled),
    h('p', {}, h('b', {}, start), h('span', {}, end)),
  );
}

/** A capacity bar. Returns undefined if the size is unknown. */
export function usage(total, available) {
  if (!total || available === null) return undefined;
  const share = Math.min(1, Math.max(0, 1 - available / total)),
    look = share >= FULL ? 'bad' : share >= NEARLY_FULL ? 'warn' : '';
  return meter(
    share,
    look,
    `${number(Math.floor(share * 100))}% used`,
    `${bytes(available)} available of ${bytes(total)}`,
  );
}

/** The space of the whole store. */
export function capacity({ capacity: space, usage: stored, disks }) {
  if (!space) return false;
  const bar = usage(space.total_bytes, space.available_bytes);
  return group(
    'Capacity',
    bar && h('div', { class: 'total' }, bar),
    figures(
      stored && ['Stored', bytes(stored.bytes), 'All versions of all objects'],
      stored && [
        'Objects',
        number(stored.objects),
        `In ${number(stored.buckets)} ${stored.buckets === 1 ? 'bucket' : 'buckets'}`,
      ],
      space.writable_bytes === null
        ? ['Free for objects', 'Unknown', 'The backend reports no limit']
        : [
            'Free for objects',
            bytes(space.writable_bytes),
            disks.code ? 'Estimated, after parity' : space.total_bytes !== null && 'Excludes storage.min_free',
          ],
      space.metadata_free_bytes !== null && ['Free for metadata', bytes(space.metadata_free_bytes)],
    ),
  );
}

/** Lists problems or warnings. Returns false if there are none. */
export const messages = (title, all, look) =>
  all.length > 0 &&
  group(
    title,
    h(
      'ul',
      { class: `messages ${look}` },
      all.map(text => h('li', {}, icon('alert'), h('span', {}, text))),
    ),
  );

/** Renders [name, sentence] pairs, one per line, omitting empty values. */
export const sentences = pairs =>
  h(
    'dl',
    { class: 'sentences' },
    pairs.filter(([, text]) => text).map(([name, text]) => h('div', {}, h('dt', {}, name), h('dd', {}, text))),
  );
