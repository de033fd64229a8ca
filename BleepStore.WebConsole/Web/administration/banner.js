// Tells the server's administrator about the worst finding of the status: a problem on every page, and a warning on the first page.
import { fill, h, icon } from '../lib/dom.js';
import { href, match } from '../lib/router.js';
import { adminRequest } from '../lib/session.js';
import { problemsOf } from './problems.js';

const INTERVAL = 10_000,
  TIMEOUT = 20_000;

async function listFindings(session) {
  // Each rejected request would be logged as a failed sign-in.
  if (session.secondsLeft <= 0) return listFailingChecks();
  const signal = AbortSignal.timeout(TIMEOUT),
    { findings, server_count } = await adminRequest(session.currentKeys, 'GET', '/admin/findings', { signal });
  return problemsOf(findings, server_count > 1).map(({ isWarning, causes }) => ({
    isWarning,
    text: causes.length > 1 ? `${causes[0]} (and ${causes.length - 1} similar)` : causes[0],
  }));
}

async function listFailingChecks() {
  const { checks = {} } = await (await fetch('health', { signal: AbortSignal.timeout(TIMEOUT) })).json();
  return Object.entries(checks)
    .filter(([, check]) => check.status !== 'ok')
    .map(([name, check]) => ({ isWarning: false, text: check.message ?? `The ${name} check is failing.` }));
}

// A signature cannot be verified while the database is down, but the health checks need none.
async function findProblem(session) {
  try {
    const [worst, ...others] = await listFindings(session).catch(listFailingChecks);
    return (
      worst && {
        isWarning: worst.isWarning,
        title: worst.isWarning ? 'Warning:' : 'The server needs attention.',
        text: others.length > 0 ? `${worst.text} (${others.length} more in the status)` : worst.text,
      }
    );
  } catch {
    return { title: 'The server is not responding.' };
  }
}

export function healthBanner(session) {
  const element = h('section', {
    class: 'banner health',
    'aria-label': 'Server problem',
    'aria-live': 'polite',
    hidden: true,
  });
  let problem,
    shown,
    isLoading = false;
  const draw = () => {
    // The server's own pages show the details.
    const isDetailed = !location.hash.startsWith(href('server/*part', { part: '' })),
      isVisible = !!problem && (!problem.isWarning || !!match('buckets', location.hash)),
      state = JSON.stringify([problem, isDetailed, isVisible]);
    if (state === shown) return;
    shown = state;
    element.hidden = !isVisible;
    element.classList.toggle('mild', !!problem?.isWarning);
    fill(
      element,
      isVisible && [
        icon('alert'),
        h('p', {}, h('strong', {}, problem.title), isDetailed && [' ', problem.text]),
        h('a', { href: href('server/*part', { part: '' }) }, 'View status'),
      ],
    );
  };
  const load = async () => {
    if (isLoading || document.hidden) return;
    isLoading = true;
    problem = await findProblem(session);
    isLoading = false;
    draw();
  };
  setInterval(load, INTERVAL);
  document.addEventListener('visibilitychange', load);
  addEventListener('hashchange', draw);
  load();
  return element;
}
