// Layout components for settings pages. Each row shows a setting's current state and its actions.
import { button, content, fill, h, icon, menu, style, tool } from '../lib/dom.js';
import { onConflict } from '../lib/edits.js';
import { explain, isAbort } from '../lib/errors.js';
import { isTransient } from '../lib/http.js';
import { attempt } from '../lib/notices.js';
import { tabStrip } from '../lib/page.js';

style('panels/panels.css');

/** Creates the scrollable page body. */
export const panels = (...children) => h('div', { class: 'panels' }, ...children);

/** Groups rows on a card. Returns false if there are no rows. */
export function group(title, ...lines) {
  const shown = content(lines);
  return (
    shown.length > 0 &&
    h('section', { class: 'group', 'aria-label': title }, h('h2', {}, title), h('div', { class: 'lines' }, shown))
  );
}

/** Renders the tabs of a page that has no bucket. */
export const parts = (label, all) => tabStrip(label, all, 'parts');

export const badge = (text, look = '') => h('b', { class: `badge ${look}` }, text);

/**
 * Creates a settings row.
 * @param load  async changed => { text, badge, more, actions, others }. `text` is a string or an array.
 *              `actions` are buttons, as [label, act, options], and `others` are menu items.
 *              The row reloads when an action resolves to a truthy value.
 */
export function line(title, signal, load) {
  const name = h('h3', { tabindex: '-1' }, title),
    state = h('div', { class: 'state' }),
    acts = h('div', { class: 'acts' }),
    more = h('div', { class: 'more', hidden: true }),
    told = h('span', { class: 'unseen', role: 'status' });
  const element = h(
    'div',
    { class: 'line', 'aria-busy': 'true' },
    h('div', { class: 'top' }, h('div', { class: 'words' }, name, state), acts),
    more,
    told,
  );

  // Announce the change to screen readers.
  const changed = async () => {
    await draw();
    told.textContent = `${title}: saved`;
    setTimeout(() => {
      told.textContent = '';
    }, 3000);
  };
  const changing = act =>
    attempt(async () => {
      if (await act()) await changed();
    });
  async function draw() {
    let shown;
    try {
      shown = await load(changed);
    } catch (e) {
      if (isAbort(e)) return;
      shown = { text: explain(e), actions: [isTransient(e) && ['Try again', draw]] };
    }
    if (signal?.aborted) return;
    const focused = element.contains(document.activeElement)
      ? document.activeElement.textContent || document.activeElement.getAttribute('aria-label')
      : undefined;
    const { actions = [], others = [] } = shown,
      items = others.filter(Boolean),
      extra = content([shown.more]);
    fill(name, title, shown.badge && [' ', shown.badge]);
    fill(
      state,
      content([shown.text]).map(t => (t instanceof Node ? t : h('p', {}, t))),
    );
    const menuOf = tool(
      `More actions for ${title}`,
      'more',
      () =>
        menu(
          menuOf,
          items.map(([label, picture, act, look]) => [label, picture, changing(act), look]),
        ),
      { 'aria-haspopup': 'menu' },
    );
    fill(
      acts,
      actions
        .filter(Boolean)
        .map(([label, act, options]) =>
          button(label, changing(act), { 'aria-label': `${label}: ${title}`, ...options }),
        ),
      items.length > 0 && menuOf,
    );
    fill(more, extra);
    more.hidden = extra.length === 0;
    element.setAttribute('aria-busy', 'false');

    // Restore focus if the focused button was replaced.
    if (focused !== undefined && !element.contains(document.activeElement))
      ([...element.querySelectorAll('button')].find(b => b.textContent === focused) ?? name).focus();
  }
  draw();
  onConflict(draw, signal);
  element.draw = draw;
  return element;
}

/** Lists items such as rules or keys within a row. Each is { title, text, badge, actions }. A successful action reloads the row. */
export const entries = (items, changed) =>
  h(
    'ul',
    { class: 'entries' },
    items.map(({ title, text, badge: mark, actions = [] }) =>
      h(
        'li',
        {},
        h(
          'div',
          { class: 'words' },
          h('p', { class: 'name' }, title, mark && [' ', mark]),
          content([text]).map(t => (t instanceof Node ? t : h('p', { class: 'soft' }, t))),
        ),
        h(
          'div',
          { class: 'acts' },
          actions.filter(Boolean).map(([label, picture, act]) =>
            tool(
              `${label}: ${typeof title === 'string' ? title : title.textContent}`,
              picture,
              attempt(async () => {
                if (await act()) await changed();
              }),
            ),
          ),
        ),
      ),
    ),
  );

/** Renders name-value pairs, omitting empty values. */
export const facts = pairs =>
  h(
    'dl',
    { class: 'facts' },
    pairs
      .filter(([, value]) => value !== undefined && value !== null && value !== '')
      .map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value))),
  );

/** Renders an empty state with optional actions. */
export const nothing = (picture, title, text, ...actions) =>
  h(
    'div',
    { class: 'empty' },
    icon(picture),
    h('h2', {}, title),
    h('p', {}, text),
    h('div', { class: 'buttons' }, actions),
  );
