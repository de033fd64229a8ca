// The latest requests, newest first.
import { open } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { bytes, count, moment, visible } from '../lib/format.js';
import { facts } from '../panels/panels.js';
import { hasFailed, requestLog } from './log.js';

const zone = new Intl.DateTimeFormat(navigator.languages, { timeZoneName: 'short' })
  .formatToParts()
  .find(part => part.type === 'timeZoneName').value;
const COLUMNS = [`Time (${zone})`, 'Status', 'Operation', 'Bucket and key', 'User', 'Size', 'Duration'];
const clock = new Intl.DateTimeFormat(navigator.languages, {
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
});
const days = new Intl.DateTimeFormat(navigator.languages, { month: 'short', day: 'numeric' });
const decimals = new Intl.NumberFormat(navigator.languages, { maximumFractionDigits: 1 });

const durationOf = ({ duration_ms: ms }) =>
  ms < 1000 ? `${decimals.format(ms)}\u00a0ms` : `${decimals.format(ms / 1000)}\u00a0s`;
const operationOf = request => visible(request.operation ?? request.method);
const errorOf = request => visible([request.error, request.reason].filter(Boolean).join(': '));

function timeOf(request) {
  const time = new Date(request.time),
    isToday = time.toDateString() === new Date().toDateString();
  return [clock.format(time), !isToday && h('small', {}, days.format(time))];
}

function showDetails(request) {
  const pairs = [
    ['Time', moment(new Date(request.time))],
    ['Status', String(request.status)],
    ['Bucket', request.bucket],
    ['Key', request.key],
    ['User', request.user],
    ['Principal', request.principal],
    ['Access key', request.access_key],
    ['Client', request.client],
    ['Host', request.host],
    ['Origin', request.origin],
    ['Requested method', request.requested_method],
    ['User agent', request.user_agent],
    ['Received', bytes(request.bytes_in)],
    ['Sent', bytes(request.bytes_out)],
    ['Duration', durationOf(request)],
    ['Server', request.server],
    ['Request ID', request.request_id],
  ];
  open(
    { title: operationOf(request), look: 'sheet' },
    h(
      'div',
      { class: 'stack' },
      hasFailed(request) && h('p', { class: 'fault' }, errorOf(request)),
      facts(pairs.map(([name, value]) => [name, value && visible(value)])),
    ),
  );
}

function rowOf(request) {
  const look = request.status >= 500 ? 'bad' : hasFailed(request) ? 'warn' : 'good';
  const resource = visible([request.bucket, request.key].filter(Boolean).join('/'));
  return h(
    'tr',
    {},
    h('td', { class: 'time' }, timeOf(request)),
    h('td', { class: 'status' }, h('b', { class: `badge ${look}` }, String(request.status))),
    h(
      'td',
      { class: 'operation' },
      h(
        'button',
        {
          type: 'button',
          'aria-haspopup': 'dialog',
          onclick: () => {
            showDetails(request);
          },
        },
        operationOf(request),
      ),
    ),
    h('td', { class: 'resource cut' }, resource),
    h('td', { class: 'user cut' }, visible(request.user ?? request.access_key ?? '–')),
    h('td', { class: 'size' }, bytes(request.bytes_in + request.bytes_out)),
    h('td', { class: 'duration' }, durationOf(request)),
    h('td', { class: 'error' }, hasFailed(request) && h('p', { class: 'fault' }, errorOf(request))),
  );
}

export function requestList() {
  const rows = h('tbody'),
    summary = h('p', { class: 'soft' });
  const head = h(
    'thead',
    {},
    h(
      'tr',
      {},
      COLUMNS.map(name => h('th', { scope: 'col' }, name)),
      h('th', { scope: 'col', class: 'unseen' }, 'Error'),
    ),
  );
  const element = h('section', { class: 'requests', 'aria-label': 'Requests' }, h('table', {}, head, rows), summary);
  const log = requestLog(),
    rowsByRequest = new WeakMap();
  let totalDrawn = 0,
    isStale = true;

  function describe() {
    if (log.total > totalDrawn) return `${count(log.total - totalDrawn, 'new request')} since you paused.`;
    if (log.total > rows.childElementCount)
      return `Showing ${rows.childElementCount} of ${count(log.total, 'request')}: the latest errors and the latest successes.`;
    return log.total ? `${count(log.total, 'request')}.` : 'Waiting for requests. They appear here as they finish.';
  }

  // A row that stays is not moved, so that it keeps the focus.
  function show(requests) {
    for (const request of requests) if (!rowsByRequest.has(request)) rowsByRequest.set(request, rowOf(request));
    const wanted = new Set(requests.map(request => rowsByRequest.get(request)));
    for (const row of [...rows.children]) if (!wanted.has(row)) row.remove();
    let next = rows.firstChild;
    for (const row of wanted) {
      if (row === next) next = row.nextSibling;
      else rows.insertBefore(row, next);
    }
  }

  return {
    element,
    add(line) {
      log.add(line);
      isStale = true;
    },
    clear: log.clear,
    filter(filter) {
      log.filter(filter);
      isStale = true;
    },
    draw(isPaused) {
      if (!isPaused && isStale) {
        show(log.latest());
        totalDrawn = log.total;
        isStale = false;
      }
      summary.textContent = describe();
    },
  };
}
