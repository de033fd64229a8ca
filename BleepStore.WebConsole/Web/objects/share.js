// The dialog for sharing a file with a presigned URL.
import { open } from '../lib/dialogs.js';
import { button, h } from '../lib/dom.js';
import { date } from '../lib/format.js';
import { field, input, select } from '../lib/forms.js';
import { attempt, copyText } from '../lib/notices.js';

const HOUR = 3600,
  times = [
    [HOUR, '1 hour'],
    [24 * HOUR, '1 day'],
    [7 * 24 * HOUR, '7 days'],
  ];

const SESSION = 'session',
  SNIFFED_BYTES = 65_536;

/** Returns the content type with a charset if the file is UTF-8 text that names none. Browsers would show it as Windows-1252. */
async function findUtf8Type(s3, bucket, { key, version }, type) {
  if (!/^text\/(plain|csv|markdown)$/i.test(type)) return undefined;
  const headers = { range: `bytes=0-${SNIFFED_BYTES - 1}` };
  const { text } = await s3.send('GET', { bucket, key, query: { versionId: version }, headers, asText: true });

  // The range can end inside the last character.
  return text.slice(0, -1).includes('\ufffd') ? undefined : `${type}; charset=utf-8`;
}

/** Without the long-term key, the default is the session's remaining time, which needs no prompt. */
function lifetimeChoices({ hasLongTermKey, isFederated, secondsLeft }) {
  if (hasLongTermKey) return select(times, 24 * HOUR);
  const shorter = times.filter(([seconds]) => seconds < secondsLeft);
  const longer = isFederated ? [] : times.slice(shorter.length);
  return select([...shorter, [SESSION, 'This session ends'], ...longer], SESSION);
}

export const share = attempt(async ({ s3, session, bucket }, item) => {
  // Renew an expiring session before its remaining time is offered.
  await session.keys();

  // A link has the permissions of the user who signs it, so it is useless if this request fails.
  const stored = await s3.head(bucket, item.key, item.version);
  const type = await findUtf8Type(s3, bucket, item, stored['content-type']).catch(() => undefined);
  const name = item.key.split('/').pop(),
    link = input({ readonly: true, class: 'code' }),
    until = h('p', { class: 'hint', 'aria-live': 'polite' });
  const how = select(
    [
      ['show', 'Opens in the browser'],
      ['save', 'Downloads the file'],
    ],
    'show',
  );
  const time = lifetimeChoices(session);
  const secretHint = h('p', { class: 'hint' }, 'A link that outlasts this session needs your secret key.');
  let last = time.value;
  const make = attempt(async () => {
    try {
      const made = await s3.share(bucket, item.key, {
        version: item.version,
        type,
        seconds: time.value === SESSION ? undefined : +time.value,
        name: how.value === 'save' ? name : undefined,
      });
      last = time.value;
      link.value = made.url;
      until.textContent = `Anyone with the link can read this file until ${date(made.until)}, when the link expires. Signing out does not end it.`;
      secretHint.hidden = session.hasLongTermKey || session.isFederated;
    } catch (e) {
      time.value = last;
      throw e;
    }
  });
  time.addEventListener('change', make);
  how.addEventListener('change', make);
  await make();
  if (!link.value) return;
  const { host } = new URL(link.value),
    isLocal = /^(localhost|127\.|\[::1\])/.test(host);
  open(
    { title: `Share ${name}` },
    h(
      'div',
      { class: 'stack' },
      h('div', { class: 'pair' }, field('Expires after', time), field('Behavior', how)),
      field('Link', link),
      until,
      secretHint,
      isLocal &&
        h('p', { class: 'hint' }, `This link works only on this computer, because the server address is ${host}.`),
      !isLocal &&
        link.value.startsWith(s3.endpoint) &&
        h('p', { class: 'hint' }, `Recipients must be able to reach this console at ${host}.`),
      h(
        'div',
        { class: 'buttons' },
        button('Copy link', () => copyText(link, 'Link copied'), { look: 'main', icon: 'copy', autofocus: true }),
      ),
    ),
  );
});
