// The page header: breadcrumbs, title, actions and bucket tabs.
import { h } from './dom.js';
import { href } from './router.js';

/** Renders the header. Each crumb is [text, href], and the last one is the page title. */
export function heading({ crumbs, actions = [], tabs = [] }) {
  const way = crumbs.slice(0, -1), [title] = crumbs.at(-1);
  return h('header', { class: 'heading' },
    way.length > 0 && h('nav', { class: 'crumbs', 'aria-label': 'Path' }, h('ol', {}, way.map(([text, to]) => h('li', {}, h('a', { href: to }, text))))),
    h('div', { class: 'line' }, h('h1', { tabindex: '-1' }, title), h('div', { class: 'actions' }, actions)),
    tabs.length > 1 && h('nav', { class: 'tabs', 'aria-label': 'Bucket sections' }, tabs.map(t => h('a', { href: t.href, 'aria-current': t.isCurrent && 'page' }, t.label))));
}

/** Returns the bucket tabs that the user has permission to view, and always the current tab. */
export const tabsOf = (pages, page, params, may) => pages.filter(p => p.menu?.place === 'bucket' && (p === page || !p.menu.reads || p.menu.reads.some(may)))
  .map(p => ({ label: p.menu.label, href: href(p.route, { bucket: params.bucket }), isCurrent: p === page }));
