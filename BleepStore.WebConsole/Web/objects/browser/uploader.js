// How files get into the file browser: its pickers, its drop target, and the banners of interrupted uploads.
import { chosenFiles, discard, droppedFiles, interrupted, upload } from '../uploads.js';
import { findPublicKeys } from '../marks.js';
import { isTooLong, parentOf, plan } from '../plan.js';
import { confirm } from '../../lib/dialogs.js';
import { button, fill, h, icon } from '../../lib/dom.js';
import { explain, isAbort } from '../../lib/errors.js';
import { attempt } from '../../lib/notices.js';

const CHECKED_FILES = 100,
  MOST_SAMPLES = 500;

/** Returns the keys to check. Of a large upload, these are the first files, and one of each type in each folder. */
function sample(files) {
  const keys = files.map(file => file.key).filter(key => !key.endsWith('/') && !isTooLong(key));
  const kindOf = (key, i) => (i < CHECKED_FILES ? key : `${parentOf(key)}*${/\.[^./]*$/.exec(key) ?? ''}`);
  return [...new Map(keys.map((key, i) => [kindOf(key, i), key])).values()].slice(0, MOST_SAMPLES);
}

/** Asks if a file would be public, or if that is unknown. Resolves to a truthy value if the upload may start. */
async function confirmUpload(s3, bucket, files) {
  let warnings;
  try {
    warnings = plan('upload', files, { exposed: await findPublicKeys(s3, bucket, sample(files)) }).warnings;
  } catch (e) {
    if (isAbort(e)) return false;
    warnings = [`Failed to check whether the destination is public. ${explain(e)}`];
  }
  return !warnings.length || confirm({ title: 'Upload anyway?', text: warnings.join(' '), action: 'Upload' });
}

/** Creates the hidden pickers `files` and `folder`, and the banners. It calls `beforeUpload` once files have been chosen. */
export function createUploader({ s3, bucket, prefix, signal, asOf, checkVersioning, changed }, beforeUpload) {
  const send = async chosen => {
    if (!chosen.length || !(await confirmUpload(s3, bucket, chosen))) return;
    beforeUpload();
    const landed = () => {
      changed();
      if (!interruptedBanners.hidden) showInterrupted();
    };
    await upload(s3, bucket, chosen, { checkVersioning, landed }).finished;
    showInterrupted();
  };
  const onchange = e => {
    send(chosenFiles(e.target.files, prefix));
    e.target.value = '';
  };
  const picker = attributes => h('input', { type: 'file', hidden: true, multiple: true, onchange, ...attributes });
  const files = picker({ 'aria-label': 'Files to upload' });
  const folder = picker({ webkitdirectory: true, 'aria-label': 'Folder to upload' });

  const bannerOf = unfinished =>
    h(
      'div',
      { class: 'banner' },
      icon('upload'),
      h(
        'p',
        {},
        `The upload of ${unfinished.key.slice(prefix.length)} was interrupted. Choose the file again to resume.`,
      ),
      button('Choose the file', () => files.click()),
      button('Discard upload', async () => {
        await discard(s3, unfinished);
        showInterrupted();
      }),
    );
  const interruptedBanners = h('div', { class: 'stack', hidden: true });
  const showInterrupted = attempt(async () => {
    const found = signal.aborted || asOf ? [] : await interrupted(s3, bucket, prefix);
    interruptedBanners.hidden = !found.length;
    fill(interruptedBanners, found.map(bannerOf));
  });
  return { files, folder, interruptedBanners, send, showInterrupted };
}

/** Makes the whole page a drop target, and highlights `browser` during a drag. */
export function acceptDrops({ prefix, signal }, browser, uploader) {
  const on = (type, act) => {
    const listener = e => {
      if (e.dataTransfer?.types.includes('Files')) act(e);
    };
    addEventListener(type, listener, { signal });
  };
  let depth = 0;
  on('dragenter', () => {
    if (depth++ === 0) browser.classList.add('drop');
  });
  on('dragleave', () => {
    if (--depth === 0) browser.classList.remove('drop');
  });
  const drop = async e => {
    depth = 0;
    browser.classList.remove('drop');
    await uploader.send(await droppedFiles(e.dataTransfer.items, prefix));
  };
  on('drop', attempt(drop));
}
