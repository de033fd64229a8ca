// The Activity page: the recent errors of all servers, and their requests as they finish.
import { busiest } from '../activity/busiest.js';
import { coverage } from '../activity/coverage.js';
import { requestList } from '../activity/requests.js';
import { follow } from '../activity/stream.js';
import { withKey } from '../administration/key.js';
import { button, fill, h, style } from '../lib/dom.js';
import { check, field, input, select } from '../lib/forms.js';
import { heading } from '../lib/page.js';

style('administration/server.css');
style('activity/activity.css');

const DRAW_INTERVAL = 500;
const DURATIONS = [
  ['', 'Any'],
  ['50', '50 ms or more'],
  ['250', '250 ms or more'],
  ['1000', '1 s or more'],
  ['5000', '5 s or more'],
];

export const page = {
  route: 'activity',
  title: () => 'Activity',
  menu: { order: 45, icon: 'chart', label: 'Activity' },
  needs: 'view',
  render: context => withKey(context, () => render(context)),
};

function render({ session, signal }) {
  const bucket = input({ placeholder: 'All buckets', maxlength: 63 }),
    user = input({ placeholder: 'Name or key', maxlength: 512 });
  const duration = select(DURATIONS, ''),
    errors = input({});
  const status = h('div'),
    charts = h('div'),
    list = requestList();
  let isPaused = false,
    current,
    views = [];

  const pause = button('Pause', () => setPaused(!isPaused));
  const draw = () => {
    for (const view of views) view.draw(isPaused);
  };

  function setPaused(value) {
    isPaused = value;
    pause.lastChild.textContent = isPaused ? 'Resume' : 'Pause';
    pause.classList.toggle('main', isPaused);
    draw();
  }

  // The servers apply the filters, so a change needs a new stream. The list applies them to the rows that it already has.
  function restart() {
    current?.abort();
    current = new AbortController();
    const filter = {
      bucket: bucket.value.trim() || undefined,
      user: user.value.trim() || undefined,
      minDuration: Number(duration.value),
      isErrorsOnly: errors.checked,
    };
    const query = {
      bucket: filter.bucket,
      user: filter.user,
      slower_than: `${filter.minDuration}ms`,
      errors: String(filter.isErrorsOnly),
      earlier: 'true',
    };
    const servers = coverage(),
      buckets = busiest(current.signal),
      running = [servers, buckets, list];
    views = running;
    list.filter(filter);
    fill(status, servers.element);
    fill(charts, buckets.element);
    setPaused(false);
    follow(session, query, current.signal, line => {
      for (const view of running) view.add(line);
    });
  }

  function clear() {
    list.clear();
    restart();
  }

  signal.throwIfAborted();
  const timer = setInterval(draw, DRAW_INTERVAL);
  signal.addEventListener('abort', () => {
    clearInterval(timer);
    current.abort();
  });
  restart();
  return [
    heading({ crumbs: [['Activity']], actions: [pause, button('Clear', clear)] }),
    h(
      'div',
      { class: 'activity' },
      h(
        'div',
        { class: 'filters', role: 'group', 'aria-label': 'Filters', onchange: restart },
        field('Bucket', bucket),
        field('User', user),
        field('Duration', duration),
        check('Errors only', errors),
      ),
      status,
      h('details', {}, h('summary', {}, 'Charts of the busiest buckets'), charts),
      list.element,
    ),
  ];
}
