// The bucket's Replication tab. It uses the admin API, so it needs root or a server role.
import { withKey } from '../administration/key.js';
import { replication } from '../administration/replication.js';
import { rules } from '../buckets/replication-rules.js';
import { h, style } from '../lib/dom.js';
import { heading } from '../lib/page.js';
import { href } from '../lib/router.js';
import { declared } from '../panels/declared.js';
import { group } from '../panels/panels.js';

style('administration/server.css');

export const page = {
  route: 'buckets/:bucket/replication',
  title: ({ bucket }) => `Replication of ${bucket}`,
  menu: { place: 'bucket', order: 45, label: 'Replication' },
  needs: 'view',

  render: context =>
    withKey(context, async () => {
      const { bucket } = context.params,
        { may, declared_in: source } = await context.session.permissions(context.signal, bucket);
      return [
        heading({ crumbs: [['Buckets', href('buckets')], [bucket]], tabs: context.tabs(may) }),
        declared('bucket', source),
        context.session.has('server') &&
          may('PutBucketReplication') &&
          h('div', { class: 'panels full' }, group('Configuration', rules(context, bucket))),
        await replication(context, bucket),
      ];
    }),
};
