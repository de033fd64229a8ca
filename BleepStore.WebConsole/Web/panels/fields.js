// Form controls shared by the settings dialogs.
import { button, h, tool } from '../lib/dom.js';
import { input } from '../lib/forms.js';

let last = 0;

/** Creates a radio group. Each option is [value, label, hint]. */
export function choices(label, options, value, changed) {
  const name = `choice-${++last}`;
  const element = h(
    'fieldset',
    { class: 'choices', onchange: () => changed?.(read()) },
    h('legend', { class: 'unseen' }, label),
    options.map(([key, text, hint], i) =>
      h(
        'div',
        { class: 'choice' },
        h('input', {
          type: 'radio',
          name,
          id: `${name}-${i}`,
          value: key,
          checked: key === value,
          'aria-describedby': hint && `${name}-${i}-hint`,
        }),
        h('label', { for: `${name}-${i}` }, text),
        hint && h('p', { class: 'hint', id: `${name}-${i}-hint` }, hint),
      ),
    ),
  );
  const read = () => element.querySelector('input:checked')?.value;
  return { element, read };
}

/** Creates a checkbox followed by inline text and inputs. The inputs are enabled only while it is checked. */
export function ticked(isOn, ...parts) {
  const id = `ticked-${++last}`,
    numbers = parts.filter(p => p instanceof HTMLInputElement);
  const box = h('input', { type: 'checkbox', id, checked: isOn, onchange: () => set() });
  const set = () => {
    for (const n of numbers) n.disabled = !box.checked;
  };
  set();
  return {
    element: h(
      'div',
      { class: 'inline' },
      box,
      h(
        'span',
        {},
        parts.map((p, i) => (p instanceof Node ? p : h(i ? 'span' : 'label', i ? {} : { for: id }, p))),
      ),
    ),
    get isOn() {
      return box.checked;
    },
  };
}

export const numeral = (label, value, attributes = {}) =>
  input({ type: 'number', min: 1, step: 1, required: true, value, 'aria-label': label, ...attributes });

/** Creates an editable list of name-value pairs. */
export function pairs(given, [name, value]) {
  const list = h('div', { class: 'pairs', role: 'group', 'aria-label': 'Entries' });
  const add = (k = '', v = '') => {
    const made = h(
      'div',
      {},
      input({ value: k, 'aria-label': name, placeholder: name, required: true }),
      input({ value: v, 'aria-label': value, placeholder: value }),
      tool('Remove row', 'close', () => {
        made.remove();
        more.focus();
      }),
    );
    list.append(made);
    return made;
  };
  given.forEach(([k, v]) => add(k, v));
  const more = button('Add row', () => add().firstElementChild.focus(), { icon: 'plus' });
  return {
    element: h('div', { class: 'stack' }, list, h('div', {}, more)),
    read() {
      const rows = [...list.children].map(l => [...l.querySelectorAll('input')].map(i => i.value)),
        [repeated] = rows.find(([k], i) => rows.findIndex(([other]) => other === k) < i) ?? [];
      if (repeated !== undefined) throw new Error(`The name ${repeated} is used twice. Each name can have one value.`);
      return rows;
    },
  };
}

/** Names the parts of a stored setting that a form does not show. Returns false if there are none. */
export function keptHint(parts, advice = '') {
  const names = parts.filter(Boolean);
  return names.length > 0 && h('p', { class: 'hint' }, `Saving keeps ${names.join(' and ')} unchanged. ${advice}`);
}

/** Splits text into trimmed, nonempty lines. */
export const linesOf = text =>
  text
    .split('\n')
    .map(l => l.trim())
    .filter(Boolean);
