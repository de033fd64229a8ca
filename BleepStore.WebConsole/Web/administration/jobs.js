// The state of each background job of this server and of the maintenance leader.
import { h } from '../lib/dom.js';
import { count, date, number } from '../lib/format.js';
import { badge } from '../panels/panels.js';
import { live, verdict } from './overview.js';

// Worst first.
const STATES = {
  stalled: ['Stalled', 'bad'],
  failing: ['Failing', 'bad'],
  retrying: ['Retrying'],
  ok: ['OK', 'good'],
  paused: ['Paused'],
  standby: ['Standby'],
};

const isDegraded = job => job.state === 'failing' || job.state === 'stalled';

export const jobs = ({ admin, signal }) => live(() => admin('GET', '/admin/jobs', { signal }), render, signal, 5000);

function render({ jobs: all }) {
  const degraded = all.filter(isDegraded).length, rank = job => Object.keys(STATES).indexOf(job.state);
  const note = all.some(job => job.state === 'standby') && 'Jobs on standby run on another server, the maintenance leader.';
  return [
    h('section', { class: 'lines', 'aria-label': 'Background jobs' },
      degraded > 0 ? verdict('warn', 'alert', `${count(degraded, 'job needs', 'jobs need')} attention`, note) : verdict('good', 'check', 'No job keeps failing', note)),
    h('div', { class: 'lines table jobs' }, h('table', {},
      h('thead', {}, h('tr', {}, ['Job', 'State', 'Last success', 'Consecutive failures', 'Last error'].map(title => h('th', { scope: 'col' }, title)))),
      h('tbody', {}, [...all].sort((a, b) => rank(a) - rank(b)).map(row)))),
  ];
}

const row = job =>
  h('tr', {},
    h('th', { scope: 'row' }, h('code', {}, job.name), job.server && h('span', { class: 'soft' }, ` on ${job.server}`)),
    h('td', {}, badge(...(STATES[job.state] ?? [job.state]))),
    h('td', { 'data-label': 'Last success' }, date(job.last_success) || h('span', { class: 'soft' }, 'None yet')),
    h('td', { 'data-label': 'Consecutive failures' }, number(job.consecutive_failures), job.failed_items > 0 && ` (${count(job.failed_items, 'failed item')})`),
    h('td', { 'data-label': 'Last error' }, job.last_error === null ? h('span', { class: 'soft' }, 'None') : `${date(job.last_failure)}: ${job.last_error}`));
