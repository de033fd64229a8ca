// Polls the server's metrics while the page is open, converts counters to rates, and keeps one hour of samples.
const HOUR = 3600_000,
  SOON = 1000,
  OFTEN = 5000,
  QUICK = 10,
  SPAN = 8000;

// Rates are averaged over the last few polls to smooth out individual requests.
const looks = [],
  kept = [],
  listeners = new Set();
let timer;

const sum = (series = [], fits = () => true) => series.reduce((all, s) => all + (fits(s.labels) ? s.value : 0), 0);
const status = first => labels => labels.includes(`status="${first}`);

function read({ metrics }, state) {
  const requests = metrics.bleepstore_http_requests_total,
    times = metrics.bleepstore_http_request_duration_seconds ?? [],
    bounds = times[0]?.bounds ?? [];
  return {
    at: Date.now(),
    bounds,
    requests: sum(requests),
    refused: sum(requests, status(4)),
    failed: sum(requests, status(5)),
    received: sum(metrics.bleepstore_bytes_received_total),
    sent: sum(metrics.bleepstore_bytes_sent_total),
    counts: Array.from({ length: bounds.length + 1 }, (_, i) => times.reduce((all, s) => all + (s.counts?.[i] ?? 0), 0)),
    stored: state.bytes,
    free: state.storage.free_bytes,
    objects: state.objects,
  };
}

/** Estimates a latency quantile from histogram buckets. Returns undefined if there were no requests. */
function quantile(bounds, counts, share) {
  const total = counts.reduce((a, b) => a + b, 0);
  if (!total) return undefined;
  for (let i = 0, seen = 0; i < counts.length; i++) {
    if (seen + counts[i] >= share * total) {
      const from = bounds[i - 1] ?? 0,
        to = bounds[i] ?? bounds.at(-1);
      return from + ((to - from) * (share * total - seen)) / counts[i];
    }
    seen += counts[i];
  }
  return undefined;
}

function rates(now, then) {
  // A counter that decreased was reset by a server restart.
  const seconds = (now.at - then.at) / 1000,
    grown = (a, b) => (a >= b ? a - b : a),
    rate = name => grown(now[name], then[name]) / seconds;
  const counts = now.counts.map((n, i) => grown(n, then.counts[i] ?? 0));
  return {
    at: now.at,
    requests: rate('requests'),
    refused: rate('refused'),
    failed: rate('failed'),
    received: rate('received'),
    sent: rate('sent'),
    half: quantile(now.bounds, counts, 0.5),
    most: quantile(now.bounds, counts, 0.95),
    stored: now.stored,
    free: now.free,
    objects: now.objects,
  };
}

async function look(admin) {
  try {
    const [metrics, state] = await Promise.all([admin('GET', '/admin/metrics'), admin('GET', '/admin/status')]),
      now = read(metrics, state);
    while (looks.length > 1 && now.at - looks[0].at > SPAN) looks.shift();
    if (looks.length) kept.push(rates(now, looks[0]));
    looks.push(now);
    while (kept.length && kept[0].at < Date.now() - HOUR) kept.shift();
    for (const listener of listeners) listener(kept);
  } catch (e) {
    for (const listener of listeners) listener(kept, e);
  }
  timer = setTimeout(() => look(admin), kept.length < QUICK ? SOON : OFTEN);
}

/** Calls the listener with all samples after each poll. If the poll failed, the error is the second argument. */
export function watch(admin, signal, listener) {
  listeners.add(listener);
  signal.addEventListener('abort', () => listeners.delete(listener));
  if (timer === undefined) {
    timer = 0;
    look(admin);
  } else listener(kept);
}
