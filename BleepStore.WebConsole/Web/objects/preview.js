// File previews. HTML, scripts and SVG are untrusted, so they are shown as text or images and never executed.
import { fill, h, icon } from '../lib/dom.js';
import { explain, isAbort } from '../lib/errors.js';
import { bytes } from '../lib/format.js';
import { openContent } from './compare.js';

const SHOWN = 256 * 1024,
  LARGEST_IMAGE = 60 * 2 ** 20,
  FRESH_LINK = 60_000;
const types = {
  image: {
    png: 'image/png',
    jpg: 'image/jpeg',
    jpeg: 'image/jpeg',
    gif: 'image/gif',
    webp: 'image/webp',
    avif: 'image/avif',
    svg: 'image/svg+xml',
    bmp: 'image/bmp',
    ico: 'image/x-icon',
  },
  video: { mp4: 'video/mp4', m4v: 'video/mp4', webm: 'video/webm', ogv: 'video/ogg', mov: 'video/mp4' },
  audio: {
    mp3: 'audio/mpeg',
    m4a: 'audio/mp4',
    wav: 'audio/wav',
    ogg: 'audio/ogg',
    oga: 'audio/ogg',
    flac: 'audio/flac',
    opus: 'audio/ogg',
    aac: 'audio/aac',
  },
  pdf: { pdf: 'application/pdf' },
};
const texts = new Set(
  (
    'txt md csv tsv log json jsonl xml html htm css js mjs ts jsx tsx yaml yml toml ini conf cfg env properties sh bash ps1 bat py rb php java kt c h cpp hpp cs fs go rs swift ' +
    'sql r tex svg srt vtt diff patch gitignore dockerfile makefile lock'
  ).split(' '),
);
const archives = new Set(['zip', 'gz', 'tgz', 'bz2', 'xz', 'zst', '7z', 'rar', 'tar', 'jar', 'iso']);
const extension = key => key.split('/').pop().split('.').pop().toLowerCase();

/** Classifies a file by extension and content type as 'image', 'video', 'audio', 'pdf', 'text', 'archive' or 'file'. */
export function kindOf(key, type = '') {
  const ending = extension(key),
    byName = Object.keys(types).find(kind => types[kind][ending]);
  return (
    byName ??
    /^(image|video|audio)\//.exec(type)?.[1] ??
    (type === 'application/pdf'
      ? 'pdf'
      : texts.has(ending) || /^text\/|[/+](json|xml|javascript|yaml)/.test(type)
        ? 'text'
        : archives.has(ending)
          ? 'archive'
          : 'file')
  );
}

/** Returns an element that loads the preview asynchronously. */
export function preview(s3, bucket, item, headers, signal) {
  const type = headers['content-type'],
    kind = kindOf(item.key, type),
    box = h('div', { class: `preview ${kind}` });
  const show = async () => {
    if (item.size === 0) return h('p', { class: 'soft' }, 'This file is empty.');
    const encoding = headers['content-encoding'];
    if (kind === 'text')
      return encoding ? encodedText(s3, bucket, item, encoding, signal) : text(s3, bucket, item, signal);
    if (!types[kind] || (kind === 'image' && item.size > LARGEST_IMAGE))
      return [
        icon(kind),
        h(
          'p',
          { class: 'soft' },
          kind === 'image' ? 'This image is too large to preview.' : 'There is no preview for this file type.',
        ),
      ];

    // Override the stored content type so that a file with a media extension is never rendered as HTML.
    const link = () =>
      s3.link(bucket, item.key, { version: item.version, type: types[kind][extension(item.key)] ?? type });
    const url = await link(),
      name = item.key.split('/').pop();
    let linkedAt = Date.now();

    // The element reports an outage and an expired link like a corrupt file.
    const recover = async ({ target: media }) => {
      await s3.head(bucket, item.key, item.version, signal);
      if (kind === 'image' || Date.now() - linkedAt < FRESH_LINK) {
        const reason = 'The browser cannot show this file. It may be corrupt or have the wrong extension.';
        fill(box, icon(kind), h('p', { class: 'soft' }, reason));
        return;
      }
      const { currentTime, paused } = media;
      linkedAt = Date.now();
      media.src = await link();
      media.currentTime = currentTime;
      media.autoplay = !paused;
    };
    const broken = event => recover(event).catch(report);
    if (kind === 'image') return h('img', { src: url, alt: name, onerror: broken });
    if (kind === 'pdf') return h('iframe', { src: url, title: name });
    return h(kind, { src: url, controls: true, preload: 'metadata', 'aria-label': name, onerror: broken });
  };
  const report = e => {
    if (!isAbort(e)) fill(box, icon('alert'), h('p', { role: 'alert' }, explain(e)));
  };
  show().then(shown => fill(box, shown), report);
  return box;
}

// The browser cannot decode a range of a compressed file, so read from the start, and stop when there is enough.
async function encodedText(s3, bucket, item, encoding, signal) {
  let shown = '';
  try {
    const content = await openContent(s3, { ...item, bucket }, signal);
    const reader = content.pipeThrough(new TextDecoderStream()).getReader();
    for (let part = await reader.read(); !part.done && shown.length <= SHOWN; part = await reader.read())
      shown += part.value;
    await reader.cancel();
  } catch (e) {
    if (isAbort(e) || e.status > 0) throw e;
    await s3.head(bucket, item.key, item.version, signal);
    throw new Error(`The file’s Content-Encoding is ${encoding}, but the browser cannot decode it.`, { cause: e });
  }
  return [
    h('pre', { tabindex: '0', 'aria-label': 'Content' }, shown.slice(0, SHOWN)),
    shown.length > SHOWN && h('p', { class: 'hint' }, 'Showing the beginning of the file.'),
  ];
}

async function text(s3, bucket, item, signal) {
  const answer = await s3.send('GET', {
    bucket,
    key: item.key,
    query: { versionId: item.version },
    headers: { range: `bytes=0-${SHOWN - 1}` },
    signal,
    asText: true,
  });
  return [
    h('pre', { tabindex: '0', 'aria-label': 'Content' }, answer.text),
    item.size > SHOWN && h('p', { class: 'hint' }, `Showing the first ${bytes(SHOWN)} of ${bytes(item.size)}.`),
  ];
}
