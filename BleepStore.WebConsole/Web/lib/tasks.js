// Background uploads, copies and deletes that continue across navigation. A tray shows each task's progress and a stop button.
import { button, fill, h, icon, tool } from './dom.js';
import { explain, isAbort } from './errors.js';
import { count, duration, number, visible } from './format.js';

const tasks = [],
  list = h('ul'),
  title = h('h2'),
  clear = tool('Close', 'close', () => {
    tasks.splice(0, tasks.length, ...tasks.filter(isBusy));
    draw();
  });
const fold = tool(
  'Show less',
  'down',
  () => {
    const isFolded = tray.classList.toggle('folded');
    fold.setAttribute('aria-expanded', String(!isFolded));
  },
  { 'aria-expanded': 'true' },
);
const tray = h(
  'section',
  { class: 'tray', 'aria-label': 'Progress', hidden: true },
  h('header', {}, title, fold, clear),
  list,
);
const told = h('div', { class: 'unseen', role: 'status' });
let isDrawn = true,
  leaving;
const LEAVES_AFTER = 20_000,
  MOST_FAULTS = 100;

const isBusy = task => task.state === 'running';
export const hasRunningTasks = () => tasks.some(isBusy);

/** Returns the tray elements to add to the layout. */
export const place = () => [tray, told];

/**
 * Runs a background task.
 * @param title  the label in the tray
 * @param work   async task => completion message. The function should observe `task.signal`, and can use:
 *               `task.progress(done, total)` and `task.say(text)` to report progress;
 *               `task.waits(text)` to explain a stall;
 *               `task.faults` to record failures as [name, reason], and `task.retry` to offer a retry;
 *               `task.unfinished` to say how far it got, if it throws;
 *               `task.leave()` to remove the task from the tray.
 */
export function run(title, picture, work) {
  const stop = new AbortController();
  const task = {
    title: visible(title),
    picture,
    state: 'running',
    done: 0,
    total: 0,
    text: '',
    faults: [],
    signal: stop.signal,
    began: performance.now(),
    cancel: () => stop.abort(),
    progress(done, total = task.total) {
      Object.assign(task, { done, total, isWaiting: false });
      changed();
    },
    say(text) {
      task.text = text;
      changed();
    },
    waits(text) {
      Object.assign(task, { text, isWaiting: true });
      changed();
    },
    /** Reports a failure that became known only after the task had ended. */
    failsLate(error) {
      Object.assign(task, { state: 'failed', text: explain(error) });
      if (!tasks.includes(task)) tasks.unshift(task);
      told.textContent = `${task.title}: ${task.text}`;
      changed();
    },
    leave() {
      tasks.splice(tasks.indexOf(task), 1);
      changed();
    },
  };
  tasks.unshift(task);
  tray.classList.remove('folded');
  changed();
  task.finished = (async () => {
    try {
      const text = await work(task);
      task.state = task.faults.length ? 'failed' : 'done';
      task.text = text ?? '';
    } catch (e) {
      task.state = isAbort(e) ? 'stopped' : 'failed';
      task.text = [isAbort(e) ? 'Stopped.' : explain(e), task.unfinished].filter(Boolean).join(' ');
    }
    told.textContent = `${task.title}: ${task.text}`;
    changed();
    return task;
  })();
  return task;
}

function changed() {
  if (!isDrawn) return;
  isDrawn = false;
  setTimeout(draw, 120);
}

function draw() {
  isDrawn = true;
  const busy = tasks.filter(isBusy).length;
  tray.hidden = tasks.length === 0;
  const failed = tasks.filter(t => t.state === 'failed' || t.faults.length > 0).length;
  title.textContent = busy
    ? `${busy} running`
    : failed
      ? `${count(failed, 'task')} had errors`
      : tasks.some(t => t.state === 'stopped')
        ? 'Stopped'
        : 'Done';
  clear.hidden = busy > 0;

  // Hide the tray after a delay if no task failed or can be finished.
  clearTimeout(leaving);
  if (!busy && tasks.length && !failed && !tasks.some(t => t.state === 'stopped' && t.retry))
    leaving = setTimeout(() => {
      if (!tray.matches(':hover, :focus-within')) {
        tasks.length = 0;
        draw();
      }
    }, LEAVES_AFTER);

  // Reuse elements so that buttons keep their position and focus.
  const wanted = tasks.slice(0, 50);
  for (const task of wanted) line(task);
  const lines = wanted.map(t => t.line);
  if (lines.length !== list.childElementCount || lines.some((l, i) => list.children[i] !== l))
    list.replaceChildren(...lines);
}

function line(task) {
  if (!task.line) {
    task.parts = {
      picture: h('span'),
      text: h('p'),
      bar: h('progress', { 'aria-label': task.title, max: 1 }),
      act: h('span', { class: 'acts' }),
      faults: h('div'),
    };
    const { picture, text, bar, act, faults } = task.parts;
    task.line = h(
      'li',
      {},
      picture,
      h('div', {}, h('strong', { title: task.title }, task.title), bar, text, faults),
      act,
    );
  }
  if (task.drawn === task.state && task.state !== 'running') return;
  const { picture, text, bar, act, faults } = task.parts,
    seconds = (performance.now() - task.began) / 1000;
  if (task.drawn !== task.state) {
    task.line.className = task.state;
    fill(picture, icon({ done: 'check', failed: 'alert', stopped: 'close' }[task.state] ?? task.picture));
    fill(
      act,
      isBusy(task)
        ? tool(`Stop: ${task.title}`, 'close', task.cancel)
        : task.retry &&
            task.state !== 'done' &&
            button('Try again', () => {
              const { retry } = task;
              task.retry = undefined;
              tasks.splice(tasks.indexOf(task), 1);
              retry();
            }),
    );
    bar.hidden = !isBusy(task);
    fill(
      faults,
      task.faults.length > 0 &&
        h(
          'details',
          { open: faults.querySelector('details')?.open },
          h('summary', {}, `${number(task.faults.length)} failed`),
          h(
            'ul',
            {},
            task.faults
              .slice(0, MOST_FAULTS)
              .map(([name, reason]) => h('li', {}, h('b', {}, visible(name)), ' ', reason)),
            task.faults.length > MOST_FAULTS &&
              h('li', { class: 'soft' }, `And ${number(task.faults.length - MOST_FAULTS)} more.`),
          ),
        ),
    );
    task.drawn = task.state;
  }
  if (task.total) bar.value = task.done / task.total;
  else bar.removeAttribute('value');
  const left =
    !task.isWaiting && task.done > 0 && seconds > 2 && task.total > task.done
      ? `, ${duration(((task.total - task.done) * seconds) / task.done)} left`
      : '';
  text.textContent = isBusy(task) ? `${task.text}${left}` : task.text;
}

function confirmLeaving(e) {
  if (hasRunningTasks()) e.preventDefault();
}
addEventListener('beforeunload', confirmLeaving);

/** Lets the page unload without a question, although tasks are running. */
export const abandonTasks = () => removeEventListener('beforeunload', confirmLeaving);
