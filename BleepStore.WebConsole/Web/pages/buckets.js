// The bucket list. Users who cannot list a bucket can open it by name.
import { button, h, icon } from '../lib/dom.js';
import { askText } from '../lib/dialogs.js';
import { bytes, count, date, day, number } from '../lib/format.js';
import { Grid, detail } from '../lib/grid.js';
import { heading } from '../lib/page.js';
import { href } from '../lib/router.js';
import { adminRequest } from '../lib/session.js';

// The server's limit for one request.
const BATCH_SIZE = 50;

const objects = name => href('buckets/:bucket/objects/*prefix', { bucket: name });
const badge = (text, look, title) => h('b', { class: `badge ${look}`, title }, text);
const versioning = state =>
  state === 'Enabled'
    ? badge('On', 'good')
    : state === 'Suspended'
      ? badge('Suspended', '')
      : h('span', { class: 'soft' }, 'Off');
const access = isPublic =>
  isPublic
    ? badge('Public', 'bad', 'The bucket policy or ACL allows public access.')
    : h(
        'span',
        {
          class: 'soft',
          title:
            'The bucket policy and ACL do not allow public access, or it is blocked. Individual files can have their own ACLs.',
        },
        'Private',
      );

const row = bucket => ({
  cells: [
    h('a', { href: objects(bucket.name) }, icon('bucket'), h('span', { title: bucket.name }, bucket.name)),
    detail(bucket, 'objects', number),
    detail(bucket, 'bytes', bytes),
    detail(bucket, 'versioning', versioning),
    detail(bucket, 'public', access),
    h('span', { title: date(bucket.created) }, day(bucket.created)),
  ],
});

export const page = {
  route: 'buckets',
  title: () => 'Buckets',
  menu: { order: 10, icon: 'bucket', label: 'Buckets' },

  async render({ s3, session, signal }) {
    const { may, buckets } = await session.permissions(signal);
    const create = () =>
      may('CreateBucket') &&
      button(
        'New bucket',
        () => {
          location.hash = href('buckets/new');
        },
        { look: 'main', icon: 'plus' },
      );
    const visit = () =>
      askText({
        title: 'Open a bucket',
        label: 'Name',
        action: 'Open',
        send: name => {
          location.hash = objects(name.trim());
        },
      });
    const summarize = async batch => {
      const query = { names: batch.map(bucket => bucket.name).join() };
      const found = await adminRequest(await session.keys(), 'GET', '/console/bucket-summaries', { query, signal });
      return batch.map(({ name }) => (Object.hasOwn(found, name) ? found[name] : {}));
    };
    const search = h('input', { type: 'search', placeholder: 'Find buckets', 'aria-label': 'Find buckets' }),
      total = h('span', { class: 'soft total' });
    let all = buckets;
    const grid = new Grid(
      {
        label: 'Buckets',
        selects: false,
        look: 'buckets',
        row,
        details: { batchSize: BATCH_SIZE, load: summarize },
        columns: [
          { title: 'Name', look: 'name' },
          { title: 'Objects', look: 'number wide', sort: bucket => bucket.details?.objects ?? -1, isDetail: true },
          { title: 'Size', look: 'number', sort: bucket => bucket.details?.bytes ?? -1, isDetail: true },
          { title: 'Versioning', look: 'wide apart', isDetail: true },
          { title: 'Access', isDetail: true },
          { title: 'Created', look: 'wide widest soft', sort: bucket => bucket.created },
        ],
        load: async () => {
          all ??= await s3.listBuckets(signal);
          const text = search.value.trim().toLowerCase();
          return { rows: all.filter(bucket => bucket.name.toLowerCase().includes(text)) };
        },
        name: bucket => bucket.name,
        open: bucket => {
          location.hash = objects(bucket.name);
        },
        changed: ({ items }) => {
          total.textContent = items.length ? count(items.length, 'bucket') : '';
        },
        empty: () =>
          all.length > 0
            ? [icon('search'), h('h2', {}, 'Nothing found'), h('p', {}, 'No bucket matches your search.')]
            : [
                icon('bucket'),
                h('h2', {}, buckets ? 'No buckets that you can list' : 'No buckets yet'),
                h(
                  'p',
                  {},
                  may('CreateBucket')
                    ? 'Create a bucket to start storing files.'
                    : 'If you have access to a bucket, open it by name. Access also ends when a key expires or a group is disabled.',
                ),
                h('div', { class: 'buttons' }, create() || button('Open a bucket', visit)),
              ],
      },
      signal,
    );
    search.addEventListener('input', () => {
      grid.element.scrollTop = 0;
      grid.reload();
    });
    return [
      heading({ crumbs: [['Buckets']], actions: [create()] }),
      h('div', { class: 'toolbar' }, h('div', { class: 'search' }, icon('search'), search), total),
      grid.element,
    ];
  },
};
