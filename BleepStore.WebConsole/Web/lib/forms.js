// Form controls with labels, hints and inline errors.
import { button, h } from './dom.js';
import { explain, isAbort } from './errors.js';

let last = 0;

/** Wraps an input, select or textarea with a label and an optional hint. */
export function field(label, control, hint) {
  control.id ||= `field-${++last}`;
  if (hint) control.setAttribute('aria-describedby', `${control.id}-hint`);
  return h(
    'div',
    { class: 'field' },
    h('label', { for: control.id }, label),
    control,
    hint && h('p', { class: 'hint', id: `${control.id}-hint` }, hint),
  );
}

/** Creates a labeled checkbox. */
export function check(label, control, hint) {
  control.type = 'checkbox';
  control.id ||= `field-${++last}`;
  if (hint) control.setAttribute('aria-describedby', `${control.id}-hint`);
  return h(
    'div',
    { class: 'check' },
    control,
    h('label', { for: control.id }, label),
    hint && h('p', { class: 'hint', id: `${control.id}-hint` }, hint),
  );
}

export const input = attributes =>
  h('input', { autocomplete: 'off', spellcheck: 'false', autocapitalize: 'off', ...attributes });

/** Options are [value, label]. */
export const select = (options, value, attributes = {}) =>
  h(
    'select',
    attributes,
    options.map(([key, label]) => h('option', { value: key, selected: key === value }, label)),
  );

/**
 * Creates a form that can be submitted successfully only once, because the next page may take time to replace it.
 * It can be submitted again if `send` throws, which shows the error and keeps the user's input, or if `send` resolves to false.
 * While it is sending, it cannot be canceled. Afterward, it dispatches 'settled' with the error, if there is one.
 */
export function form(/** @type {Options} */ { action, send, look = 'main', cancel }, ...children) {
  const message = h('p', { class: 'fault', role: 'alert' }),
    submit = h('button', { class: `button ${look}` }, h('span', {}, action)),
    dismiss = cancel && button('Cancel', cancel);
  const setSending = isSending => {
    element.toggleAttribute('data-sending', isSending);
    submit.ariaBusy = isSending ? 'true' : null;
    if (dismiss) dismiss.disabled = isSending;
  };
  const onsubmit = async e => {
    e.preventDefault();
    if (submit.disabled) return;
    message.textContent = '';
    submit.disabled = true;
    setSending(true);
    let failure;
    try {
      submit.disabled = (await send()) !== false;
    } catch (error) {
      failure = error;
      submit.disabled = false;
      if (!isAbort(error)) message.textContent = explain(error);
    }
    setSending(false);
    element.dispatchEvent(new CustomEvent('settled', { bubbles: true, detail: failure }));
  };
  const element = h('form', { onsubmit }, ...children, message, h('div', { class: 'buttons' }, dismiss, submit));
  return element;
}
