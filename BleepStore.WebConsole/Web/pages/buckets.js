// The bucket list. Users who cannot list a bucket can open it by name.
import { button, h, icon } from '../lib/dom.js';
import { askText } from '../lib/dialogs.js';
import { day } from '../lib/format.js';
import { Grid } from '../lib/grid.js';
import { heading } from '../lib/page.js';
import { href } from '../lib/router.js';

const objects = name => href('buckets/:bucket/objects/*prefix', { bucket: name });

export const page = {
  route: 'buckets',
  title: () => 'Buckets',
  menu: { order: 10, icon: 'bucket', label: 'Buckets' },

  async render({ s3, session, signal }) {
    const { may, buckets } = await session.permissions(signal);
    const create = () => may('CreateBucket') && button('New bucket', () => { location.hash = href('buckets/new'); }, { look: 'main', icon: 'plus' });
    const visit = () => askText({ title: 'Open a bucket', label: 'Name', action: 'Open', send: name => { location.hash = objects(name.trim()); } });
    const grid = new Grid({
      label: 'Buckets', selects: false, look: 'buckets',
      columns: [{ title: 'Name', look: 'name' }, { title: 'Created', look: 'wide soft' }],
      load: async () => ({ rows: buckets ?? await s3.listBuckets(signal) }),
      name: bucket => bucket.name,
      row: bucket => ({ cells: [h('a', { href: objects(bucket.name) }, icon('bucket'), h('span', {}, bucket.name)), day(bucket.created)] }),
      open: bucket => { location.hash = objects(bucket.name); },
      empty: () => [icon('bucket'), h('h2', {}, 'No buckets yet'), h('p', {}, may('CreateBucket') ? 'Create a bucket to start storing files.' : 'If you have access to a bucket, open it by name.'),
        h('div', { class: 'buttons' }, create() || button('Open a bucket', visit))],
    }, signal);
    return [heading({ crumbs: [['Buckets']], actions: [create()] }), grid.element];
  },
};
