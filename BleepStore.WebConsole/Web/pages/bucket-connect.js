// The bucket's Connect tab: its endpoint, and code for popular clients.
import { clientCode, codeBox, copyable } from '../buckets/examples.js';
import { askKey } from '../buckets/key.js';
import { placeOf } from '../buckets/place.js';
import { credentials } from '../buckets/snippets.js';
import { button, h } from '../lib/dom.js';
import { input } from '../lib/forms.js';
import { heading } from '../lib/page.js';
import { href } from '../lib/router.js';
import { group, panels } from '../panels/panels.js';

// Keep the user's choice while the console is open.
let chosenEndpoint;

export const page = {
  route: 'buckets/:bucket/connect',
  title: ({ bucket }) => `Connect to ${bucket}`,
  menu: { place: 'bucket', order: 15, label: 'Connect' },

  async render(context) {
    const { bucket } = context.params,
      { s3: suggested, region } = context.settings,
      { may } = await placeOf(context, bucket);
    // A user who may list only some folders gets examples for the first.
    const [prefix = ''] = (await context.session.permissions(context.signal, bucket, '')).folders ?? [];
    const endpoint = input({
      class: 'code',
      value: chosenEndpoint ?? suggested,
      oninput: () => {
        chosenEndpoint = endpoint.value;
        code.draw();
      },
    });
    const code = clientCode(() => ({ endpoint: endpoint.value.trim(), region, bucket, prefix }));
    const newKey =
      context.session.has('identities') &&
      button('New key', () => askKey(context, bucket, endpoint.value.trim()), { look: 'main', icon: 'plus' });
    return [
      heading({ crumbs: [['Buckets', href('buckets')], [bucket]], tabs: context.tabs(may), actions: [newKey] }),
      panels(
        group(
          'Address',
          h(
            'div',
            { class: 'stack padded' },
            copyable(
              'Endpoint',
              endpoint,
              'If clients reach S3 through a proxy or a mapped port, enter that address. An administrator can set it with console.s3_url.',
            ),
            h(
              'div',
              { class: 'pair' },
              copyable('Bucket', input({ class: 'code', readonly: true, value: bucket })),
              copyable('Region', input({ class: 'code', readonly: true, value: region })),
            ),
          ),
        ),
        group(
          'Credentials',
          h(
            'div',
            { class: 'stack padded' },
            h('p', { class: 'soft' }, 'Each example reads an access key from these environment variables.'),
            codeBox('Variables', credentials()).element,
          ),
        ),
        group('List the bucket', h('div', { class: 'stack padded' }, code.elements)),
      ),
    ];
  },
};
