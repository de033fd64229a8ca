// Charts the traffic and errors of the busiest buckets over the last five minutes.
import { chart } from '../administration/chart.js';
import { fill, h } from '../lib/dom.js';
import { bytes, visible } from '../lib/format.js';
import { hasFailed } from './log.js';

const STEP = 2000,
  MIN_SPAN = 60_000,
  MAX_SPAN = 300_000,
  MAX_BUCKETS_PER_SAMPLE = 200;
const LOOKS = ['first', 'second', 'third', 'fourth'];
const decimals = new Intl.NumberFormat(navigator.languages, { maximumFractionDigits: 2 });
const perSecond = value => `${decimals.format(value)}/s`;
const CHARTS = [
  { title: 'Requests', measure: 'requests', format: perSecond, least: 2 },
  { title: 'Traffic', measure: 'bytes', format: value => `${bytes(value)}/s`, base: 1024, least: 2048 },
  { title: 'Errors', measure: 'errors', format: perSecond, least: 2 },
];
const zero = () => ({ requests: 0, bytes: 0, errors: 0 });

export function busiest(signal) {
  const element = h('section', { class: 'charts', 'aria-label': 'Busiest buckets' });

  // The last sample is still being counted. A sample has no totals if the page was not connected.
  let samples = [],
    isConnected = false,
    drawnAt;

  // Each chart names the buckets that lead in its own measure.
  const charts = CHARTS.map(({ measure, ...options }) => ({
    measure,
    options,
    names: undefined,
    made: undefined,
    lifetime: undefined,
  }));
  signal.addEventListener('abort', () => charts.forEach(({ lifetime }) => lifetime?.abort()));

  function advance() {
    const now = Math.floor(Date.now() / STEP) * STEP;
    if (samples.at(-1)?.at === now) return samples.at(-1);
    samples = samples.filter(sample => sample.at >= now - MAX_SPAN && sample.at < now);
    for (let at = samples.length ? samples.at(-1).at + STEP : now; at <= now; at += STEP)
      samples.push({ at, buckets: new Map(), all: isConnected ? zero() : undefined });
    return samples.at(-1);
  }

  /** Returns the names of the busiest buckets. A bucket keeps its position, and so its color, while it is among them. */
  function rank({ measure, names: shown }) {
    const totals = new Map();
    for (const sample of samples)
      for (const [name, sums] of sample.buckets)
        if (sums[measure]) totals.set(name, (totals.get(name) ?? 0) + sums[measure]);
    const top = [...totals]
        .sort((a, b) => b[1] - a[1])
        .slice(0, LOOKS.length)
        .map(([name]) => name),
      added = top.filter(name => !shown?.includes(name));
    return [...(shown ?? []).map(name => (top.includes(name) ? name : added.shift())), ...added].filter(Boolean);
  }

  function build(entry, names) {
    const { measure, options } = entry;
    entry.lifetime?.abort();
    entry.lifetime = new AbortController();
    entry.names = names;
    const of = (sample, name) => sample.buckets.get(name)?.[measure] ?? 0,
      rate = value => sample => sample.all && (value(sample) * 1000) / STEP;
    const others = sample => names.reduce((rest, name) => rest - of(sample, name), sample.all[measure]);
    const lines = names.map((name, i) => ({
      label: visible(name),
      look: LOOKS[i],
      value: rate(sample => of(sample, name)),
    }));
    entry.made = chart({
      ...options,
      averages: true,
      lines: [{ label: names.length ? 'Other' : 'All', look: 'soft', value: rate(others) }, ...lines],
      signal: entry.lifetime.signal,
    });
    fill(
      element,
      charts.map(({ made }) => made?.element),
    );
  }

  return {
    element,
    add(line) {
      const sample = advance();
      isConnected = line.type !== 'disconnected';
      if (isConnected) sample.all ??= zero();
      if (line.type !== 'request' || line.earlier) return;
      if (line.bucket && !sample.buckets.has(line.bucket) && sample.buckets.size < MAX_BUCKETS_PER_SAMPLE)
        sample.buckets.set(line.bucket, zero());
      for (const totals of [sample.all, sample.buckets.get(line.bucket)].filter(Boolean)) {
        totals.requests++;
        totals.bytes += line.bytes_in + line.bytes_out;
        if (hasFailed(line)) totals.errors++;
      }
    },
    draw(isPaused) {
      const { at } = advance();
      if (isPaused || at === drawnAt) return;
      drawnAt = at;
      for (const entry of charts) {
        const names = rank(entry);
        if (JSON.stringify(names) !== JSON.stringify(entry.names)) build(entry, names);
      }
      const finished = samples.length > 1 ? samples.slice(0, -1) : samples;
      for (const { made } of charts) made.show(finished, Math.max(MIN_SPAN, at - samples[0].at));
    },
  };
}
