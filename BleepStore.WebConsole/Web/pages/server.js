// The server administration page.
import { cluster } from '../administration/cluster.js';
import { disks } from '../administration/disks.js';
import { events } from '../administration/events.js';
import { jobs } from '../administration/jobs.js';
import { withKey } from '../administration/key.js';
import { metrics } from '../administration/metrics.js';
import { backups, checks, configuration } from '../administration/server.js';
import { state } from '../administration/status.js';
import { style } from '../lib/dom.js';
import { heading } from '../lib/page.js';
import { href } from '../lib/router.js';
import { parts } from '../panels/panels.js';

style('administration/server.css');

const all = {
  '': ['Status', state],
  disks: ['Disks', disks],
  cluster: ['Cluster', cluster],
  metrics: ['Metrics', metrics],
  jobs: ['Jobs', jobs],
  checks: ['Checks', checks],
  backups: ['Backups', backups],
  events: ['Events', events],
  configuration: ['Configuration', configuration],
};
const partOf = part => (Object.hasOwn(all, part) ? part : '');

export const page = {
  route: 'server/*part',
  title: ({ part }) => (partOf(part) ? `Server ${all[part][0].toLowerCase()}` : 'Server'),
  menu: { order: 50, icon: 'server', label: 'Server' },
  needs: 'view',

  render: context =>
    withKey(context, async () => {
      const chosen = partOf(context.params.part),
        view = await all[chosen][1](context);
      const links = Object.entries(all).map(([part, [label]]) => [
        label,
        href('server/*part', { part }),
        part === chosen,
      ]);
      return [heading({ crumbs: [['Server']] }), parts('Server sections', links), view];
    }),
};
