// The server's health, capacity, redundancy and backlogs: the same summary as "bleepstore status".
import { h, icon } from '../lib/dom.js';
import { bytes, count, date, duration, number } from '../lib/format.js';
import { href } from '../lib/router.js';
import { facts, group } from '../panels/panels.js';
import { capacity, figures, live, lookOf, verdict } from './overview.js';
import { problemsOf } from './problems.js';

const HEALTH = {
  healthy: ['good', 'check', 'Healthy', 'No server reports a problem.'],
  degraded: ['warn', 'alert', 'Degraded', 'The server is running, but it needs attention.'],
  unavailable: ['bad', 'alert', 'Unavailable', 'The server is not ready for requests.'],
};

export const state = ({ admin, signal }) =>
  live(() => admin('GET', '/admin/overview', { signal }), render, signal, 5000);

const tierFigure = tier => [
  tier.problem ? `${tier.name} (unavailable)` : tier.name,
  bytes(tier.bytes),
  `${count(tier.versions, 'version')}, ${tier.backlog_versions ? `${number(tier.backlog_versions)} more due (${bytes(tier.backlog_bytes)})` : 'no backlog'}`,
  tier.problem ? 'bad' : '',
];

// Each poll can draw the page again.
const expanded = new Set();

const effectList = (code, effects) =>
  h(
    'details',
    { open: expanded.has(code), ontoggle: ({ target }) => (target.open ? expanded.add(code) : expanded.delete(code)) },
    h('summary', { 'data-action': `effects-${code}` }, count(effects.length, 'effect')),
    effects.map(text => h('p', { class: 'soft' }, text)),
  );

/** Lists findings with their next actions. Returns false if there are none. */
function findings(title, all, look) {
  const item = ({ code, causes, action, effects }) =>
    h(
      'li',
      {},
      icon('alert'),
      h(
        'div',
        {},
        causes.map(text => h('p', {}, text)),
        action && h('p', { class: 'soft' }, action),
        effects.length > 0 && effectList(code, effects),
      ),
    );
  return all.length > 0 && group(title, h('ul', { class: `messages ${look}` }, all.map(item)));
}

function render(overview) {
  const { server, redundancy, backlog, disks, cluster } = overview;
  const all = problemsOf(overview.findings, overview.servers.length > 1),
    problems = all.filter(problem => !problem.isWarning),
    warnings = all.filter(problem => problem.isWarning);
  const details = h('a', { href: href('server/*part', { part: 'disks' }), 'data-action': 'disks' }, 'View disks');
  const known = (value, format) => (value === null ? 'Unknown' : format(value));
  return [
    h(
      'div',
      { class: 'verdicts' },
      h('section', { class: 'lines', 'aria-label': 'Health' }, verdict(...HEALTH[overview.health])),
      redundancy &&
        h(
          'section',
          { class: 'lines', 'aria-label': 'Redundancy' },
          verdict(lookOf(redundancy), 'shield', redundancy.summary, details),
        ),
    ),
    findings('Problems', problems, 'bad'),
    findings('Warnings', warnings, 'warn'),
    capacity(overview),
    overview.tiers?.length > 0 && group('Tiers', figures(...overview.tiers.map(tierFigure))),
    group(
      'Backlogs',
      figures(
        disks?.repair && [
          'Repair queue',
          count(disks.repair.queued.blobs, 'blob'),
          disks.repair.is_counting && 'Still counting',
        ],
        ['Pending events', known(backlog.pending_events, number)],
        ['Dead letters', known(backlog.dead_letters, number), undefined, backlog.dead_letters > 0 ? 'warn' : ''],
      ),
    ),
    group(
      'Server',
      facts([
        ['Version', server.version],
        ['Uptime', server.uptime_seconds < 60 ? 'Less than a minute' : duration(server.uptime_seconds)],
        ['Region', server.region],
        ['Storage backend', server.storage],
        ['Metadata engine', server.metadata],
        ['Node', cluster?.node_id],
        ['Mode', server.read_only ? 'Read-only' : undefined],
        ['Last backup', date(server.last_backup) || 'None known'],
        ['Last scrub', date(server.last_scrub)],
        ['Scrub schedule', server.scrub_note],
      ]),
    ),
  ];
}
