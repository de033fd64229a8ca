// Form controls with labels, hints and inline errors.
import { button, h } from './dom.js';
import { explain, isAbort } from './errors.js';

let last = 0;

/** Wraps an input, select or textarea with a label and an optional hint. */
export function field(label, control, hint) {
  control.id ||= `field-${++last}`;
  if (hint) control.setAttribute('aria-describedby', `${control.id}-hint`);
  return h('div', { class: 'field' }, h('label', { for: control.id }, label), control, hint && h('p', { class: 'hint', id: `${control.id}-hint` }, hint));
}

/** Creates a labeled checkbox. */
export function check(label, control, hint) {
  control.type = 'checkbox';
  control.id ||= `field-${++last}`;
  if (hint) control.setAttribute('aria-describedby', `${control.id}-hint`);
  return h('div', { class: 'check' }, control, h('label', { for: control.id }, label), hint && h('p', { class: 'hint', id: `${control.id}-hint` }, hint));
}

export const input = attributes => h('input', { autocomplete: 'off', spellcheck: 'false', autocapitalize: 'off', ...attributes });

/** Options are [value, label]. */
export const select = (options, value, attributes = {}) =>
  h('select', attributes, options.map(([key, label]) => h('option', { value: key, selected: key === value }, label)));

/** Creates a form. If `send` throws, the form shows the error and keeps the user's input. */
export function form({ action, send, look = 'main', cancel }, ...children) {
  const fault = h('p', { class: 'fault', role: 'alert' }), submit = h('button', { class: `button ${look}` }, h('span', {}, action));
  return h('form', {
    novalidate: false,
    onsubmit: async e => {
      e.preventDefault();
      fault.textContent = '';
      submit.disabled = true;
      submit.setAttribute('aria-busy', 'true');
      try { await send(); } catch (error) { if (!isAbort(error)) fault.textContent = explain(error); } finally {
        submit.disabled = false;
        submit.removeAttribute('aria-busy');
      }
    },
  }, ...children, fault, h('div', { class: 'buttons' }, cancel && button('Cancel', cancel), submit));
}
