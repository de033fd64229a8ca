// The file details panel: preview, properties, metadata, tags, Object Lock and versions.
import { ask, confirm, open } from '../lib/dialogs.js';
import { button, fill, h, icon, menu, tool } from '../lib/dom.js';
import { onConflict, pairsText, saveEdit } from '../lib/edits.js';
import { explain, isAbort } from '../lib/errors.js';
import { bytes, count, date, visible } from '../lib/format.js';
import { check, field, input, select } from '../lib/forms.js';
import { attempt, say } from '../lib/notices.js';
import { clock } from '../lib/sign.js';
import { pairs } from '../panels/fields.js';
import { archivedNotice, isArchived, restoredUntil } from './archived.js';
import { commandsFor, menuItemOf } from './commands.js';
import { copyObject, metadataOf } from './copy.js';
import { nameOf } from './plan.js';
import { preview } from './preview.js';
import { acceptsOverwrite, versionList } from './versions.js';

/**
 * Opens the details panel. Returns `close`, and `drawSteps`, which must be called when the list has changed.
 * @param place       Has { s3, session, bucket, prefix, versioning, isVersioned, checkVersioning, hasLock, may, changed }
 * @param navigation  Has { neighbor, replace, push, closed }. `neighbor` returns the listed file at an offset from this one.
 *                    `replace` shows another file instead of this one, and `push` shows another file until its panel is closed
 */
export function openFile(place, item, { neighbor, replace, push, closed }) {
  const stop = new AbortController();
  const body = h('div', { class: 'stack file', 'aria-busy': 'true' });
  const step = offset => neighbor(offset) && replace(neighbor(offset));
  const previous = tool('Previous file', 'left', () => step(-1));
  const next = tool('Next file', 'right', () => step(1));
  const drawSteps = () => {
    previous.disabled = !neighbor(-1);
    next.disabled = !neighbor(1);
    for (const arrow of [previous, next]) arrow.hidden = previous.disabled && next.disabled;
  };
  drawSteps();
  const ended = () => {
    stop.abort();
    closed();
  };
  const close = open({ title: nameOf(item), look: 'sheet', closed: ended, tools: [previous, next] }, body);
  body.closest('dialog').addEventListener('keydown', e => {
    // Alt+Left and Command+Left are the browser's Back.
    const offset = !e.altKey && !e.metaKey && { ArrowLeft: -1, ArrowRight: 1 }[e.key];
    if (offset && !e.target.closest('.menu, input, select, textarea, video, audio, pre')) step(offset);
  });

  // A failure replaces the content too, because the file that was shown may be gone.
  let latest;
  const history = () =>
    place.versioning !== '' &&
    !item.version &&
    place.may('ListObjectVersions') &&
    section('Versions', true, versionList(place, item, { signal: stop.signal, view: push, reload }));
  const reload = async () => {
    const loading = loadContent(place, item, { signal: stop.signal, reload, close, push, history }).catch(
      e => !isAbort(e) && [h('p', { role: 'alert' }, explain(e)), e.status === 404 && history()],
    );
    latest = loading;
    const content = await loading;
    if (loading !== latest) return;
    fill(body, content);
    body.setAttribute('aria-busy', 'false');
  };
  onConflict(reload, stop.signal);
  reload();
  return { close, drawSteps };
}

async function loadContent(place, item, { signal, reload, close, push, history }) {
  const { s3, bucket, may } = place;
  const [headers, [marks]] = await Promise.all([
    s3.head(bucket, item.key, item.version, signal),
    s3.marks(bucket, [item], signal).catch(() => [{}]),
  ]);
  const full = { ...item, size: +headers['content-length'], modified: headers['last-modified'] };
  const showsLock = Object.keys(headers).some(name => name.startsWith('x-amz-object-lock-'));
  const hasVersions = place.versioning || headers['x-amz-version-id'];
  return [
    item.version && versionNotice(full, push),
    (await isArchived(s3, bucket, item, headers))
      ? archivedNotice(place, item, reload)
      : preview(s3, bucket, full, headers, signal),
    actions(place, { key: item.key, version: item.version, etag: headers.etag, details: marks }, close),
    properties(full, headers, bucket, marks.public && s3.publicUrl(bucket, item)),
    metadata(place, full, headers, reload),
    may('GetObjectTagging') && tags(place, item, headers, signal, reload),
    (place.hasLock || showsLock) && protection(place, item, headers, reload),
    !!hasVersions && history(),
  ];
}

