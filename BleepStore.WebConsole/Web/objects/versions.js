// The list of a file's versions in its panel.
import { confirm } from '../lib/dialogs.js';
import { button, fill, h, tool } from '../lib/dom.js';
import { explain, isAbort } from '../lib/errors.js';
import { bytes, date } from '../lib/format.js';
import { attempt, say } from '../lib/notices.js';
import { clock } from '../lib/sign.js';
import { restoreVersion } from './copy.js';
import { listHistory, readLocks } from './erase.js';
import { plan } from './plan.js';

const FIRST_SHOWN = 200;

// The copy is public if its name is, or if the ACL that it takes from the version is.
async function findExposed(s3, bucket, { key, version }) {
  const found = await s3.marks(bucket, [
    { key, planned: true },
    { key, version },
  ]);
  return found.some(marks => marks.public) ? [key] : [];
}

/** Asks if copying a version over its own key would destroy another one, or publish it. `action` is 'restore' or 'rewrite'. */
export async function acceptsOverwrite({ s3, bucket, may, checkVersioning }, action, source) {
  const versioning = await checkVersioning();
  const isAtRisk = !['Enabled', ''].includes(versioning) && may('ListObjectVersions');
  const versions = isAtRisk ? await listHistory(s3, bucket, source.key) : [];
  const exposed = action === 'restore' ? await findExposed(s3, bucket, source) : [];
  const { warnings } = plan(action, [source], { versioning, versions, exposed });
  const question = exposed.length
    ? { title: 'Restore this version?', action: 'Make public' }
    : { title: 'Replace a version for good?', action: 'Replace' };
  return !warnings.length || !!(await confirm({ ...question, text: warnings.join(' ') }));
}

/** Returns a list that loads itself. It calls `view` with a version to show, and `reload` when the current version may have changed. */
export function versionList(place, item, { signal, view, reload }) {
  const { s3, bucket, may } = place;
  const box = h('ul', { class: 'versions' });
  const changed = () => {
    place.changed();
    return reload();
  };
  const restore = attempt(async ({ key, version, modified }) => {
    if (!(await acceptsOverwrite(place, 'restore', { key, version }))) return;
    await restoreVersion(s3, { bucket, key, version });
    await changed();
    say(`Restored the version from ${date(modified)}`);
  });
  const remove = attempt(async version => {
    const [{ found: versions }] = await Promise.all([
      listVersions(s3, bucket, item.key, 2, signal),
      readLocks(place, [version], signal),
    ]);
    const { refusals, warnings } = plan('erase', [version], { versions, now: +clock.now() });
    if (refusals.length) throw new Error(refusals[0].reason);
    const text = warnings.join(' ');
    if (!(await confirm({ title: 'Permanently delete this version?', text, action: 'Delete' }))) return;
    const [error] = await s3.remove(bucket, [version]);
    if (error) throw Object.assign(new Error(error.message), error);
    await changed();
  });
  const actionsOf = (v, index) => [
    !v.isMarker && tool(`View the version from ${date(v.modified)}`, 'eye', () => view(v)),
    !v.isMarker &&
      !v.isLatest &&
      may('PutObject') &&
      tool(`Restore the version from ${date(v.modified)}`, 'history', () => restore(v)),
    may('DeleteObjectVersion') && tool(`Permanently delete version ${index + 1}`, 'trash', () => remove(v)),
  ];
  const load = async wanted => {
    const { found, hasMore } = await listVersions(s3, bucket, item.key, wanted, signal);
    const loadMore = attempt(() => load(found.length));
    fill(
      box,
      found.map((v, i) => h('li', {}, describe(v), h('div', { class: 'acts' }, actionsOf(v, i)))),
      hasMore && h('li', {}, button('Show older versions', loadMore)),
    );
  };
  load(FIRST_SHOWN).catch(e => {
    if (!isAbort(e)) fill(box, h('li', { class: 'soft' }, explain(e)));
  });
  return box;
}

async function listVersions(s3, bucket, key, wanted, signal) {
  const found = [];
  for (let token; ;) {
    const page = await s3.listVersions(bucket, key, { token, signal });
    found.push(...page.rows.filter(v => v.key === key));
    token = page.next;
    const hasMore = Boolean(token) && page.rows.at(-1)?.key === key;
    if (!hasMore || found.length > wanted) return { found, hasMore };
  }
}

const describe = v =>
  h(
    'div',
    {},
    h('strong', {}, date(v.modified)),
    ' ',
    v.isLatest
      ? h('span', { class: 'badge good' }, 'Current')
      : v.isMarker && h('span', { class: 'badge bad' }, 'Deleted'),
    h('p', { class: 'soft' }, v.isMarker ? 'Delete marker' : bytes(v.size)),
  );
