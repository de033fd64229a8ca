// Event targets, pending events and dead letters.
import { confirm } from '../lib/dialogs.js';
import { count, date, number, visible } from '../lib/format.js';
import { badge, entries, group, line, nothing, panels } from '../panels/panels.js';

const LETTERS = '/admin/events/dead-letters';

const targetOf = event => event.target.split('/')[0];

function badgeOf(fault, stuck) {
  if (fault) return badge('Unavailable', 'bad');
  return stuck ? badge('Stuck events', 'warn') : badge('Ready', 'good');
}

export async function events({ admin, session, signal }) {
  const { targets } = await admin('GET', '/admin/events', { signal });
  if (targets.length === 0)
    return nothing(
      'server',
      'No event targets',
      'Add a broker, such as Redis or RabbitMQ, to the queue section of the configuration to enable bucket notifications.',
    );

  const target = ({ name }) =>
    line(name, signal, async () => {
      const status = await admin('GET', '/admin/events', { signal }),
        { delivered, refused, fault } = status.targets.find(t => t.name === name),
        stuck = status.stuck?.find(event => targetOf(event) === name);
      return {
        badge: badgeOf(fault, stuck),
        text: [
          fault,
          stuck &&
            `An event for ${stuck.bucket}/${visible(stuck.key)} has been failing since ${date(stuck.failing_since)}: ${stuck.reason}`,
          stuck && 'To list the stuck events, run "bleepstore events show".',
          `${count(delivered, 'event')} delivered since startup${refused ? `, ${count(refused, 'rejection')}` : ''}`,
        ].filter(Boolean),
      };
    });
  const waiting = line('Pending', signal, async () => {
    const { pending, oldest_at: oldest, is_full: isFull } = await admin('GET', '/admin/events', { signal });
    return {
      badge: isFull && badge('Full', 'bad'),
      text: [
        pending ? `${count(pending, 'event')}, oldest from ${date(oldest)}` : 'None',
        isFull && 'Writes that produce events are rejected while the queue is full.',
      ].filter(Boolean),
    };
  });
  let pages = 1;
  const showMore = async () => {
    pages++;
    await refused.draw();
  };
  const refused = line('Dead letters', signal, async changed => {
    const letters = [];
    let next;
    for (let loaded = 0; loaded === 0 || (next && loaded < pages); loaded++) {
      const page = await admin('GET', LETTERS, { query: { after: next }, signal });
      letters.push(...page.dead_letters);
      next = page.next;
    }
    const again = letter =>
      admin('POST', `${LETTERS}/resend`, { query: letter ? { letter } : { all: true }, body: '' });
    const drop = letter => admin('DELETE', LETTERS, { query: letter ? { letter } : { all: true } });
    const askDrop = letter =>
      confirm({
        title: letter ? 'Drop this dead letter?' : 'Drop all dead letters?',
        text: `${letter ? 'This event' : 'These events'} will never be delivered.`,
        action: 'Drop',
        send: () => drop(letter),
      });
    return {
      badge: letters.length > 0 && badge('Undelivered', 'warn'),
      text: letters.length ? `${number(letters.length)}${next ? ' and more' : ''}` : 'None',
      actions: [
        letters.length > 0 && session.has('operate') && ['Resend', async () => (await again()).taken > 0],
        next && ['Show more', showMore],
      ],
      others: [letters.length > 0 && session.has('server') && ['Drop all', 'trash', () => askDrop(), 'danger']],
      more:
        letters.length > 0 &&
        entries(
          letters.map(l => ({
            title: `${l.type} · ${l.bucket}${l.key && `/${l.key}`}`,
            text: [`${date(l.time)}, for ${targetOf(l)}: ${l.reason}`],
            actions: [
              session.has('operate') && ['Resend', 'history', async () => (await again(l.letter)).taken > 0],
              session.has('server') && ['Drop', 'trash', () => askDrop(l.letter)],
            ],
          })),
          changed,
        ),
    };
  });
  return panels(group('Brokers', targets.map(target)), group('Events', waiting, refused));
}
