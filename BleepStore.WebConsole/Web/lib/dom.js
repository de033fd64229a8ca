// DOM construction. To prevent XSS, content is always inserted as text and never parsed as HTML.
const SVG = 'http://www.w3.org/2000/svg';
const PROPERTIES = new Set([
  'value',
  'checked',
  'disabled',
  'hidden',
  'selected',
  'indeterminate',
  'tabIndex',
  'textContent',
  'open',
]);

/**
 * Ignores clicks while the promise that the handler returned for an earlier one is pending, so that no action runs twice.
 * The element is not disabled, because focus must be able to return to it when a dialog closes.
 */
function exclusive(handler) {
  let isPending = false;
  return async event => {
    if (isPending) {
      event.preventDefault();
      return;
    }
    const target = event.currentTarget,
      result = handler(event);
    if (!(result instanceof Promise)) return;
    isPending = true;
    if (target instanceof HTMLButtonElement) target.setAttribute('aria-disabled', 'true');
    try {
      await result;
    } finally {
      isPending = false;
      target.removeAttribute('aria-disabled');
    }
  };
}

/** Creates an element. Function attributes become event listeners, and false or undefined attributes are omitted. */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function')
      element.addEventListener(name.replace(/^on/, ''), name === 'onclick' ? exclusive(value) : value);
    else if (PROPERTIES.has(name)) element[name] = value ?? '';
    else if (value !== undefined && value !== null && value !== false)
      element.setAttribute(name, value === true ? '' : value);
  }
  element.append(...content(children));
  return element;
}

/** Flattens children and removes undefined, null and false. */
export const content = children => children.flat(Infinity).filter(c => c !== undefined && c !== null && c !== false);

/** Replaces an element's children. */
export const fill = (parent, ...children) => {
  parent.replaceChildren(...content(children));
  return parent;
};

/** Creates an icon from icons.svg. */
export function icon(name) {
  const svg = document.createElementNS(SVG, 'svg'),
    use = document.createElementNS(SVG, 'use');
  use.setAttribute('href', `icons.svg#${name}`);
  svg.setAttribute('class', 'icon');
  svg.setAttribute('aria-hidden', 'true');
  svg.append(use);
  return svg;
}

/** Creates a text button. `look` is 'main', 'danger' or empty. */
export const button = (label, onclick, /** @type {Options} */ { icon: iconName, look = '', ...attributes } = {}) =>
  h(
    'button',
    { type: 'button', class: `button ${look}`, onclick, ...attributes },
    iconName && icon(iconName),
    h('span', {}, label),
  );

/** Creates an icon button. The label is its tooltip and accessible name. */
export const tool = (label, iconName, onclick, attributes = {}) =>
  h(
    'button',
    { type: 'button', class: 'tool', title: label, 'aria-label': label, onclick, ...attributes },
    icon(iconName),
  );

/** Loads a style sheet unless it is already loaded. */
export function style(path) {
  if (![...document.styleSheets].some(s => s.href?.endsWith(path)))
    document.head.append(h('link', { rel: 'stylesheet', href: path }));
}

/** Returns the topmost modal dialog, or the body. Everything outside it ignores the mouse and the keyboard. */
export const topLayer = () => [...document.querySelectorAll('dialog[open]')].at(-1) ?? document.body;

/** Opens a dropdown menu at a button. Each item is [label, icon, action, look]. */
export function menu(anchor, items) {
  const close = () => {
    list.remove();
    anchor.setAttribute('aria-expanded', 'false');
  };
  const list = h(
    'div',
    {
      class: 'menu',
      role: 'menu',
      popover: 'auto',
      ontoggle: e => {
        if (e.newState === 'closed') close();
      },
      onkeydown: e => {
        const all = [...list.children],
          at = all.indexOf(document.activeElement);
        const to = { ArrowDown: at + 1, ArrowUp: at - 1, Home: 0, End: all.length - 1 }[e.key];
        if (to === undefined) return;
        e.preventDefault();
        e.stopPropagation();
        all.at(to % all.length).focus();
      },
    },
    items.filter(Boolean).map(([label, iconName, act, look = '']) =>
      h(
        'button',
        {
          type: 'button',
          role: 'menuitem',
          class: look,
          onclick: () => {
            list.hidePopover();
            anchor.focus();
            act();
          },
        },
        icon(iconName),
        h('span', {}, label),
      ),
    ),
  );
  topLayer().append(list);
  list.showPopover();
  const at = anchor.getBoundingClientRect(),
    size = list.getBoundingClientRect();
  list.style.left = `${Math.max(8, Math.min(at.right - size.width, innerWidth - size.width - 8))}px`;
  list.style.top = `${at.bottom + size.height + 8 > innerHeight ? Math.max(8, at.top - size.height - 4) : at.bottom + 4}px`;
  anchor.setAttribute('aria-expanded', 'true');
  list.firstElementChild.focus();
}
