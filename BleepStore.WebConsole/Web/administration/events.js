// Event targets, pending events and dead letters.
import { confirm } from '../lib/dialogs.js';
import { count, date, number } from '../lib/format.js';
import { badge, entries, group, line, nothing, panels } from '../panels/panels.js';

const LETTERS = '/admin/events/dead-letters';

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
      const { delivered, refused, fault } = (await admin('GET', '/admin/events', { signal })).targets.find(
        t => t.name === name,
      );
      return {
        badge: fault ? badge('Unavailable', 'bad') : badge('Ready', 'good'),
        text: [
          fault,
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
    return {
      text: letters.length ? `${number(letters.length)}${next ? ' and more' : ''}` : 'None',
      actions: [
        letters.length > 0 && session.has('operate') && ['Resend', async () => (await again()).taken > 0],
        next && ['Show more', showMore],
      ],
      others: [
        letters.length > 0 &&
          session.has('server') && [
            'Drop all',
            'trash',
            () =>
              confirm({
                title: 'Drop all dead letters?',
                text: 'These events will never be delivered.',
                action: 'Drop',
                send: () => drop(),
              }),
            'danger',
          ],
      ],
      more:
        letters.length > 0 &&
        entries(
          letters.map(l => ({
            title: `${l.type} · ${l.bucket}${l.key && `/${l.key}`}`,
            text: [`${date(l.time)}, for ${l.target.split('/')[0]}: ${l.reason}`],
            actions: [
              session.has('operate') && ['Resend', 'history', async () => (await again(l.letter)).taken > 0],
              session.has('server') && ['Drop', 'trash', async () => (await drop(l.letter)).taken > 0],
            ],
          })),
          changed,
        ),
    };
  });
  return panels(group('Brokers', targets.map(target)), group('Events', waiting, refused));
}
