// The server's health, capacity, redundancy and backlogs: the same summary as "bleepstore status".
import { h, icon } from '../lib/dom.js';
import { bytes, count, date, duration, number } from '../lib/format.js';
import { href } from '../lib/router.js';
import { facts, group } from '../panels/panels.js';
import { capacity, figures, live, lookOf, verdict } from './overview.js';

const HEALTH = {
  healthy: ['good', 'check', 'Healthy', 'No server reports a problem.'],
  degraded: ['warn', 'alert', 'Degraded', 'The server is running, but it needs attention.'],
  unavailable: ['bad', 'alert', 'Unavailable', 'The server is not ready for requests.'],
};

/** Returns the findings, worst first. During an upgrade, a server of release 0.4.0 can respond, which sends only texts. */
const findingsOf = ({ findings, problems, warnings }) =>
  findings ?? [
    ...problems.map(message => ({ severity: 'error', servers: [], message })),
    ...warnings.map(message => ({ severity: 'warning', servers: [], message })),
  ];

export const state = ({ admin, signal }) =>
  live(() => admin('GET', '/admin/overview', { signal }), render, signal, 5000);

const tierFigure = tier => [
  tier.problem ? `${tier.name} (unavailable)` : tier.name,
  bytes(tier.bytes),
  `${count(tier.versions, 'version')}, ${tier.backlog_versions ? `${number(tier.backlog_versions)} more due (${bytes(tier.backlog_bytes)})` : 'no backlog'}`,
  tier.problem ? 'bad' : '',
];

/** Lists findings with their next actions. Returns false if there are none. */
function findings(title, all, look, namesServers) {
  const item = ({ servers, message, action }) =>
    h(
      'li',
      {},
      icon('alert'),
      h(
        'div',
        {},
        h('p', {}, namesServers && servers.length > 0 && h('strong', {}, `${servers.join(', ')}: `), message),
        action && h('p', { class: 'soft' }, action.text),
      ),
    );
  return all.length > 0 && group(title, h('ul', { class: `messages ${look}` }, all.map(item)));
}

function render(overview) {
  const { server, redundancy, backlog, disks, cluster } = overview;
  const all = findingsOf(overview),
    problems = all.filter(finding => finding.severity !== 'warning'),
    warnings = all.filter(finding => finding.severity === 'warning'),
    namesServers = overview.servers?.length > 1;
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
    findings('Problems', problems, 'bad', namesServers),
    findings('Warnings', warnings, 'warn', namesServers),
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