const versionNotice = ({ key, modified }, push) =>
  h(
    'div',
    { class: 'banner' },
    icon('history'),
    h('p', {}, `Version from ${date(modified)}`),
    button('Show current', () => push({ key })),
  );

function actions(place, item, close) {
  const changed = () => {
    close();
    place.changed();
  };

  // The folder's permissions are only a guess for this file, which the user has just read.
  const may = name => name === 'GetObject' || place.may(name);
  const commands = commandsFor({ may }, item.version ? 'earlier' : 'current', [item]);
  const buttonOf = ({ label, icon, run }, i) =>
    button(label, () => run(place, [item]), { icon, look: i ? '' : 'main' });
  const others = commands
    .filter(command => command.also?.includes('more'))
    .map(command => menuItemOf(command, command.removes ? { ...place, changed } : place, [item]));
  const more = tool('More actions', 'more', () => menu(more, others), { 'aria-haspopup': 'menu' });
  const buttons = commands.filter(command => command.also?.includes('buttons')).map(buttonOf);
  return h('div', { class: 'actions' }, buttons, others.length > 0 && more);
}

const section = (title, isOpen, ...children) =>
  h('details', { class: 'part', open: isOpen }, h('summary', {}, title), ...children);
const facts = pairs =>
  h(
    'dl',
    {},
    pairs.filter(([, value]) => value).map(([name, value]) => [h('dt', {}, name), h('dd', {}, value)]),
  );

// An edit is also outdated if the file has been replaced.
const editedText = (headers, edited) =>
  pairsText([['Entity tag', headers.etag], ['Version', headers['x-amz-version-id']], ...edited]);

const properties = (item, headers, bucket, publicUrl) =>
  section(
    'Properties',
    true,
    facts([
      ['Size', `${bytes(item.size)} (${count(item.size, 'byte')})`],
      ['Modified', date(item.modified)],
      ['Type', headers['content-type']],
      ['Address', visible(`s3://${bucket}/${item.key}`)],
      ['Public URL', publicUrl],
      ['Version', headers['x-amz-version-id']],
      ['Entity tag', headers.etag?.replaceAll('"', '')],
      ['Encryption', { AES256: 'SSE-S3', 'aws:kms': 'SSE-KMS' }[headers['x-amz-server-side-encryption']]],
      ['Storage class', headers['x-amz-storage-class']],
      ['Restored until', date(restoredUntil(headers))],
      ['Expires', /expiry-date="([^"]+)"/.exec(headers['x-amz-expiration'])?.[1]],
    ]),
  );

function readMetadata(lines) {
  const rows = lines.read().map(([name, value]) => [name.trim().toLowerCase(), value]);
  for (const [i, [name]] of rows.entries()) {
    if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name))
      throw new Error(`${visible(name)} is not a valid name. Use the letters a to z, digits and hyphens.`);
    if (rows.findIndex(([other]) => other === name) < i)
      throw new Error(`The name ${name} is used twice. Names ignore case, and each can have one value.`);
  }
  return rows.map(([name, value]) => [`x-amz-meta-${name}`, value]);
}

