// Tables for the planner of changes to files. ScriptTableTests runs them with "node --test".
import assert from 'node:assert/strict';
import test from 'node:test';
import { plan } from '../../../BleepStore.WebConsole/Web/objects/plan.js';
import { searchLoader } from '../../../BleepStore.WebConsole/Web/objects/search.js';

const itemsOf = keys => keys.map(key => ({ key, isFolder: key.endsWith('/') }));
const to = (prefix, bucket = 'b') => ({ destination: { bucket, prefix } });
const set = (...keys) => new Set(keys);

// The action, its sources and facts, and then the new keys or the refusal.
for (const [action, keys, facts, expected] of [
  ['rename', ['d/a.txt'], { name: 'b.txt' }, ['d/b.txt']],
  ['rename', ['d/a/'], { name: 'b' }, ['d/b/']],
  ['rename', ['a.txt'], { name: 'a.txt' }, []],
  ['rename', ['a.txt'], { name: 'archive/' }, /slash/],
  ['rename', ['a/'], { name: 'a/b' }, /slash/],
  ['rename', ['a.txt'], { name: '..' }, /reserved/],
  ['rename', ['a.txt'], { name: ' ' }, /Enter a name/],
  ['rename', ['a.txt'], { name: 'ü'.repeat(513) }, /too long/],
  ['rename', ['a/'], { name: 'b', taken: set('b/') }, /taken/],
  ['rename', ['a/'], { name: 'b', taken: set('b/'), begun: set('b/') }, ['b/']],
  ['move', ['all/x/2025/r.txt'], to('all/A/'), ['all/A/r.txt']],
  ['move', ['all/x/2025/r.txt', 'all/s.txt'], to('all/'), ['all/r.txt']],
  ['move', ['a/', 'a/f'], to('z/'), ['z/a/']],
  ['move', ['a/f'], to('a/'), /same as the source/],
  ['move', ['a/'], to('a/b/'), /into itself/],
  ['copy', ['f', 'a/'], to('a/'), /into itself/],
  ['move', ['x/a/a/'], { ...to('x/'), begun: set('x/a/') }, /overlaps/],
  ['move', ['x/f', 'f'], to(''), /overlaps/],
  ['copy', ['x/f', 'y/f'], to('z/'), /Several selected items are named f/],
  ['copy', ['e', 'f'], { ...to('z/'), taken: set('z/f') }, /already has f/],
  ['copy', ['a/'], to('a/', 'other'), ['a/a/']],
])
  test(`${action} ${keys}: ${expected}`, () => {
    const { steps, refusals } = plan(action, itemsOf(keys), { bucket: 'b', ...facts });
    assert.deepEqual(
      steps.map(step => step.to),
      expected instanceof RegExp ? [] : expected,
    );
    assert.match(refusals[0]?.reason ?? '', expected instanceof RegExp ? expected : /^$/);
  });

const modified = '2030-01-01T00:00:00Z';
const version = (id, more) => ({ key: 'k', version: id, modified, ...more });
const [old, current, marker] = [
  version('1'),
  version('null', { isLatest: true }),
  version('3', { isLatest: true, isMarker: true }),
];
const file = itemsOf(['k']);

