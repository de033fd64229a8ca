// DOM construction. To prevent XSS, content is always inserted as text and never parsed as HTML.
const SVG = 'http://www.w3.org/2000/svg';
const PROPERTIES = new Set(['value', 'checked', 'disabled', 'hidden', 'selected', 'indeterminate', 'tabIndex', 'textContent', 'open']);

/** Creates an element. Function attributes become event listeners, and false or undefined attributes are omitted. */
export function h(tag, attributes = {}, ...children) {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') made.addEventListener(name.replace(/^on/, ''), value);
    else if (PROPERTIES.has(name)) made[name] = value ?? '';
    else if (value !== undefined && value !== null && value !== false) made.setAttribute(name, value === true ? '' : value);
  }
  made.append(...content(children));
  return made;
}

/** Flattens children and removes undefined, null and false. */
export const content = children => children.flat(Infinity).filter(c => c !== undefined && c !== null && c !== false);

/** Replaces an element's children. */
export const fill = (parent, ...children) => { parent.replaceChildren(...content(children)); return parent; };

/** Creates an icon from icons.svg. */
export function icon(name) {
  const svg = document.createElementNS(SVG, 'svg'), use = document.createElementNS(SVG, 'use');
  use.setAttribute('href', `icons.svg#${name}`);
  svg.setAttribute('class', 'icon');
  svg.setAttribute('aria-hidden', 'true');
  svg.append(use);
  return svg;
}

/** Creates a text button. `look` is 'main', 'danger' or empty. */
export const button = (label, onclick, { icon: picture, look = '', ...attributes } = {}) =>
  h('button', { type: 'button', class: `button ${look}`, onclick, ...attributes }, picture && icon(picture), h('span', {}, label));

/** Creates an icon button. The label is its tooltip and accessible name. */
export const tool = (label, picture, onclick, attributes = {}) =>
  h('button', { type: 'button', class: 'tool', title: label, 'aria-label': label, onclick, ...attributes }, icon(picture));

/** Loads a style sheet unless it is already loaded. */
export function style(path) {
  if (![...document.styleSheets].some(s => s.href?.endsWith(path))) document.head.append(h('link', { rel: 'stylesheet', href: path }));
}

/** Opens a dropdown menu at a button. Each item is [label, icon, action, look]. */
export function menu(anchor, items) {
  const close = () => { list.remove(); anchor.setAttribute('aria-expanded', 'false'); };
  const list = h('div', {
    class: 'menu', role: 'menu', popover: 'auto',
    ontoggle: e => { if (e.newState === 'closed') close(); },
    onkeydown: e => {
      const all = [...list.children], at = all.indexOf(document.activeElement);
      const to = { ArrowDown: at + 1, ArrowUp: at - 1, Home: 0, End: all.length - 1 }[e.key];
      if (to === undefined) return;
      e.preventDefault();
      e.stopPropagation();
      all.at(to % all.length).focus();
    },
  }, items.filter(Boolean).map(([label, picture, act, look = '']) =>
    h('button', { type: 'button', role: 'menuitem', class: look, onclick: () => { list.hidePopover(); anchor.focus(); act(); } }, icon(picture), h('span', {}, label))));
  document.body.append(list);
  list.showPopover();
  const at = anchor.getBoundingClientRect(), size = list.getBoundingClientRect();
  list.style.left = `${Math.max(8, Math.min(at.right - size.width, innerWidth - size.width - 8))}px`;
  list.style.top = `${at.bottom + size.height + 8 > innerHeight ? Math.max(8, at.top - size.height - 4) : at.bottom + 4}px`;
  anchor.setAttribute('aria-expanded', 'true');
  list.firstElementChild.focus();
}
