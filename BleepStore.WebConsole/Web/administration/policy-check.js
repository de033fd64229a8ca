// Checks a user's permission with the server's own evaluator. Only the server's root credentials can do so.
import { fill, h } from '../lib/dom.js';
import { field, form, input, select } from '../lib/forms.js';
import { explained } from '../lib/session.js';
import { badge, line } from '../panels/panels.js';

const actions = [
  ['s3:GetObject', 'Download a file'],
  ['s3:PutObject', 'Upload a file'],
  ['s3:DeleteObject', 'Delete a file'],
  ['s3:DeleteObjectVersion', 'Delete a version permanently'],
  ['s3:ListBucket', 'List a bucket'],
  ['s3:ListBucketVersions', 'List versions'],
  ['s3:CreateBucket', 'Create a bucket'],
  ['s3:DeleteBucket', 'Delete a bucket'],
  ['s3:PutBucketPolicy', 'Change a bucket policy'],
  ['s3:ListAllMyBuckets', 'List all buckets'],
];

function describe({ allowed, cause, notes, assumed }) {
  const values = assumed.map(({ key, value }) => (value === null ? `no ${key}` : `${key}=${value}`));
  return [
    h('p', {}, allowed ? badge('Allowed', 'good') : badge('Denied', 'bad'), ' ', cause),
    notes.map(note => h('p', { class: 'soft' }, note)),
    values.length > 0 &&
      h('p', { class: 'soft' }, `The result may depend on the request. This check assumed ${values.join(', ')}.`),
  ];
}

/** The row of the user page. */
export const policyCheck = ({ admin, signal }, user) =>
  line('Check a permission', signal, () => {
    const action = select(
        actions.map(([name, label]) => [name, `${label} (${name})`]),
        actions[0][0],
      ),
      resource = input({ placeholder: 'photos/cat.jpg' }),
      condition = input({ placeholder: 'aws:SourceIp=192.0.2.7' }),
      key = input({}),
      result = h('div', { class: 'stack', role: 'status' });
    for (const control of [action, resource, condition, key]) control.addEventListener('input', () => fill(result));
    const send = async () => {
      fill(result);
      const query = {
        user: key.value.trim() || user,
        action: action.value,
        resource: resource.value.trim() || '*',
        context: condition.value.trim() || undefined,
      };
      fill(result, describe(await admin('GET', '/admin/policy-check', { query, signal }).catch(explained)));
      return false;
    };
    return {
      text: `See whether ${user} may perform an action, and which policy decides.`,
      more: h(
        'div',
        { class: 'stack' },
        form(
          { action: 'Check', send, look: '' },
          field('Action', action),
          field('Bucket or file', resource),
          field('Request value', condition, 'Optional. A condition key and its value.'),
          field('Key ID', key, 'Optional. Checks one of the user’s keys.'),
        ),
        result,
      ),
    };
  });
