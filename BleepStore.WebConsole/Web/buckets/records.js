// Bucket tag, access logging and notification settings.
import { ask, confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { check, field, input, select } from '../lib/forms.js';
import { all, element, text } from '../lib/xml.js';
import { pretty } from '../panels/editor.js';
import { keptHint, pairs } from '../panels/fields.js';
import { badge, entries, line } from '../panels/panels.js';
import { read, replace, ruleSaver, wholeDocument } from './place.js';

export const tags = place =>
  line('Tags', place.signal, async () => {
    const seen = await read(place, 'tagging'),
      found = all(seen?.xml, 'Tag').map(t => [text(t, 'Key'), text(t, 'Value')]);
    const change = () => {
      const lines = pairs(found.length ? found : [['', '']], ['Name', 'Value']);
      return ask(
        {
          title: 'Bucket tags',
          action: 'Save',
          text: 'Use tags to organize buckets, for example by project or owner. Tags can contain letters, digits, spaces and + - = . _ : / @.',
          send: () => {
            const set = lines.read();
            return replace(
              place,
              'tagging',
              seen,
              set.length
                ? element('Tagging', [
                    element(
                      'TagSet',
                      set.map(([k, v]) => element('Tag', [element('Key', k), element('Value', v)])),
                    ),
                  ])
                : undefined,
            );
          },
        },
        lines.element,
      );
    };
    return {
      text: found.length
        ? h(
            'ul',
            { class: 'labels' },
            found.map(([k, v]) => h('li', { class: 'badge' }, v ? `${k}: ${v}` : k)),
          )
        : 'None.',
      actions: [place.may('PutBucketTagging') && ['Change', change]],
    };
  });

const isMissing = ({ s3, signal }, bucket) =>
  s3.send('HEAD', { bucket, signal }).then(
    () => false,
    e => e.status === 404,
  );

export const accessLog = place =>
  line('Access log', place.signal, async () => {
    const seen = await read(place, 'logging'),
      xml = seen?.xml,
      target = text(xml, 'TargetBucket'),
      prefix = text(xml, 'TargetPrefix') ?? '',
      may = place.may('PutBucketLogging');

    // Preserve the elements that the form does not edit.
    const others = ['TargetGrants', 'TargetObjectKeyFormat'].flatMap(name => all(xml, name)),
      kept = others.map(node => pretty(node));
    const set = (bucket, start) =>
      replace(
        place,
        'logging',
        seen,
        element(
          'BucketLoggingStatus',
          bucket
            ? [element('LoggingEnabled', [element('TargetBucket', bucket), element('TargetPrefix', start), ...kept])]
            : '',
        ),
      );
    const change = async () => {
      const names = (await place.s3.listBuckets(place.signal).catch(() => [])).map(b => b.name),
        known = [...new Set([...names, target, place.bucket].filter(Boolean))];
      const bucket = select(
          known.map(n => [n, n]),
          target ?? known.find(n => n !== place.bucket),
        ),
        start = input({ value: target ? prefix : `logs/${place.bucket}/` });
      return ask(
        {
          title: 'Access log',
          action: 'Save',
          text: 'Requests to this bucket are recorded in log files.',
          send: () => set(bucket.value, start.value),
        },
        field('Target bucket', bucket, 'Use a separate bucket so that log traffic does not generate more logs.'),
        field('Log file prefix', start),
        keptHint(others.map(node => node.tagName)),
      );
    };
    const isLost = target && (await isMissing(place, target));
    return target
      ? {
          badge: isLost ? badge('Failing', 'bad') : badge('On', 'good'),
          text: isLost
            ? `Requests are not logged, because the bucket ${target} does not exist.`
            : `Requests are logged to ${target}/${prefix}.`,
          actions: [may && ['Change', change]],
          others: may ? [['Turn off', 'close', () => set()]] : [],
        }
      : { badge: badge('Off'), text: 'Access logging is disabled.', actions: [may && ['Turn on', change]] };
  });

const kinds = [
  ['TopicConfiguration', 'Topic', 'sns'],
  ['QueueConfiguration', 'Queue', 'sqs'],
  ['CloudFunctionConfiguration', 'CloudFunction', 'lambda'],
];
const happenings = [
  ['s3:ObjectCreated:*', 'A file is uploaded or changed'],
  ['s3:ObjectRemoved:*', 'A file is deleted'],
  ['s3:ObjectTagging:*', 'A file’s tags change'],
  ['s3:LifecycleExpiration:*', 'A lifecycle rule deletes a file'],
  ['s3:Replication:*', 'A file fails to replicate'],
];
const words = event => happenings.find(([name]) => name === event)?.[1] ?? event;

function writtenTarget(t) {
  const filters = ['prefix', 'suffix']
    .filter(n => t[n])
    .map(n => element('FilterRule', [element('Name', n), element('Value', t[n])]));
  return element(t.tag, [
    element('Id', t.id),
    element(t.arn, t.to),
    ...t.events.map(e => element('Event', e)),
    element('Filter', filters.length ? [element('S3Key', filters)] : undefined),
  ]);
}

const notificationRules = {
  rulesOf: xml =>
    kinds.flatMap(([tag, arn]) =>
      all(xml, tag).map(node => {
        const rules = Object.fromEntries(
          all(node, 'FilterRule').map(r => [text(r, 'Name').toLowerCase(), text(r, 'Value')]),
        );
        return {
          node,
          tag,
          arn,
          id: text(node, 'Id'),
          to: text(node, arn),
          events: all(node, 'Event').map(e => e.textContent),
          ...rules,
        };
      }),
    ),
  documentOf: (list, xml) =>
    element('NotificationConfiguration', [
      ...kinds.flatMap(([tag]) => list.filter(t => t.tag === tag)).map(writtenTarget),
      all(xml, 'EventBridgeConfiguration').length ? element('EventBridgeConfiguration', '') : '',
    ]),
};

export const notifications = place =>
  line('Notifications', place.signal, async changed => {
    const seen = await read(place, 'notification'),
      may = place.may('PutBucketNotificationConfiguration'),
      targets = notificationRules.rulesOf(seen?.xml),
      save = ruleSaver(place, 'notification', notificationRules, seen);
    const change = old => {
      const to = input({ value: old?.to, required: true, placeholder: 'arn:aws:sqs:us-east-1:000000000000:uploads' }),
        prefix = input({ value: old?.prefix, placeholder: 'All names' }),
        suffix = input({ value: old?.suffix, placeholder: '.jpg' });
      const boxes = [
        ...happenings,
        ...(old?.events ?? []).filter(e => !happenings.some(([n]) => n === e)).map(e => [e, e]),
      ].map(([name, label]) => [
        name,
        h('input', { checked: old ? old.events.includes(name) : name === happenings[0][0] }),
        label,
      ]);
      return ask(
        {
          title: old ? 'Edit notification' : 'New notification',
          action: 'Save',
          send: () => {
            const kind = kinds.find(([, , service]) => to.value.split(':')[2] === service),
              events = boxes.filter(([, box]) => box.checked).map(([name]) => name);
            if (!kind)
              throw new Error(
                'Enter the ARN of a queue (arn:aws:sqs:…), a topic (arn:aws:sns:…) or a function (arn:aws:lambda:…).',
              );
            if (!events.length) throw new Error('Select at least one event type.');
            const made = {
              tag: kind[0],
              arn: kind[1],
              id: old?.id,
              to: to.value.trim(),
              events,
              prefix: prefix.value,
              suffix: suffix.value,
            };
            return save(old, () => made);
          },
        },
        field('Destination', to, 'A queue, topic or function ARN that ends with a name from queue.targets.'),
        h(
          'fieldset',
          {},
          h('legend', {}, 'Event types'),
          boxes.map(([, box, label]) => check(label, box)),
        ),
        h('div', { class: 'pair' }, field('Key prefix', prefix), field('Key suffix', suffix)),
      );
    };
    return {
      text: targets.length ? 'Events are published to these destinations.' : 'No notifications are configured.',
      more:
        targets.length > 0 &&
        entries(
          targets.map(t => ({
            title: t.to,
            text:
              t.events.map(words).join(', ') +
              (t.prefix ? `; prefix ${t.prefix}` : '') +
              (t.suffix ? `; suffix ${t.suffix}` : ''),
            actions: may
              ? [
                  ['Change', 'edit', () => change(t)],
                  [
                    'Remove',
                    'trash',
                    () =>
                      confirm({
                        title: 'Remove this notification?',
                        text: `Events are no longer sent to ${t.to}.`,
                        action: 'Remove',
                        send: () => save(t),
                      }),
                  ],
                ]
              : [],
          })),
          changed,
        ),
      actions: [may && ['Add', () => change()]],
      others: may
        ? [
            wholeDocument(
              place,
              'notification',
              seen,
              '<NotificationConfiguration>\n</NotificationConfiguration>',
              'Notifications',
            ),
          ]
        : [],
    };
  });
