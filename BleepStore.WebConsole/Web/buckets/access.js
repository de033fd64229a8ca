// Bucket access settings: public access, policy, object ownership, CORS and website hosting.
import { ask, confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { jsonText } from '../lib/edits.js';
import { check, field, input } from '../lib/forms.js';
import { adminRequest } from '../lib/session.js';
import { all, element, text } from '../lib/xml.js';
import { findDeleted } from '../panels/deleted-principals.js';
import { edit } from '../panels/editor.js';
import { choices, keptHint, linesOf } from '../panels/fields.js';
import { badge, entries, line } from '../panels/panels.js';
import { bucketExamples, explainPolicy, policySummary, summaryLimits } from '../panels/policies.js';
import { read, replace, ruleSaver, wholeDocument } from './place.js';

const EDIT_XML = 'To change that, use Edit XML.';

const guards = [
  ['BlockPublicAcls', 'Block new public ACLs'],
  ['IgnorePublicAcls', 'Ignore all public ACLs'],
  ['BlockPublicPolicy', 'Block new public bucket policies'],
  ['RestrictPublicBuckets', 'Restrict access to this account if the bucket policy is public'],
];

/** Explains why a public policy has no effect. Resolves to false if it would, or if the user cannot read the public access block. */
export async function findRestriction(place) {
  const block = await read(place, 'publicAccessBlock').catch(e => {
    if (e.status !== 403) throw e;
  });
  return (
    text(block?.xml, 'RestrictPublicBuckets') === 'true' &&
    'The bucket’s public access block (RestrictPublicBuckets) overrides public policies. To allow them, change Public access on the Access tab.'
  );
}

/** Asks for the status that the bucket list shows. S3's policy status also counts a policy that the public access block overrides. */
async function isPublicInEffect({ session, bucket, signal }) {
  const summaries = await adminRequest(await session.keys(), 'GET', '/console/bucket-summaries', {
    query: { names: bucket },
    signal,
  });
  return summaries[bucket]?.public !== false;
}

function describeAccess(isKnown, isPublic, isOverridden) {
  if (!isKnown) return ['Unknown', 'warn', 'You do not have permission to see whether this bucket is public.'];
  if (!isPublic) return ['Private', 'good', 'The bucket policy and ACL do not allow public access.'];
  const about = 'The bucket policy or ACL allows public access.';
  return isOverridden ? ['Blocked', 'good', about] : ['Public', 'bad', about];
}

export const publicAccess = (place, changed) =>
  line('Public access', place.signal, async () => {
    const [block, status] = await Promise.all([
      read(place, 'publicAccessBlock'),
      read(place, 'policyStatus').catch(e => {
        if (e.status !== 403) throw e;
      }),
    ]);
    const set = guards.filter(([name]) => text(block?.xml, name) === 'true').map(([name]) => name),
      isPublic = /true/i.test(text(status?.xml, 'IsPublic')),
      isOverridden = isPublic && !(await isPublicInEffect(place)),
      may = place.may('PutPublicAccessBlock');
    const save = async names => {
      const document = element(
        'PublicAccessBlockConfiguration',
        guards.map(([name]) => element(name, String(names.includes(name)))),
      );
      const isSaved = await replace(place, 'publicAccessBlock', block, names.length ? document : undefined);
      if (isSaved) changed();
      return isSaved;
    };
    const change = () => {
      const boxes = guards.map(([name, label]) => [name, h('input', { checked: set.includes(name) }), label]);
      return ask(
        {
          title: 'Block public access',
          action: 'Save',
          send: () => save(boxes.filter(([, box]) => box.checked).map(([name]) => name)),
        },
        boxes.map(([, box, label]) => check(label, box)),
      );
    };
    const [label, look, about] = describeAccess(!!status, isPublic, isOverridden);
    return {
      badge: badge(label, look),
      text: [
        about,
        set.length === guards.length
          ? 'All public access is blocked.'
          : set.length
            ? 'Public access is partially blocked.'
            : 'Public access is not blocked, so a policy or ACL can grant it.',
      ],
      actions: [may && set.length < guards.length && ['Block all', () => save(guards.map(([name]) => name))]],
      others: may ? [['Choose what to block', 'settings', change]] : [],
    };
  });

export const policy = (place, account, changed) =>
  line('Policy', place.signal, async () => {
    const seen = await read(place, 'policy'),
      current = seen?.text,
      said = current && explainPolicy(current, { bucket: place.bucket }),
      may = place.may('PutBucketPolicy');
    // In MinIO mode, the server offers a form of the policy whose Deny statements apply only to anonymous requests.
    const anonymousForm =
      current?.includes('Deny') && (await place.session.permissions(place.signal, place.bucket)).anonymous_policy;
    const warnings = anonymousForm
      ? [
          'A Deny for everyone also blocks signed requests, including the root user. On MinIO, it blocks only anonymous requests.',
        ]
      : [];
    const restriction = said?.isPublic && (await findRestriction(place));
    if (restriction) warnings.push(restriction);
    const deleted = current && findDeleted(current);
    if (deleted) warnings.push(deleted.warning);
    const after = isDone => {
      if (isDone) changed();
      return isDone;
    };
    const change = async draft =>
      after(
        await edit({
          title: `Policy for ${place.bucket}`,
          label: 'Policy',
          text: jsonText(draft),
          examples: bucketExamples(place.bucket, account),
          check: value => explainPolicy(value, { bucket: place.bucket }),
          send: async value => {
            if (
              explainPolicy(value, { bucket: place.bucket }).isPublic &&
              !said?.isPublic &&
              !(await confirm({
                title: 'Make this bucket public?',
                text: 'Anyone who can reach this server and meets the policy’s conditions will be able to perform the allowed actions without credentials.',
                action: 'Make public',
              }))
            )
              return false;
            return replace(place, 'policy', seen, value);
          },
        }),
      );
    const remove = async () =>
      after(
        await confirm({
          title: 'Remove the policy?',
          text: 'User policies and ACLs will control access to this bucket.',
          action: 'Remove',
          send: () => replace(place, 'policy', seen),
        }),
      );
    return {
      text: current ? undefined : 'No bucket policy.',
      more: current && [
        policySummary(current, { bucket: place.bucket, warnings }),
        summaryLimits(
          'Users of other accounts also need permission in their own policies. The root user can always change this policy.',
        ),
      ],
      actions: [
        may && [current ? 'Change' : 'Create', () => change(current)],
        may && anonymousForm && ['Limit to anonymous requests', () => change(anonymousForm)],
        may && deleted && ['Remove deleted principals', () => (deleted.rest ? change(deleted.rest) : remove())],
      ],
      others: current && place.may('DeleteBucketPolicy') ? [['Remove', 'trash', remove, 'danger']] : [],
    };
  });

const owners = [
  ['BucketOwnerEnforced', 'Bucket owner enforced', 'ACLs are disabled; policies control access.'],
  [
    'BucketOwnerPreferred',
    'Bucket owner preferred',
    'The bucket owner owns files uploaded with the bucket-owner-full-control ACL.',
  ],
  ['ObjectWriter', 'Object writer', 'The uploading account owns the file. ACLs are enabled.'],
];

export const ownership = place =>
  line('Ownership', place.signal, async () => {
    const seen = await read(place, 'ownershipControls'),
      current = text(seen?.xml, 'ObjectOwnership') ?? 'ObjectWriter',
      [, title, about] = owners.find(([name]) => name === current);
    const change = () => {
      const how = choices('Object ownership', owners, current);
      return ask(
        {
          title: 'Object ownership',
          action: 'Save',
          send: () =>
            replace(
              place,
              'ownershipControls',
              seen,
              element('OwnershipControls', [element('Rule', [element('ObjectOwnership', how.read())])]),
            ),
        },
        how.element,
      );
    };
    return { text: `${title}. ${about}`, actions: [place.may('PutBucketOwnershipControls') && ['Change', change]] };
  });

const methods = [
  ['GET', 'Read files'],
  ['HEAD', 'Read metadata'],
  ['PUT', 'Upload files'],
  ['POST', 'Upload with forms'],
  ['DELETE', 'Delete files'],
];

const texts = (node, name) => all(node, name).map(n => n.textContent);

const corsRules = {
  rulesOf: xml =>
    all(xml, 'CORSRule').map(node => ({
      node,
      id: text(node, 'ID'),
      headers: texts(node, 'AllowedHeader'),
      methods: texts(node, 'AllowedMethod'),
      origins: texts(node, 'AllowedOrigin'),
      shown: texts(node, 'ExposeHeader'),
      age: text(node, 'MaxAgeSeconds'),
    })),
  documentOf: list => (list.length ? element('CORSConfiguration', list.map(writtenCors)) : undefined),
};

const writtenCors = r =>
  element('CORSRule', [
    element('ID', r.id),
    ...r.headers.map(v => element('AllowedHeader', v)),
    ...r.methods.map(v => element('AllowedMethod', v)),
    ...r.origins.map(v => element('AllowedOrigin', v)),
    ...r.shown.map(v => element('ExposeHeader', v)),
    element('MaxAgeSeconds', r.age),
  ]);

// A wildcard can stand for the scheme, as in *.example.org.
const ORIGIN = /^([a-z][a-z0-9+.-]*:\/\/[^/\s]+|\*[^/\s]*)$/i;

export const cors = place =>
  line('Cross-origin access (CORS)', place.signal, async changed => {
    const seen = await read(place, 'cors'),
      may = place.may('PutBucketCors'),
      rules = corsRules.rulesOf(seen?.xml),
      save = ruleSaver(place, 'cors', corsRules, seen);
    const change = old => {
      const origins = h('textarea', {
        required: true,
        rows: 3,
        class: 'code short',
        placeholder: 'https://www.example.com',
        value: old?.origins.join('\n') ?? '',
      });
      const boxes = methods.map(([name, label]) => [
        name,
        h('input', { checked: old ? old.methods.includes(name) : ['GET', 'HEAD'].includes(name) }),
        label,
      ]);
      const headers = input({ value: (old?.headers ?? ['*']).join(' ') }),
        shown = input({ value: (old?.shown ?? ['ETag']).join(' ') });
      return ask(
        {
          title: old ? 'Edit CORS rule' : 'Add CORS rule',
          action: 'Save',
          text: 'CORS rules let web pages on other origins send requests to this bucket. They do not grant any permissions.',
          send: () => {
            const allowed = boxes.filter(([, box]) => box.checked).map(([name]) => name),
              wrong = linesOf(origins.value).find(o => !old?.origins.includes(o) && !ORIGIN.test(o));
            if (wrong)
              throw new Error(
                `${wrong} is not a valid origin. Enter a URL without a path, such as https://www.example.com.`,
              );
            if (!allowed.length) throw new Error('Select at least one method.');
            const made = {
              id: old?.id,
              origins: linesOf(origins.value),
              methods: allowed,
              headers: headers.value.split(/[\s,]+/).filter(Boolean),
              shown: shown.value.split(/[\s,]+/).filter(Boolean),
              age: old ? old.age : 3600,
            };
            return save(old, () => made);
          },
        },
        field('Allowed origins', origins, 'Enter one origin per line, or * for any origin.'),
        h(
          'fieldset',
          {},
          h('legend', {}, 'Allowed methods'),
          boxes.map(([, box, label]) => check(label, box)),
        ),
        h(
          'details',
          {},
          h('summary', {}, 'Headers'),
          h(
            'div',
            { class: 'stack' },
            field('Allowed request headers', headers, 'Separate them with spaces or commas.'),
            field('Exposed response headers', shown),
          ),
        ),
        keptHint([old?.age && `MaxAgeSeconds (${old.age})`], EDIT_XML),
      );
    };
    return {
      text: rules.length ? undefined : 'No CORS rules.',
      more:
        rules.length > 0 &&
        entries(
          rules.map(r => ({
            title: r.origins.map(o => (o === '*' ? 'Any origin' : o)).join(', '),
            text: `Can ${r.methods.map(m => (methods.find(([n]) => n === m)?.[1] ?? m).toLowerCase()).join(', ')}.`,
            actions: may
              ? [
                  ['Change', 'edit', () => change(r)],
                  [
                    'Remove',
                    'trash',
                    () =>
                      confirm({
                        title: 'Remove this CORS rule?',
                        text: `It applies to ${r.origins.join(', ')}.`,
                        action: 'Remove',
                        send: () => save(r),
                      }),
                  ],
                ]
              : [],
          })),
          changed,
        ),
      actions: [may && ['Add rule', () => change()]],
      others: may
        ? [
            wholeDocument(
              place,
              'cors',
              seen,
              '<CORSConfiguration>\n  <CORSRule>\n    <AllowedMethod>GET</AllowedMethod>\n    <AllowedOrigin>*</AllowedOrigin>\n  </CORSRule>\n</CORSConfiguration>',
              'CORS rules',
            ),
          ]
        : [],
    };
  });

export const website = place =>
  line('Website', place.signal, async () => {
    const seen = await read(place, 'website'),
      xml = seen?.xml,
      index = text(all(xml, 'IndexDocument')[0], 'Suffix'),
      fault = text(all(xml, 'ErrorDocument')[0], 'Key'),
      [redirect] = all(xml, 'RedirectAllRequestsTo');
    const may = place.may('PutBucketWebsite'),
      routes = all(xml, 'RoutingRules')[0];
    const change = () => {
      const start = input({ value: index ?? 'index.html', required: true }),
        missing = input({ value: fault ?? '', placeholder: '404.html' }),
        host = input({ value: text(redirect, 'HostName'), required: true, placeholder: 'www.example.com' });
      const pages = h('div', { class: 'stack' }, field('Index document', start), field('Error document', missing)),
        protocol = text(redirect, 'Protocol'),
        other = field('Redirect host name', host, protocol && `The protocol stays ${protocol}. ${EDIT_XML}`);
      const show = kind => {
          pages.hidden = start.disabled = kind !== 'pages';
          other.hidden = host.disabled = kind === 'pages';
        },
        first = redirect ? 'redirect' : 'pages';
      const how = choices(
        'Hosting type',
        [
          ['pages', 'Serve files from this bucket'],
          ['redirect', 'Redirect to another host'],
        ],
        first,
        show,
      );
      show(first);
      return ask(
        {
          title: 'Website',
          action: 'Save',
          send: () =>
            replace(
              place,
              'website',
              seen,
              element(
                'WebsiteConfiguration',
                how.read() === 'redirect'
                  ? [
                      element('RedirectAllRequestsTo', [
                        element('HostName', host.value.trim()),
                        element('Protocol', protocol),
                      ]),
                    ]
                  : [
                      element('IndexDocument', [element('Suffix', start.value.trim())]),
                      element(
                        'ErrorDocument',
                        missing.value.trim() ? [element('Key', missing.value.trim())] : undefined,
                      ),
                    ],
              ),
            ),
        },
        how.element,
        pages,
        other,
      );
    };
    const turnOff = () =>
      confirm({
        title: 'Turn off the website?',
        text: `Its configuration${routes ? ', including the routing rules,' : ''} cannot be recovered. The files are kept.`,
        action: 'Turn off',
        send: () => replace(place, 'website', seen),
      });
    return {
      badge: xml ? badge('On', 'good') : badge('Off'),
      text: redirect
        ? `Requests are redirected to ${text(redirect, 'HostName')}.`
        : index
          ? `Index document: ${index}${fault ? `. Error document: ${fault}` : ''}. Only public files are served.${routes ? ' Routing rules also apply.' : ''}`
          : 'Static website hosting is disabled.',
      actions: [may && !routes && [xml ? 'Change' : 'Turn on', change]],
      others: [
        may &&
          wholeDocument(
            place,
            'website',
            seen,
            '<WebsiteConfiguration>\n  <IndexDocument>\n    <Suffix>index.html</Suffix>\n  </IndexDocument>\n</WebsiteConfiguration>',
            'Website',
          ),
        xml && place.may('DeleteBucketWebsite') && ['Turn off', 'close', turnOff],
      ],
    };
  });
