// Says which servers the page is watching, and which requests it has missed.
import { fill, h, icon } from '../lib/dom.js';
import { count, visible } from '../lib/format.js';

const clock = new Intl.DateTimeFormat(navigator.languages, { timeStyle: 'medium' });
const MAX_GAPS = 3;

export function coverage() {
  const element = h('div', { class: 'coverage', role: 'status' });

  // Maps each server to the reason that its requests are missing, or to undefined.
  const servers = new Map(),
    gaps = [];
  let outage,
    listFailure,
    dropped = 0,
    drawn;

  function noteGap(text) {
    gaps.unshift(text);
    gaps.length = Math.min(gaps.length, MAX_GAPS);
  }

  function apply({ event, server, message, count: entries }) {
    const now = clock.format(Date.now());
    if (event === 'watching' || event === 'joined') servers.set(server, undefined);
    if (event === 'joined') noteGap(`The requests of ${server} are included since ${now}.`);
    if (event === 'missing') servers.set(server, message);
    if (event === 'left' && servers.delete(server)) noteGap(`${server} left the store at ${now}.`);
    if (event === 'dropped') dropped += entries;
    if (event === 'list_failed') listFailure = message;
    if (event === 'list_recovered') listFailure = undefined;
  }

  function describe(isPaused, watched) {
    if (outage) return ['bad', outage.isFinal ? 'Stopped' : 'Reconnecting', ''];
    if (!servers.size) return ['', 'Connecting', ''];
    const text = `Watching ${watched < servers.size ? `${watched} of ` : ''}${count(servers.size, 'server')}`;
    return isPaused ? ['', 'Paused', text] : [watched < servers.size || listFailure ? 'warn' : 'good', 'Live', text];
  }

  return {
    element,
    add(line) {
      if (line.type === 'disconnected') {
        outage = { ...line, since: outage?.since ?? Date.now() };
        servers.clear();
        listFailure = undefined;
        return;
      }
      if (outage)
        noteGap(
          `Requests from ${clock.format(outage.since)} to ${clock.format(Date.now())} may be missing, because the page was not connected.`,
        );
      outage = undefined;
      if (line.type === 'notice') apply(line);
    },
    draw(isPaused) {
      const missing = [...servers.values()].filter(Boolean),
        [look, state, text] = describe(isPaused, servers.size - missing.length);
      const lost = dropped > 0 && `${count(dropped, 'request')} arrived too fast to be shown or charted. Use a filter.`;
      const warnings = [outage?.message, listFailure, ...missing, lost, ...gaps].filter(Boolean).map(visible);

      // Screen readers announce every change.
      const content = JSON.stringify([state, look, text, warnings]);
      if (content === drawn) return;
      drawn = content;
      fill(
        element,
        h('p', {}, h('b', { class: `badge ${look}` }, state), h('span', { class: 'soft' }, text)),
        warnings.length > 0 &&
          h(
            'ul',
            { class: 'messages warn' },
            warnings.map(warning => h('li', {}, icon('alert'), h('span', {}, warning))),
          ),
      );
    },
  };
}
