// Starts, monitors and stops a server job. Buttons are reused across updates so that they keep their position and focus.
import { button, fill, h } from '../lib/dom.js';
import { explain, isAbort } from '../lib/errors.js';
import { bytes, count, date, number } from '../lib/format.js';
import { attempt } from '../lib/notices.js';
import { badge } from '../panels/panels.js';

const OFTEN = 1000,
  RETRY_DELAY = 2000,
  SHOWN = 200;
const looks = {
  running: ['Running', ''],
  intact: ['Done', 'good'],
  stopped: ['Stopped', ''],
  incomplete: ['Incomplete', 'bad'],
  damaged: ['Damage found', 'bad'],
};

/** The server gives the verdict. One of an earlier release gives none, which must not look good. */
function lookOf({ state, verdict, failure, uncovered, hasProblem }) {
  if (state === 'idle') return undefined;
  const outcome = state === 'running' ? state : verdict?.outcome;
  if (outcome === 'incomplete' && failure) return ['Failed', 'bad'];
  if (outcome === 'intact' && uncovered) return ['This server only', 'warn'];
  if (outcome === 'intact' && hasProblem) return ['Needs attention', 'bad'];
  return looks[outcome] ?? ['Unknown', 'warn'];
}

function sentence(run) {
  const seen = [run.records && count(run.records, 'object'), run.bytes_read && `${bytes(run.bytes_read)} read`]
    .filter(Boolean)
    .join(', ');
  if (run.state === 'running')
    return [
      run.phase && run.phase[0].toUpperCase() + run.phase.slice(1),
      run.share !== null && run.share !== undefined && `${number(Math.floor(run.share * 100))} %`,
      seen,
    ]
      .filter(Boolean)
      .join(' · ');
  const notes = [...(run.verdict?.notes ?? [run.failure]), run.uncovered].filter(Boolean);
  const texts = notes.map(note => note[0].toUpperCase() + note.slice(1).replace(/\.?$/, '.'));
  return [`${date(run.ended_at)}: ${[run.verdict?.summary, seen].filter(Boolean).join(', ')}.`, ...texts].join(' ');
}

const finding = f =>
  h(
    'li',
    {},
    h(
      'div',
      { class: 'words' },
      h(
        'p',
        { class: 'name' },
        f.bucket ? `${f.bucket}/${f.key ?? ''}` : (f.blob ?? f.kind),
        f.repaired && [' ', badge('Repaired', 'good')],
      ),
      h('p', { class: 'soft' }, f.detail),
    ),
  );

/**
 * @param read   async () => the job's status from the admin API, or { state: 'idle' }. `uncovered` names what only other servers can check.
 *               `hasProblem` is true if the server reports a problem that the run itself did not find
 * @param finished  called when a run that this page has seen running or has started ends
 * @param start  handles the start button; resolves to a truthy value if the job started
 */
export function job(
  /** @type {Options} */ {
    title,
    text,
    action = 'Start',
    read,
    start,
    stop,
    ended = () => undefined,
    finished,
    session,
    signal,
  },
) {
  const name = h('h3', {}, title),
    bar = h('progress', { 'aria-label': title, max: 1 }),
    state = h('p', { role: 'status' }),
    more = h('div', { class: 'more', hidden: true });
  const begin = button(
      action,
      attempt(async () => {
        // The job may have started although its response was lost, and the previous result must not pass for this run's.
        try {
          if (await start()) wasRunning = true;
        } finally {
          await draw();
        }
      }),
      { 'aria-label': `${action}: ${title}` },
    ),
    end = button(
      'Stop',
      attempt(async () => {
        await stop();
        await draw();
      }),
      { 'aria-label': `Stop: ${title}`, hidden: true },
    );
  let timer, known, wasRunning;
  async function draw() {
    clearTimeout(timer);
    let run;
    try {
      run = await read();
    } catch (e) {
      if (isAbort(e) || signal.aborted) return;
      state.textContent = explain(e);
      fill(name, title, ' ', badge('Unknown', 'warn'));
      known = undefined;
      timer = setTimeout(draw, RETRY_DELAY);
      return;
    }
    if (signal.aborted) return;
    const isRunning = run.state === 'running',
      isFocused = [begin, end].includes(document.activeElement);
    [begin.hidden, end.hidden, bar.hidden] = [isRunning, !isRunning, !isRunning];
    if (isFocused) (isRunning ? end : begin).focus();
    if (isRunning && run.share !== null && run.share !== undefined) bar.value = run.share;
    else bar.removeAttribute('value');
    const look = lookOf(run),
      words = look ? sentence(run) : (ended(run) ?? '');
    if (state.textContent !== words) state.textContent = words;
    if (known !== `${look}`) fill(name, title, look && [' ', badge(...look)]);
    known = `${look}`;
    if (wasRunning && !isRunning) finished?.();
    wasRunning = isRunning;
    const findings = run.findings ?? [];
    more.hidden = findings.length === 0;
    if (more.dataset.count !== String(findings.length)) {
      more.dataset.count = String(findings.length);
      fill(
        more,
        h('ul', { class: 'entries' }, findings.slice(0, SHOWN).map(finding)),
        findings.length > SHOWN && h('p', { class: 'soft' }, `The first ${SHOWN} are shown.`),
      );
    }
    clearTimeout(timer);
    if (isRunning) timer = setTimeout(draw, OFTEN);
  }
  signal.addEventListener('abort', () => clearTimeout(timer));
  draw();
  return h(
    'div',
    { class: 'line' },
    h(
      'div',
      { class: 'top' },
      h('div', { class: 'words' }, name, h('div', { class: 'state' }, h('p', {}, text), state), bar),
      session.has('operate') && h('div', { class: 'acts' }, begin, end),
    ),
    more,
  );
}
