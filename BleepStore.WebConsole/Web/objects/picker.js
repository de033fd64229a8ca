// Dialog controls for choosing and naming a folder.
import { askText } from '../lib/dialogs.js';
import { fill, h, icon } from '../lib/dom.js';
import { explain, isAbort } from '../lib/errors.js';
import { field, select } from '../lib/forms.js';
import { findNameFault, labelOf, parentOf } from './plan.js';

// S3 lists folders among the files, so a large folder takes many pages.
const PAGES_AT_ONCE = 20;

/** Prompts for a folder name, which may include subfolders, and passes it to `send` with a trailing slash. */
export const askFolder = send =>
  askText({
    title: 'New folder',
    label: 'Name',
    action: 'Create folder',
    send: text => {
      const path = text.replace(/^\/+|\/+$/g, ''),
        fault = path.split('/').map(findNameFault).find(Boolean);
      if (fault) throw new Error(fault);
      return send(`${path}/`);
    },
  });

const line = (label, iconName, onclick) =>
  h('button', { type: 'button', onclick }, icon(iconName), h('span', { class: 'cut' }, label));

/** Returns the picker's `element`, `read` for the chosen { bucket, prefix }, and `stop` to end its listing. */
export async function folderPicker({ s3, bucket: home, prefix: start }) {
  const buckets = await s3.listBuckets().catch(() => []),
    names = [...new Set([home, ...buckets.map(b => b.name)])];
  const list = h('div', { class: 'folders', role: 'group', 'aria-label': 'Folders' }),
    here = h('p', { class: 'soft', 'aria-live': 'polite' }),
    failure = h('p', { class: 'fault', role: 'alert' });
  const choice = select(
    names.map(n => [n, n]),
    home,
    { onchange: () => go(choice.value, '') },
  );
  let chosen, listing;

  function go(bucket, prefix) {
    listing?.abort();
    listing = new AbortController();
    chosen = { bucket, prefix };
    here.textContent = prefix ? `${bucket}/${prefix}` : `${bucket} (top level)`;
    const { signal } = listing;
    const enter = (label, iconName, to) =>
      line(label, iconName, () => {
        go(bucket, to);
        list.querySelector('button').focus();
      });
    const last = line('New folder', 'plus', () => askFolder(name => go(bucket, prefix + name)));
    fill(list, prefix && enter('Up', 'up', parentOf(prefix)), last);

    let token;
    const offerMore = label => {
      const more = line(label, 'refresh', () => {
        more.remove();
        last.focus();
        load();
      });
      last.before(more);
    };
    async function load() {
      failure.textContent = '';
      try {
        for (let pages = 0; pages < PAGES_AT_ONCE; pages++) {
          const { rows, next } = await s3.browse(bucket, prefix, { token, signal });
          last.before(...rows.filter(row => row.isFolder).map(row => enter(labelOf(row), 'folder', row.key)));
          token = next;
          if (!token) return;
        }
        offerMore('Look for more folders');
      } catch (e) {
        if (isAbort(e) || signal.aborted) return;
        failure.textContent = `Failed to list the folders. ${explain(e)}`;
        offerMore('Try again');
      }
    }
    load();
  }
  go(home, start);
  return {
    element: h('div', { class: 'stack' }, field('Bucket', choice), list, here, failure),
    read: () => chosen,
    stop: () => listing.abort(),
  };
}
