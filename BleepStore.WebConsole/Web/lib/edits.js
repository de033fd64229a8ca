// Saves an edit without undoing a change that someone else made after the page was loaded. Every editor saves through this module.
import { ask } from './dialogs.js';
import { h } from './dom.js';

const CONTEXT_LINES = 2,
  MOST_LINES = 100;
const conflicts = new EventTarget();

/** Calls `reload` whenever a save finds that the page is outdated. */
export const onConflict = (reload, signal) => conflicts.addEventListener('conflict', reload, { signal });

/**
 * Reads a setting again, and writes it only if the edited part is unchanged or the user agrees to replace it.
 * Resolves to false if the user declines, which keeps the editor and its input open.
 * @param seen    the setting that the editor started from
 * @param read    async () => the setting as it is now
 * @param textOf  setting => the part that the edit replaces, as text. It is empty if the part does not exist
 * @param write   async current setting => void
 * @param wanted  the text after the edit, if it is known. Someone else's identical change is no conflict
 */
export async function saveEdit(
  /** @type {Options} */ { seen, read, textOf = setting => setting ?? '', write, wanted },
) {
  // The question can stay open for a long time too, so read again after each answer.
  for (let accepted = textOf(seen); ;) {
    const current = await read(),
      text = textOf(current);
    if (text === accepted || text === wanted) {
      await write(current);
      return true;
    }
    conflicts.dispatchEvent(new Event('conflict'));
    if (!(await askToReplace(accepted, text))) return false;
    accepted = text;
  }
}

const askToReplace = (before, now) =>
  ask(
    {
      title: !now
        ? 'This was removed in the meantime'
        : before
          ? 'This was changed in the meantime'
          : 'This already exists',
      text: `Nothing has been saved. Continuing ${before ? 'undoes the change' : 'replaces what is'} shown below. Cancel keeps it, and keeps your input.`,
      action: 'Continue anyway',
      look: 'danger',
    },
    difference(before, now),
  );

/** Shows the lines from the first difference to the last. */
function difference(before, now) {
  const [old, fresh] = [before, now].map(text => (text ? text.trimEnd().split('\n') : [])),
    shorter = Math.min(old.length, fresh.length);
  let start = 0,
    end = 0;
  while (start < shorter && old[start] === fresh[start]) start++;
  while (start + end < shorter && old.at(-1 - end) === fresh.at(-1 - end)) end++;
  const lines = (tag, sign, all) => [
    all.slice(0, MOST_LINES).map(text => h(tag, {}, `${sign} ${text}`)),
    all.length > MOST_LINES && h(tag, {}, `${sign} …`),
  ];
  return h(
    'pre',
    { class: 'difference', tabindex: '0', role: 'group', 'aria-label': 'The other change' },
    lines('span', ' ', old.slice(Math.max(0, start - CONTEXT_LINES), start)),
    lines('del', '-', old.slice(start, old.length - end)),
    lines('ins', '+', fresh.slice(start, fresh.length - end)),
    lines('span', ' ', old.slice(old.length - end).slice(0, CONTEXT_LINES)),
  );
}

/** Formats [name, value] pairs for `textOf`, in a stable order. Pairs without a value are omitted. */
export const pairsText = pairs =>
  pairs
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}: ${value}`)
    .sort()
    .join('\n');

/** Formats a JSON document for `textOf` and for editing. */
export const jsonText = document => (document ? JSON.stringify(JSON.parse(document), null, 2) : '');
