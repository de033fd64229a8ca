// The bucket's Replication tab. It uses the admin API, so only the server's administrator sees it.
import { withKey } from '../administration/key.js';
import { replication } from '../administration/replication.js';
import { style } from '../lib/dom.js';
import { heading } from '../lib/page.js';
import { href } from '../lib/router.js';

style('administration/server.css');

export const page = {
  route: 'buckets/:bucket/replication',
  title: ({ bucket }) => `Replication of ${bucket}`,
  menu: { place: 'bucket', order: 45, label: 'Replication' },
  needs: 'server',

  render: context =>
    withKey(context, async () => {
      const { bucket } = context.params,
        { may } = await context.session.permissions(context.signal, bucket);
      return [heading({ crumbs: [['Buckets', href('buckets')], [bucket]], tabs: context.tabs(may) }), await replication(context, bucket)];
    }),
};
