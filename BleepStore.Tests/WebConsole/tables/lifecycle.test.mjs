// Tables for the wording of lifecycle rules. ScriptTableTests runs them with "node --test".
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  deletes,
  describeLoss,
  describeReach,
  sentences,
} from '../../../BleepStore.WebConsole/Web/buckets/lifecycle-text.js';

const ruleOf = parts => ({ id: 'other', isOn: true, prefix: '', tags: [], transitions: [], ...parts });

for (const [parts, expected] of [
  [{ days: 7, prefix: 'logs/' }, /^Deletes files in logs\/ 7 days after upload\.$/],
  [{ days: 7, prefix: 'logs' }, /files whose path starts with “logs”, 7 days/],
  [{ days: 9, tags: [['b', '2']] }, /with the tag “b: 2”, 9 days/],
  [{ days: 1, allVersions: true }, /all versions of files 1 day/],
  [{ date: '2030-01-01T00:00:00Z' }, /2030.* \(UTC\)/],
  [{ keep: 1 }, /Removes noncurrent versions of files, but keeps the newest 1/],
  [{ markerDays: 5 }, /all versions of files 5 days after their deletion/],
])
  test(`a rule that deletes: ${expected}`, () => {
    assert.match(sentences(ruleOf(parts)).join(' '), expected);
    assert.equal(deletes(ruleOf(parts)), true);
    assert.equal(deletes(ruleOf({ ...parts, isOn: false })), false);
  });

for (const [parts, expected] of [
  [{}, /every file in this bucket/],
  [{ larger: 0 }, /every file in this bucket/],
  [{ prefix: 'logs' }, /logs-archive/],
  [{ prefix: 'logs/' }, /^$/],
  [{ tags: [['a', 'b']] }, /^$/],
])
  test(`the reach of ${JSON.stringify(parts)}`, () => assert.match(describeReach(ruleOf(parts)) ?? '', expected));

// The rule, another rule of the bucket, the versioning status, and whether anything is deleted for good.
for (const row of [
  [{ days: 1 }, {}, 'Enabled', false],
  [{ days: 1 }, {}, 'Suspended', true],
  [{ days: 1 }, {}, '', true],
  [{ days: 1 }, {}, undefined, true],
  [{ days: 1, allVersions: true }, {}, 'Enabled', true],
  [{ keep: 1 }, {}, 'Enabled', true],
  [{ markerDays: 1 }, {}, 'Enabled', true],
  [{ days: 1 }, { oldDays: 1 }, 'Enabled', true],
  [{ days: 1, prefix: 'a/b/' }, { markerDays: 1, prefix: 'a/' }, 'Enabled', true],
  [{ days: 1 }, { oldDays: 1, isOn: false }, 'Enabled', false],
  [{ days: 1, prefix: 'a/' }, { oldDays: 1, prefix: 'b/' }, 'Enabled', false],
  [{ days: 1, tags: [['k', '1']] }, { oldDays: 1, tags: [['k', '2']] }, 'Enabled', false],
  [{ days: 1, tags: [['k', '1']] }, { oldDays: 1, tags: [['j', '2']] }, 'Enabled', true],
  [{ days: 1, larger: 10 }, { oldDays: 1, smaller: 10 }, 'Enabled', false],
])
  test(`the loss of ${JSON.stringify(row)}`, () => {
    const [rule, other, versioning, isFinal] = row,
      loss = describeLoss(ruleOf(rule), [ruleOf(other)], versioning);
    assert.equal(loss.isFinal, isFinal);
    assert.match(loss.lines.at(-1), isFinal ? /cannot be undone/ : /is kept/);
  });