function metadata(place, item, headers, reload) {
  const { s3, bucket, may, changed } = place;
  const userMetadata = Object.entries(headers)
    .filter(([k]) => k.startsWith('x-amz-meta-'))
    .map(([k, v]) => [k.slice(11), v]);
  const edit = attempt(async () => {
    const type = input({ value: headers['content-type'], required: true }),
      cache = input({ value: headers['cache-control'] }),
      lines = pairs(userMetadata, ['Name', 'Value']);
    const write = current => {
      const kept = Object.fromEntries(
        Object.entries(metadataOf(current)).filter(([k]) => !k.startsWith('x-amz-meta-')),
      );
      const meta = readMetadata(lines);
      const replaced = { ...kept, 'content-type': type.value, ...Object.fromEntries(meta) };
      if (cache.value) replaced['cache-control'] = cache.value;
      else delete replaced['cache-control'];
      return copyObject(s3, { bucket, key: item.key }, { bucket, key: item.key }, { isMove: true, metadata: replaced });
    };
    const done = await ask(
      {
        title: 'Edit metadata',
        action: 'Save',
        send: async () =>
          (await acceptsOverwrite(place, 'rewrite', {
            key: item.key,
            version: headers['x-amz-version-id'] ?? 'null',
          })) &&
          saveEdit({
            seen: headers,
            read: () => s3.head(bucket, item.key),
            textOf: file => editedText(file, Object.entries(metadataOf(file))),
            write,
          }),
      },
      field('Type', type, 'The content type, such as image/png or text/plain.'),
      field('Cache control', cache, 'How long browsers may cache the file, such as max-age=3600.'),
      lines.element,
    );
    if (done) {
      say('Metadata saved');
      changed();
      reload();
    }
  });
  return section(
    `Metadata${userMetadata.length ? ` (${userMetadata.length})` : ''}`,
    userMetadata.length > 0,
    userMetadata.length ? facts(userMetadata) : h('p', { class: 'soft' }, 'None.'),
    !item.version && may('PutObject') && button('Edit metadata', edit, { icon: 'edit' }),
  );
}

function tags({ s3, bucket, may }, item, headers, signal, reload) {
  const box = h('div', { class: 'stack' }),
    part = section('Tags', true, box);
  s3.tags(bucket, item.key, item.version, signal)
    .then(found => {
      const edit = attempt(async () => {
        const lines = pairs(found, ['Name', 'Value']);
        const send = () =>
          saveEdit({
            seen: [headers, found],
            read: () => Promise.all([s3.head(bucket, item.key, item.version), s3.tags(bucket, item.key, item.version)]),
            textOf: file => editedText(...file),
            write: () => s3.putTags(bucket, item.key, item.version, lines.read()),
          });
        const done = await ask(
          {
            title: 'Edit tags',
            action: 'Save',
            text: 'Add up to 10 tags. Lifecycle rules and policies can filter by tag.',
            send,
          },
          lines.element,
        );
        if (done) {
          say('Tags saved');
          reload();
        }
      });
      fill(
        box,
        found.length
          ? h(
              'ul',
              { class: 'labels' },
              found.map(([k, v]) => h('li', { class: 'badge' }, v ? `${k}: ${v}` : k)),
            )
          : h('p', { class: 'soft' }, 'None.'),
        may('PutObjectTagging') && h('div', {}, button('Edit tags', edit, { icon: 'tag' })),
      );
    })
    .catch(e => {
      if (!isAbort(e)) fill(box, h('p', { class: 'soft' }, explain(e)));
    });
  return part;
}

/** Describes how a new retention weakens or changes a running governance retention, if it does. Only such a change needs the bypass. */
function bypassReason(headers, mode, until) {
  const end = new Date(headers['x-amz-object-lock-retain-until-date']);
  if (headers['x-amz-object-lock-mode'] !== 'GOVERNANCE' || end <= clock.now()) return undefined;
  if (!mode) return `This removes the retention, which protects the version until ${date(end)}.`;
  if (until < end) return `This shortens the retention, which protects the version until ${date(end)}.`;
  return mode === 'GOVERNANCE' ? undefined : 'This changes the mode of the retention.';
}

