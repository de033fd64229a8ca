// The form for creating a bucket.
import { createKey, keyFields, requireFreeName, showKey } from '../buckets/key.js';
import { h } from '../lib/dom.js';
import { explain } from '../lib/errors.js';
import { check, field, form, input, select } from '../lib/forms.js';
import { isTransient, RequestError, withRetries } from '../lib/http.js';
import { fail } from '../lib/notices.js';
import { heading } from '../lib/page.js';
import { href } from '../lib/router.js';
import { element } from '../lib/xml.js';
import { nothing } from '../panels/panels.js';

const CLASSIC = 'us-east-1';

/** Converts user input to the characters allowed in a bucket name. */
const bucketName = text =>
  text
    .normalize('NFKD')
    .replace(/\p{M}/gu, '')
    .toLowerCase()
    .replaceAll('ß', 'ss')
    .replace(/[^a-z0-9.]+/g, '-')
    .replace(/^-/, '');

/** CreateBucket can succeed for a bucket that the caller already owns, whose settings the form would then overwrite. */
async function requireNewName(s3, bucket) {
  try {
    await s3.send('HEAD', { bucket });
  } catch (e) {
    if (isTransient(e)) throw e;
    return;
  }
  throw new RequestError(409, 'BucketAlreadyOwnedByYou');
}

/** `unanswered` holds the form's requests that got no response. A bucket that one of them created still needs its settings. */
async function createOnce(s3, request, unanswered) {
  const id = JSON.stringify(request);
  const isRepeat = unanswered.has(id);
  if (!isRepeat) await requireNewName(s3, request.bucket);
  try {
    await s3.send('PUT', request);
  } catch (e) {
    if (isTransient(e)) unanswered.add(id);
    if (!isRepeat || e.code !== 'BucketAlreadyOwnedByYou') throw e;
  }
}

async function create({ s3, settings }, unanswered, { name, versions, lock, ownership, encryption }) {
  const headers = {
    ...(lock && { 'x-amz-bucket-object-lock-enabled': 'true' }),
    ...(ownership && { 'x-amz-object-ownership': ownership }),
  };
  const region =
    settings.region === CLASSIC
      ? undefined
      : `${element('CreateBucketConfiguration', [element('LocationConstraint', settings.region)])}`;
  await withRetries(() => createOnce(s3, { bucket: name, headers, body: region }, unanswered), { tries: 3 });
  const rest = [
    versions && !lock && ['versioning', element('VersioningConfiguration', [element('Status', 'Enabled')])],
    encryption && [
      'encryption',
      element('ServerSideEncryptionConfiguration', [
        element('Rule', [element('ApplyServerSideEncryptionByDefault', [element('SSEAlgorithm', encryption)])]),
      ]),
    ],
  ].filter(Boolean);
  for (const [what, document] of rest) {
    // The bucket already exists at this point, so report a failed setting and continue.
    try {
      await s3.write('PUT', { bucket: name, query: { [`${what}`]: '' }, body: `${document}` });
    } catch (e) {
      fail(`${name} was created without ${what}: ${explain(e)}`);
    }
  }
}

export const page = {
  route: 'buckets/new',
  title: () => 'New bucket',

  async render(context) {
    const top = heading({ crumbs: [['Buckets', href('buckets')], ['New bucket']] }),
      { may } = await context.session.permissions(context.signal);
    if (!may('CreateBucket'))
      return [
        top,
        nothing('lock', 'You do not have permission to create buckets', 'Ask your administrator to create one.'),
      ];
    const name = input({
      required: true,
      autofocus: true,
      minlength: 3,
      maxlength: 63,
      pattern: '[a-z0-9][a-z0-9.\\-]+[a-z0-9]',
      title: 'Lowercase letters, digits and hyphens',
      oninput: e => {
        const text = bucketName(name.value),
          at = text.length - (name.value.length - name.selectionEnd);
        if (text === name.value || e.isComposing) return;
        name.value = text;
        name.setSelectionRange(at, at);
      },
    });
    const versions = h('input', { checked: true }),
      lock = h('input', {
        onchange: () => {
          versions.disabled = lock.checked;
          versions.checked ||= lock.checked;
        },
      });
    const ownership = select(
      [
        ['BucketOwnerEnforced', 'Bucket owner (ACLs disabled)'],
        ['', 'Object writer (ACLs enabled)'],
      ],
      'BucketOwnerEnforced',
    );
    const encryption = select(
      [
        ['', 'Server default'],
        ['AES256', 'Server-managed key (SSE-S3)'],
      ],
      '',
    );
    const key = context.session.has('identities') && keyFields(true);
    const unanswered = new Set();
    return [
      top,
      h(
        'div',
        { class: 'card form-card' },
        form(
          {
            action: 'Create bucket',
            cancel: () => {
              location.hash = href('buckets');
            },
            send: async () => {
              const choice = key && key.read();
              await requireFreeName(context, choice?.name);
              await create(context, unanswered, {
                name: name.value,
                versions: versions.checked,
                lock: lock.checked,
                ownership: ownership.value,
                encryption: encryption.value,
              });
              const made =
                choice &&
                (await createKey(context, name.value, choice).catch(e =>
                  fail(`${name.value} was created without a key: ${explain(e)}`),
                ));
              if (made) await showKey(context, name.value, made);
              location.hash = href('buckets/:bucket/objects/*prefix', { bucket: name.value });
            },
          },
          field('Name', name, 'For example, holiday-photos. The name cannot be changed later.'),
          check(
            'Enable versioning',
            versions,
            'Lets you restore overwritten and deleted files. Each version uses storage space.',
          ),
          check(
            'Enable Object Lock',
            lock,
            'Lets you protect versions from deletion for a retention period. It cannot be disabled later.',
          ),
          key && key.element,
          h(
            'details',
            { class: 'further' },
            h('summary', {}, 'More'),
            h('div', { class: 'stack' }, field('Object ownership', ownership), field('Encryption', encryption)),
          ),
        ),
      ),
    ];
  },
};
