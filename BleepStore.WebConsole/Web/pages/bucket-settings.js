// The bucket's Settings tab.
import { compression } from '../buckets/compression.js';
import { placeOf } from '../buckets/place.js';
import { encryption, lock, versions } from '../buckets/protection.js';
import { quota } from '../buckets/quota.js';
import { accessLog, notifications, tags } from '../buckets/records.js';
import { contents, removal } from '../buckets/removal.js';
import { heading } from '../lib/page.js';
import { href } from '../lib/router.js';
import { declared } from '../panels/declared.js';
import { group, panels } from '../panels/panels.js';

export const page = {
  route: 'buckets/:bucket/settings',
  title: ({ bucket }) => `Settings for ${bucket}`,
  menu: {
    place: 'bucket',
    order: 20,
    label: 'Settings',
    reads: ['PutBucketVersioning', 'GetBucketTagging', 'DeleteBucket'],
  },

  async render(context) {
    const { bucket } = context.params,
      place = await placeOf(context, bucket);
    const changed = () => {
      if (!context.signal.aborted) context.refresh();
    };
    return [
      heading({ crumbs: [['Buckets', href('buckets')], [bucket]], tabs: context.tabs(place.may) }),
      declared('bucket', place.declared_in),
      panels(
        group(
          'Overview',
          contents(place, changed),
          !!place.quota && quota(context, place),
          context.session.has('server') && compression(context, place),
          place.may('GetBucketTagging') && tags(place),
        ),
        group(
          'Protection',
          place.may('GetBucketVersioning') && versions(place),
          place.may('GetBucketEncryption') && encryption(place),
          place.may('GetObjectLockConfiguration') && lock(place, changed),
        ),
        group(
          'Logging and notifications',
          place.may('GetBucketLogging') && accessLog(place),
          place.may('GetBucketNotificationConfiguration') && notifications(place),
        ),
        group('Danger zone', place.may('DeleteBucket') && removal(place, changed)),
      ),
    ];
  },
};
