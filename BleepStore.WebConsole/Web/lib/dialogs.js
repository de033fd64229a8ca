// Modal dialogs. The browser traps and restores focus.
import { h, tool, topLayer } from './dom.js';
import { visible } from './format.js';
import { field, form, input } from './forms.js';
import { fail, raiseNotices } from './notices.js';

let last = 0;

// Closing a dialog does not cancel its request, so the dialog stays open until the outcome is known.
const isSending = dialog => !!dialog.querySelector('form[data-sending]');

// Browsers let a second Escape close a dialog even if its cancel event is prevented.
addEventListener('keydown', e => {
  if (e.key === 'Escape' && topLayer() !== document.body && isSending(topLayer())) e.preventDefault();
});

/**
 * Opens a dialog and returns a function that closes it. Aborting `signal` also closes it.
 * `look` is '' (centered) or 'sheet' (side panel). `tools` go in the header.
 */
export function open(/** @type {Options} */ { title, look = '', closed, tools, signal }, ...children) {
  const heading = h('h2', { id: `dialog-title-${++last}`, tabindex: '-1' }, visible(title));
  const dismiss = () => {
    if (!isSending(dialog)) dialog.close();
  };
  const dialog = h(
    'dialog',
    {
      class: look,
      'aria-labelledby': heading.id,
      onclose: () => {
        dialog.remove();
        raiseNotices();
        closed?.();
      },
      oncancel: e => {
        if (isSending(dialog)) e.preventDefault();
      },
      onclick: e => {
        if (e.target === dialog && look === 'sheet') dismiss();
      },
    },
    h('header', { role: 'none' }, heading, tools, tool('Close', 'close', dismiss)),
    h('div', { class: 'body' }, ...children),
  );
  document.body.append(dialog);
  dialog.showModal();
  raiseNotices();
  (dialog.querySelector('[autofocus]') ?? heading).focus();
  signal?.addEventListener('abort', () => dialog.close());
  return () => dialog.close();
}

/** Closes every dialog. A dialog that is sending closes when it has finished, and its error becomes a notice. */
export function closeDialogs() {
  for (const dialog of document.querySelectorAll('dialog')) {
    const close = event => {
      dialog.close();
      if (event?.detail) fail(event.detail);
    };
    if (isSending(dialog)) dialog.addEventListener('settled', close, { once: true });
    else close();
  }
}

/** Opens a form dialog that displays errors thrown by `send`. Resolves to the result of `send`, or undefined if dismissed. It stays open if that result is false. */
export function ask(/** @type {Options} */ { title, text, action, look, signal, send = () => true }, ...children) {
  return new Promise(resolve => {
    let answer;
    const submit = async () => {
      const result = await send();
      if (result === false) return false;
      answer = result;
      return close();
    };
    const close = open(
      { title, signal, closed: () => resolve(answer) },
      form({ action, look, cancel: () => close(), send: submit }, text && h('p', {}, text), ...children),
    );
  });
}

/** Prompts for a single text value. `note` is an element to show below the field. */
export function askText(/** @type {Options} */ { label, hint, note, value = '', send, ...options }, attributes = {}) {
  const control = input({ required: true, autofocus: true, value, ...attributes });
  return ask(
    { ...options, send: async () => (await send?.(control.value)) ?? control.value },
    field(label, control, hint),
    note,
  );
}

/** Confirms an irreversible action. If `typed` is set, the user must type that text. */
export function confirm(/** @type {Options} */ { typed, ...options }, ...children) {
  if (!typed) return ask({ look: 'danger', ...options }, ...children);
  const control = input({ required: true, autofocus: true });
  control.addEventListener('input', () => control.setCustomValidity(control.value === typed ? '' : `Type ${typed}`));
  return ask({ look: 'danger', ...options }, ...children, field(`Type ${typed} to confirm`, control));
}
