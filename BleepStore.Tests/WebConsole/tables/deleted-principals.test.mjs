// Tables for removing deleted principals from a policy. ScriptTableTests runs them with "node --test".
import assert from 'node:assert/strict';
import test from 'node:test';
import { findDeleted } from '../../../BleepStore.WebConsole/Web/panels/deleted-principals.js';

const GONE = 'AIDAV7E5AAAAAAAAAAAAA',
  ANN = 'arn:aws:iam::123456789012:user/ann';
const policyOf = statement => JSON.stringify({ Statement: { Effect: 'Deny', ...statement } });

// The principals of a statement before and after.
for (const [before, after] of [
  [{ Principal: { AWS: GONE } }, undefined],
  [{ Principal: { AWS: 'AROAV7E5AAAAAAAAAAAAA:session' } }, undefined],
  [{ Principal: { AWS: [GONE, ANN] } }, { Principal: { AWS: [ANN] } }],
  [{ Principal: { AWS: GONE, Federated: 'idp' } }, { Principal: { Federated: 'idp' } }],
  [{ NotPrincipal: { AWS: [GONE, ANN] } }, { NotPrincipal: { AWS: [ANN] } }],
  [{ NotPrincipal: { AWS: GONE } }, { Principal: '*' }],
])
  test(JSON.stringify(before), () => {
    const { warning, rest } = findDeleted(policyOf(before));
    assert.match(warning, /in statement 1/);
    assert.deepEqual(rest && JSON.parse(rest).Statement, after && [{ Effect: 'Deny', ...after }]);
  });

test('an ID in a condition is no principal', () =>
  assert.equal(findDeleted(policyOf({ Principal: '*', Condition: { StringLike: { 'aws:userid': GONE } } })), undefined));
