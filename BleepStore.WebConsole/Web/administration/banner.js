// Tells the server's administrator about the worst problem of the status on every page.
import { fill, h, icon } from '../lib/dom.js';
import { href } from '../lib/router.js';
import { adminRequest } from '../lib/session.js';

const INTERVAL = 10_000,
  TIMEOUT = 20_000;

/** Returns the findings, worst first. During an upgrade, a server of release 0.4.0 can respond, which sends only texts. */
export const findingsOf = ({ findings, problems, warnings }) =>
  findings ?? [
    ...problems.map(message => ({ severity: 'error', servers: [], message })),
    ...warnings.map(message => ({ severity: 'warning', servers: [], message })),
  ];

async function listProblems(session) {
  const signal = AbortSignal.timeout(TIMEOUT),
    overview = await adminRequest(await session.signingKey(), 'GET', '/admin/overview', { signal });
  const where = servers => (overview.servers?.length > 1 && servers.length > 0 ? `${servers.join(', ')}: ` : '');
  return findingsOf(overview)
    .filter(finding => finding.severity !== 'warning')
    .map(({ servers, message }) => where(servers) + message);
}

async function listFailingChecks() {
  const { checks = {} } = await (await fetch('health', { signal: AbortSignal.timeout(TIMEOUT) })).json();
  return Object.entries(checks)
    .filter(([, check]) => check.status !== 'ok')
    .map(([name, check]) => check.message ?? `The ${name} check is failing.`);
}

// The health checks need neither the secret key, which a reload forgets, nor the database.
async function findProblem(session) {
  try {
    const [worst] = await (session.hasLongTermKey
      ? listProblems(session).catch(listFailingChecks)
      : listFailingChecks());
    return worst && ['The server needs attention.', worst];
  } catch {
    return ['The server is not responding.'];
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
      state = `${problem} ${isDetailed}`;
    if (state === shown) return;
    shown = state;
    element.hidden = !problem;
    fill(
      element,
      problem && [
        icon('alert'),
        h('p', {}, h('strong', {}, problem[0]), isDetailed && [' ', problem[1]]),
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
