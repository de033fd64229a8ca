// The bucket's Lifecycle tab.
import { rules } from '../buckets/lifecycle.js';
import { hidden, placeOf } from '../buckets/place.js';
import { heading } from '../lib/page.js';
import { href } from '../lib/router.js';
import { declared } from '../panels/declared.js';
import { group, panels } from '../panels/panels.js';

export const page = {
  route: 'buckets/:bucket/lifecycle',
  title: ({ bucket }) => `Lifecycle rules for ${bucket}`,
  menu: { place: 'bucket', order: 40, label: 'Lifecycle', reads: ['GetBucketLifecycleConfiguration'] },

  async render(context) {
    const { bucket } = context.params,
      place = await placeOf(context, bucket);
    return [
      heading({ crumbs: [['Buckets', href('buckets')], [bucket]], tabs: context.tabs(place.may) }),
      declared('bucket', place.declared_in),
      place.may('GetBucketLifecycleConfiguration') ? panels(group('Automatic cleanup', rules(place))) : hidden(),
    ];
  },
};
