// The cluster's problems and the state of each node.
import { fill, h } from '../lib/dom.js';
import { explain } from '../lib/errors.js';
import { bytes, count, duration, number } from '../lib/format.js';
import { badge, facts, group, nothing, panels } from '../panels/panels.js';

const REFRESH_MS = 5000;
const ROLES = {
  leader: ['Leader', 'good'],
  follower: ['Follower', 'good'],
  learner: ['Joining'],
  expected: ['Not started'],
  unreachable: ['Unreachable', 'bad'],
};

export async function cluster({ admin, signal }) {
  const load = () => admin('GET', '/admin/cluster/status', { signal });
  const view = panels();
  const show = status => fill(view, summary(status), status.nodes.map(node));
  try {
    show(await load());
  } catch (e) {
    if (e.status !== 404) throw e;
    return nothing('server', 'Not a cluster', 'Set cluster.enabled in the configuration to replicate this store across several nodes.');
  }

  // An outdated "Safe to stop" is dangerous, so an error replaces the last status.
  let timer = setTimeout(async function refresh() {
    await load().then(show, e => fill(view, h('p', { class: 'fault', role: 'alert' }, explain(e))));
    if (!signal.aborted) timer = setTimeout(refresh, REFRESH_MS);
  }, REFRESH_MS);
  signal.addEventListener('abort', () => clearTimeout(timer));
  return view;
}

const summary = status => [
  group(
    'Cluster',
    facts([
      ['Status', status.is_degraded ? badge('Degraded', 'bad') : badge('Healthy', 'good')],
      ['Quorum', status.has_quorum ? 'Yes' : badge('No', 'bad')],
      ['Leader', status.leader_id],
      ['Members', number(status.nodes.length)],
      ['Under-replicated', underReplicated(status)],
    ]),
  ),
  messages('Problems', status.problems),
  messages('Warnings', status.warnings),
];

function underReplicated({ under_replicated_blobs: blobs, under_replicated_bytes: size }) {
  if (blobs > 0) return badge(`${count(blobs, 'blob')}, ${bytes(size)}`, 'bad');
  return blobs === 0 ? 'None' : undefined;
}

const messages = (title, all) => all.length > 0 && group(title, h('ul', { class: 'messages' }, all.map(text => h('li', {}, text))));

function node({ id, addr, zone, state, safe_to_stop: isSafe, health }) {
  const optional = (value, format) => (value === null || value === undefined ? undefined : format(value));
  return group(
    `Node ${id || addr}`,
    facts([
      ['Role', badge(...(ROLES[state] ?? [state]))],
      ['Address', addr],
      ['Zone', zone],
      ['Safe to stop', isSafe ? 'Yes' : badge('No', 'bad')],
      ['Metadata lag', optional(health?.metadata_lag, lag => count(lag, 'commit'))],
      ['Free space', optional(health?.free_bytes, bytes)],
      ['Replicas', optional(health?.replicas, replicaState)],
      ['Repaired since startup', optional(health?.replicas?.repaired, number)],
      ['Last scrub', optional(health?.replicas, r => (r.last_scrubbed ? `${duration(r.scrub_age_seconds)} ago` : 'Never'))],
    ]),
  );
}

function replicaState(replicas) {
  const faults = ['missing', 'corrupt', 'lost'].filter(kind => replicas[kind] > 0).map(kind => `${number(replicas[kind])} ${kind}`);
  if (faults.length > 0) return badge(faults.join(', '), 'bad');
  return replicas.is_repairing ? 'Checking' : 'Complete';
}
