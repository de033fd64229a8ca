// Files in an archive storage class, which must be restored before they can be read.
import { ask } from '../lib/dialogs.js';
import { button, h, icon } from '../lib/dom.js';
import { field, input } from '../lib/forms.js';
import { attempt, say } from '../lib/notices.js';
import { element } from '../lib/xml.js';

/** Returns the end of a file's restore period, from its HEAD response. */
export const restoredUntil = headers => /expiry-date="([^"]+)"/.exec(headers['x-amz-restore'])?.[1];

export const isArchived = headers => ['GLACIER', 'DEEP_ARCHIVE'].includes(headers['x-amz-storage-class']) && !restoredUntil(headers);

/** Takes the place of the preview, and offers the restore. */
export function archivedNotice({ s3, bucket, may }, item, reload) {
  const restore = attempt(async () => {
    const days = input({ type: 'number', min: 1, step: 1, required: true, value: 7 });
    const done = await ask({
      title: 'Restore from archive', action: 'Restore',
      send: () => s3.send('POST', { bucket, key: item.key, query: { restore: '', versionId: item.version }, body: `${element('RestoreRequest', [element('Days', +days.value)])}` }),
    }, field('Days', days, 'The file is readable at once, and stays readable for this many days.'));
    if (done) { say('File restored'); reload(); }
  });
  return h('div', { class: 'preview archive' }, icon('archive'), h('p', { class: 'soft' }, 'This file is archived. Restore it to preview, download or copy it.'),
    may('RestoreObject') && button('Restore from archive', restore, { icon: 'history' }));
}
