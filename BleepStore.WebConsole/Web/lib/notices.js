// Toast notifications, announced to screen readers. Errors and toasts with an action stay visible longer.
import { button, h, icon, tool, topLayer } from './dom.js';
import { explain, isAbort } from './errors.js';

const place = h('div', { class: 'notices', popover: 'manual' });
const polite = h('div', { role: 'status' }),
  urgent = h('div', { role: 'alert' });
place.append(urgent, polite);

/** Moves the notices into the topmost dialog, where they can be clicked. Call it whenever a dialog opens or closes. */
export function raiseNotices() {
  if (!place.querySelector('.notice')) {
    place.remove();
    return;
  }
  attach();
}

function attach() {
  if (place.parentNode !== topLayer()) topLayer().append(place);
  if (!place.matches(':popover-open')) place.showPopover();
}

function show(parent, look, text, action) {
  attach();
  const close = () => {
    clearTimeout(timer);
    note.remove();
  };
  const note = h(
    'div',
    { class: `notice ${look}` },
    icon(look === 'bad' ? 'alert' : 'check'),
    h('span', {}, text),
    action &&
      button(action[0], () => {
        close();
        action[1]();
      }),
    tool('Close', 'close', close),
  );
  const timer = setTimeout(close, action || look === 'bad' ? 12000 : 5000);
  while (parent.childElementCount > 2) parent.firstElementChild.remove();
  parent.append(note);
}

/** Shows a success message with an optional action, such as ['Undo', undo]. */
export const say = (text, action) => show(polite, 'good', text, action);

/** Shows an error, unless the user canceled the operation. */
export const fail = error => {
  if (!isAbort(error)) show(urgent, 'bad', typeof error === 'string' ? error : explain(error));
};

/** Copies a field's value. Falls back to execCommand because the Clipboard API is unavailable on plain HTTP. */
export async function copyText(control, done) {
  control.select();
  try {
    await navigator.clipboard.writeText(control.value);
  } catch {
    document.execCommand('copy');
  }
  say(done);
}

/** Copies text that no field shows. */
export async function copyValue(value, done) {
  const focused = document.activeElement;
  const control = h('input', { class: 'unseen', readonly: true, 'aria-label': 'Text to copy', value });
  topLayer().append(control);
  await copyText(control, done);
  control.remove();
  if (focused instanceof HTMLElement) focused.focus();
}

/** Wraps an action so that its errors are shown as toasts. */
export const attempt =
  act =>
  async (...values) => {
    try {
      return await act(...values);
    } catch (e) {
      fail(e);
      return undefined;
    }
  };
