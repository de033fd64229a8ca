// The bucket's Connect tab: its endpoint, and code for popular clients.
import { placeOf } from '../buckets/place.js';
import { clients, credentials } from '../buckets/snippets.js';
import { button, h, tool } from '../lib/dom.js';
import { field, input } from '../lib/forms.js';
import { copyText } from '../lib/notices.js';
import { heading } from '../lib/page.js';
import { href } from '../lib/router.js';
import { group, panels } from '../panels/panels.js';

// Keep the user's choices while the console is open.
let chosenEndpoint, chosenClient = clients[0];

const copyable = (label, control, hint) =>
  h('div', { class: 'copyable' }, field(label, control, hint), tool(`Copy ${label.toLowerCase()}`, 'copy', () => copyText(control, `${label} copied`)));

function codeBox(label) {
  const control = h('textarea', { class: 'code', readonly: true, wrap: 'off', spellcheck: 'false', 'aria-label': label });
  const element = h('div', { class: 'snippet' }, control, tool(`Copy ${label.toLowerCase()}`, 'copy', () => copyText(control, `${label} copied`)));
  return { element, show: code => Object.assign(control, { value: code, rows: code.split('\n').length }) };
}

export const page = {
  route: 'buckets/:bucket/connect',
  title: ({ bucket }) => `Connect to ${bucket}`,
  menu: { place: 'bucket', order: 15, label: 'Connect' },

  async render(context) {
    const { bucket } = context.params, { s3: suggested, region } = context.settings, { may } = await placeOf(context, bucket);
    const endpoint = input({ class: 'code', value: chosenEndpoint ?? suggested, oninput: () => { chosenEndpoint = endpoint.value; draw(); } });
    const keys = codeBox('Variables'), code = codeBox('Code'), hint = h('p', { class: 'soft' });
    const choices = clients.map(client => button(client[0], () => { chosenClient = client; draw(); }));
    function draw() {
      for (const [i, choice] of choices.entries()) choice.setAttribute('aria-pressed', String(clients[i] === chosenClient));
      hint.textContent = chosenClient[1];
      code.show(chosenClient[2]({ endpoint: endpoint.value.trim(), region, bucket }));
    }
    keys.show(credentials);
    draw();
    return [
      heading({ crumbs: [['Buckets', href('buckets')], [bucket]], tabs: context.tabs(may) }),
      panels(
        group('Address', h('div', { class: 'stack padded' },
          copyable('Endpoint', endpoint, 'If clients reach S3 through a proxy or a mapped port, enter that address. An administrator can set it with console.s3_url.'),
          h('div', { class: 'pair' },
            copyable('Bucket', input({ class: 'code', readonly: true, value: bucket })),
            copyable('Region', input({ class: 'code', readonly: true, value: region }))))),
        group('Credentials', h('div', { class: 'stack padded' }, h('p', { class: 'soft' }, 'Each example reads an access key from these environment variables.'), keys.element)),
        group('List the bucket', h('div', { class: 'stack padded' }, h('div', { class: 'actions', role: 'group', 'aria-label': 'Client' }, choices), hint, code.element)),
      ),
    ];
  },
};