for (const [action, sources, facts, expected] of [
  ['upload', file, { exposed: [] }, /^$/],
  ['upload', file, { exposed: ['k'] }, /destination is public.* read k without/],
  ['move', file, { ...to('z/'), versioning: 'Enabled' }, /^$/],
  ['move', file, { ...to('z/'), exposed: ['k'] }, /destination is public.* read k without/],
  ['move', file, { ...to('z/'), versioning: 'Suspended' }, /lost for good/],
  ['copy', file, { ...to('z/', 'other'), versioning: 'Suspended' }, /^$/],
  ['restore', [old], { versioning: 'Enabled', versions: [current, old] }, /^$/],
  ['restore', [old], { versioning: 'Suspended', versions: [current, old] }, /replaces the current content.*for good/],
  ['restore', [old], { versions: [current, old] }, /^If versioning is suspended/],
  ['restore', [old], { versioning: 'Enabled', versions: [], exposed: ['k'] }, /will be public.* read k without/],
  ['undelete', [old], { exposed: [] }, /^$/],
  ['undelete', [old], { exposed: ['k', 'l'] }, /name is public.* read k and other files without/],
  ['rewrite', [current], { versioning: 'Suspended', versions: [current, old] }, /^$/],
  ['rewrite', [old], { versioning: 'Suspended', versions: [old, version('null')] }, /replaces the earlier version/],
  ['delete', file, { versioning: 'Enabled' }, /^$/],
  ['delete', file, { versioning: 'Enabled', publicNote: 'Stays public.' }, /Stays public/],
  ['delete', file, { versioning: 'Suspended' }, /cannot be undone/],
  ['delete', file, {}, /may not be able to undo/],
  ['delete', itemsOf(['a/']), { versioning: '', contents: { files: 7 } }, /7 files in all/],
  ['erase', [old], { versions: [current, old] }, /afterward\.$/],
  ['erase', [current], { versions: [current, old] }, /becomes current/],
  ['erase', [marker], { versions: [marker, old] }, /deleted file comes back/],
])
  test(`the warnings of ${action}: ${expected}`, () =>
    assert.match(plan(action, sources, { bucket: 'b', ...facts }).warnings.join(' '), expected));

// The versioning status and the oldest version, and then whether the deleted file may be restored by a copy.
for (const [versioning, oldest, expected] of [
  ['Enabled', version('null'), true],
  ['Suspended', version('0'), true],
  ['Suspended', version('null', { isMarker: true }), true],
  ['Suspended', version('null', { key: 'other' }), true],
  ['Suspended', version('null'), false],
  [undefined, version('null'), false],
])
  test(`undeleting with versioning ${versioning} above ${JSON.stringify(oldest)}`, () => {
    const { steps, refusals } = plan('undelete', [old], { versioning, versions: [marker, old, oldest] });
    assert.deepEqual([steps.length, refusals.length], expected ? [1, 0] : [0, 1]);
  });

const locked = lock => version('1', { lock: { until: modified, ...lock } });

// The versions of one file and the facts, and then the rounds of deletions or the refusal.
for (const [versions, facts, expected] of [
  [[marker, version('2', { isMarker: true }), old], {}, [['1'], ['2'], ['3']]],
  [[marker, locked({ mode: 'COMPLIANCE' })], { bypass: true }, /compliance retention .* until/],
  [[current, locked({ mode: 'GOVERNANCE' })], {}, /governance retention/],
  [[current, locked({ mode: 'GOVERNANCE' })], { bypass: true }, [['1'], [], ['null']]],
  [[current, locked({ mode: 'COMPLIANCE' })], { now: Date.parse('2031-01-01') }, [['1'], [], ['null']]],
  [[current, locked({ isHeld: true })], { bypass: true }, /legal hold/],
  [[current, old], { onlyDeleted: true }, /exists again/],
])
  test(`emptying: ${expected}`, () => {
    const { steps, refusals } = plan('empty', versions, { now: 0, ...facts });
    assert.deepEqual(
      steps.map(round => round.map(step => step.version)),
      expected instanceof RegExp ? [[], [], []] : expected,
    );
    assert.match(refusals[0]?.reason ?? '', expected instanceof RegExp ? expected : /^$/);
  });

test('an upload replaces a file only with versioning or consent', () => {
  const facts = [{ versioning: 'Enabled' }, { mayReplace: true }, { versioning: 'Suspended' }, {}];
  assert.deepEqual(
    facts.map(each => plan('upload', file, each).steps[0].replaces),
    [true, true, false, false],
  );
});

for (const [text, key, expected] of [
  ['résumé', 'résumé.txt'.normalize('NFD'), ['résumé.txt'.normalize('NFD')]],
  ['invoice', 'invoices/invoice-1.txt', ['invoices/', 'invoices/invoice-1.txt']],
  ['invoice', 'invoices/a.txt', ['invoices/']],
])
  test(`searching for ${text} in ${key}`, async () => {
    const { rows } = await searchLoader(async () => ({ rows: [{ key }] }), '', text)({ isDeep: true });
    assert.deepEqual(
      rows.map(row => row.key),
      expected,
    );
  });