/** Asks before a change that is irreversible or bypasses governance. Resolves to false if the user declines. */
async function confirmRetention(mode, until, reason) {
  const bypass = reason && `${reason} It requires the permission to bypass governance retention.`;
  if (mode === 'COMPLIANCE') {
    const warning = `Even administrators cannot delete this version until ${date(until)}. This cannot be undone.`;
    return !!(await confirm(
      { title: 'Apply compliance retention?', text: warning, action: 'Apply' },
      bypass && h('p', {}, bypass),
    ));
  }
  return !bypass || !!(await confirm({ title: 'Bypass governance retention?', text: bypass, action: 'Bypass' }));
}

/** Returns the day in the browser's time zone, as a date field shows it. */
const localDay = time => new Date(time - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 10);

function protection({ s3, bucket, may }, item, headers, reload) {
  const mode = headers['x-amz-object-lock-mode'],
    until = headers['x-amz-object-lock-retain-until-date'],
    isHeld = headers['x-amz-object-lock-legal-hold'] === 'ON';
  const edit = attempt(async () => {
    const hold = h('input', { checked: isHeld });
    const how = select(
      [
        ['', 'None'],
        ['GOVERNANCE', 'Governance (can be bypassed with permission)'],
        ['COMPLIANCE', 'Compliance (cannot be bypassed)'],
      ],
      mode ?? '',
    );
    const storedDay = until && localDay(new Date(until));
    const day = input({
      type: 'date',
      required: true,
      value: storedDay ?? localDay(new Date(Date.now() + 30 * 864e5)),
    });
    const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
    const days = field('Retain until', day, `The retention lasts through the end of this day. Time zone: ${zone}.`),
      shown = () => {
        days.hidden = day.disabled = !how.value;
      };
    how.addEventListener('change', shown);
    shown();
    const done = await ask(
      {
        title: 'Protect this version',
        action: 'Save',
        send: async () => {
          const setsRetention = how.value !== (mode ?? '') || (!!how.value && day.value !== storedDay),
            setsHold = hold.checked !== isHeld;
          // A change of the mode alone keeps the time of day, which the field does not show.
          const end = new Date(day.value === storedDay ? until : `${day.value}T23:59:59`);
          let isDeclined = false;
          const edited = [...(setsRetention ? ['mode', 'retain-until-date'] : []), ...(setsHold ? ['legal-hold'] : [])];
          const write = async current => {
            const version = current['x-amz-version-id'],
              reason = bypassReason(current, how.value, end);
            isDeclined = setsRetention && !(await confirmRetention(how.value, end, reason));
            if (isDeclined) return;
            if (setsRetention) await s3.putRetention(bucket, item.key, version, how.value, end, !!reason);
            if (setsHold) await s3.putLegalHold(bucket, item.key, version, hold.checked);
          };
          const textOf = file =>
            editedText(
              file,
              edited.map(name => [name, file[`x-amz-object-lock-${name}`]]),
            );
          const read = () => s3.head(bucket, item.key, item.version);
          return (await saveEdit({ seen: headers, read, textOf, write })) && !isDeclined;
        },
      },
      check('Legal hold', hold),
      field('Retention mode', how),
      days,
    );
    if (done) {
      say('Protection saved');
      reload();
    }
  });

  // The server omits the headers that the user may not read.
  const isKnown = may('GetObjectRetention') && may('GetObjectLegalHold'),
    isLocked = isHeld || Date.parse(until) > +clock.now();
  return section(
    'Protection',
    true,
    (!!until || isHeld) &&
      facts([
        ['Retained until', until && `${date(until)} (${mode.toLowerCase()})`],
        ['Legal hold', isHeld && 'On (blocks deletion)'],
      ]),
    !isKnown &&
      h('p', { class: 'soft' }, 'You do not have permission to see every lock, so this version may be protected.'),
    isKnown && !isLocked && h('p', { class: 'soft' }, 'This version can be deleted.'),
    isKnown && may('PutObjectRetention') && button('Change', edit, { icon: 'lock' }),
  );
}
