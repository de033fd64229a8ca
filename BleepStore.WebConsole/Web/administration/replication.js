// The replication status of a bucket's destinations: the same figures as "bleepstore replication status".
import { confirm } from '../lib/dialogs.js';
import { button, h } from '../lib/dom.js';
import { atLeast, bytes, count, duration, moment, number, visible } from '../lib/format.js';
import { attempt } from '../lib/notices.js';
import { group, nothing } from '../panels/panels.js';
import { figures, live, verdict } from './overview.js';

const PAGE_SIZE = 100;
const LOOKS = { good: ['good', 'check'], working: ['', 'refresh'], error: ['bad', 'alert'] };

export function replication({ admin, session, signal }, bucket) {
  const path = `/admin/buckets/${encodeURIComponent(bucket)}/replication`;

  // The status includes only the first failures. This counts the pages that the user has requested for each destination.
  const pages = new Map();

  async function listFailures({ destination, failures }) {
    if (!pages.has(destination)) return failures;
    const all = [];
    let after;
    for (let loaded = 0; loaded === 0 || (after && loaded < pages.get(destination)); loaded++) {
      const page = await admin('GET', `${path}/failures`, { query: { destination, after, limit: PAGE_SIZE }, signal });
      all.push(...page.failures);
      after = page.next_after ?? undefined;
    }
    return all;
  }

  async function load() {
    try {
      const view = await admin('GET', path, { signal });
      for (const status of view.destinations) status.failures = await listFailures(status);
      return view;
    } catch (e) {
      if (e.status !== 404) throw e;
      return { destinations: [] };
    }
  }

  function render({ time, destinations }, refresh) {
    if (destinations.length === 0)
      return nothing('copy', 'No replication rules', 'The status of each destination appears here.');

    return destinations.map(status => {
      const { destination, state } = status;
      const send = change => admin('POST', `${path}/${change}`, { query: { destination }, body: '' });
      const action = (label, act) =>
        button(
          label,
          attempt(async () => {
            await act();
            await refresh();
          }),
          { 'aria-label': `${label}: ${destination}`, 'data-action': `${label} ${destination}` },
        );
      const resume = () =>
        confirm({
          title: 'Resume replication?',
          text: 'If this store was restored or copied, first make sure that the original no longer replicates to this destination.',
          action: 'Resume',
          look: 'main',
          send: () => send('resume'),
        });
      return group(
        `To ${destination}`,
        h(
          'div',
          { class: 'headline' },
          headline(status),
          session.has('operate') &&
            h(
              'div',
              { class: 'buttons' },
              state === 'failing' && action('Retry now', () => send('resume')),
              state === 'paused' ? action('Resume', resume) : action('Pause', () => send('pause')),
            ),
        ),
        totals(status, time),
        list('Failed changes', status.failures.map(failure)),
        status.failed > status.failures.length &&
          h(
            'div',
            { class: 'footer' },
            h('p', { class: 'soft' }, `Showing ${number(status.failures.length)} of ${number(status.failed)}`),
            action('Show more', () => pages.set(destination, (pages.get(destination) ?? 0) + 1)),
          ),
        list(
          'Keys that differ',
          status.differing_reasons.map(entry => [count(entry.count, 'key'), entry.reason, `For example: ${entry.key}`]),
        ),
        status.differing > 0 &&
          h('p', { class: 'footer hint' }, `To list them all, run "bleepstore replication differences ${bucket}".`),
        list(
          'Versions left out',
          status.left_out_reasons
            .filter(
              entry =>
                !status.differing_reasons.some(other => other.cause !== 'left_out' && other.reason === entry.reason),
            )
            .map(entry => [count(entry.count, 'version'), entry.reason, `Most recent: ${entry.last_key}`]),
        ),
        list(
          'Deletes that are not replicated',
          status.exclusions.map(text => [undefined, text]),
        ),
        list(
          'Limitations',
          status.limitations.map(text => [undefined, text]),
        ),
      );
    });
  }

  return live(load, render, signal);
}

/** The server gives the verdict. One of an earlier release gives none, which must not look good. */
function headline({ verdict: given, reason }) {
  const { level, title, detail } = given ?? { title: 'Unknown', detail: reason };
  return verdict(...(LOOKS[level] ?? ['warn', 'alert']), title, detail);
}

const differingKeys = status =>
  (status.is_surveying || status.has_more_differing ? atLeast : count)(status.differing, 'key');

function totals(status, time) {
  const point = !status.is_disabled && status.recovery_point && new Date(status.recovery_point),
    lag = point && (Date.parse(time) - +point) / 1000;
  const notes = [
    (status.is_counted || status.pending > 0) && bytes(status.pending_bytes),
    status.rechecks > 0 && count(status.rechecks, 'recheck'),
    status.scanned > 0 && `${number(status.scanned)} scanned`,
  ];
  return figures(
    point
      ? ['Recovery point', lag < 1 ? 'Now' : `${duration(lag)} ago`, moment(point)]
      : ['Recovery point', 'Unknown', undefined, 'warn'],
    ['Backlog', (status.is_counted ? count : atLeast)(status.pending, 'change'), notes.filter(Boolean).join(', ')],
    ['Failed', count(status.failed, 'change'), undefined, status.failed > 0 ? 'bad' : ''],
    [
      'Differing',
      status.is_disabled ? 'Unknown' : differingKeys(status),
      undefined,
      status.differing > 0 ? 'warn' : '',
    ],
    ['Left out', count(status.left_out, 'version'), undefined, status.left_out > 0 ? 'warn' : ''],
    status.duplicates > 0 && [
      'Duplicates',
      count(status.duplicates, 'version'),
      'Surplus copies at the destination',
      'warn',
    ],
  );
}

const failure = ({ key, version_id: version, operation, reason, attempts, retry_at: retryAt }) => [
  visible(key),
  reason,
  [
    `${{ delete: 'Deletion of version', recheck: 'Recheck of version' }[operation] ?? 'Version'} ${version}`,
    count(attempts, 'attempt'),
    retryAt && `next ${moment(new Date(retryAt))}`,
  ]
    .filter(Boolean)
    .join(' · '),
];

/** Lists [title, text, note] entries under a heading. Returns false if there are none. */
const list = (title, entries) =>
  entries.length > 0 && [
    h('h3', { class: 'divider' }, title),
    h(
      'ul',
      { class: 'reasons', 'aria-label': title },
      entries.map(([name, text, note]) =>
        h('li', {}, name && h('b', {}, name), h('p', {}, text), note && h('p', { class: 'hint' }, note)),
      ),
    ),
  ];
