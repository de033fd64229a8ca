// An SVG time series chart. The legend shows the latest sample, or the one selected with the pointer or arrow keys.
import { h } from '../lib/dom.js';

const SVG = 'http://www.w3.org/2000/svg',
  HEIGHT = 150,
  LEFT = 62,
  BOTTOM = 22,
  TOP = 8,
  LINES = 2;
const clock = new Intl.DateTimeFormat(navigator.languages, { hour: '2-digit', minute: '2-digit' }),
  exact = new Intl.DateTimeFormat(navigator.languages, { timeStyle: 'long' });

function s(tag, attributes, ...children) {
  const made = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

/** Rounds a value up to a readable axis maximum. */
function round(value, base) {
  if (!(value > 0)) return 1;
  const unit = base ** Math.floor(Math.log(value) / Math.log(base)),
    rest = value / unit,
    steps = base === 10 ? [1, 2, 4, 6, 10] : [1, 2, 4, 10, 20, 40, 100, 200, 400, 1024];
  return unit * steps.find(step => rest <= step);
}

/**
 * @param lines   [{ label, look, value: sample => number or undefined }]; look is 'main', 'good', 'bad' or 'soft'
 * @param format  number => text
 * @param base    1024 for sizes
 * @param averages  the legend shows each line's average instead of its latest value
 */
export function chart({ title, lines, format, base = 10, least = 0, averages = false, signal }) {
  const now = lines.map(() => h('b', {})),
    legend = h(
      'ul',
      { class: 'legend' },
      lines.map((l, i) => h('li', { class: l.look }, h('span', {}, l.label), now[i])),
    );
  const when = h('p', { class: 'when', 'aria-live': 'polite' }),
    image = s('svg', { role: 'img', tabindex: '0', 'aria-label': title });
  const element = h('figure', { class: 'chart' }, h('figcaption', {}, h('h2', {}, title), when, legend), image);
  let samples = [],
    span = 300_000,
    chosen,
    isAsked = false;

  const x = (at, width) => LEFT + (width - LEFT) * (1 - (samples.at(-1).at - at) / span);
  function averageOf(line) {
    const values = samples.map(line.value).filter(Number.isFinite);
    return values.length ? values.reduce((sum, value) => sum + value) / values.length : undefined;
  }
  function tell() {
    const isAverage = averages && chosen === undefined;
    const sample = samples[chosen ?? samples.length - 1];
    lines.forEach((l, i) => {
      const value = isAverage ? averageOf(l) : sample && l.value(sample);
      now[i].textContent = value === undefined || value === null ? '–' : format(value);
    });
    const caption = isAverage ? 'Average' : '';
    const text = chosen === undefined ? caption : exact.format(sample.at);
    if (when.textContent !== text) when.textContent = text;
    image.setAttribute('aria-label', `${title}: ${lines.map((l, i) => `${l.label} ${now[i].textContent}`).join(', ')}`);
  }
  function draw() {
    const width = Math.round(image.getBoundingClientRect().width),
      bottom = HEIGHT - BOTTOM;
    if (!width) return;
    image.setAttribute('viewBox', `0 0 ${width} ${HEIGHT}`);
    const shown = samples.filter(p => p.at >= samples.at(-1).at - span),
      top = round(Math.max(least, ...shown.flatMap(p => lines.map(l => l.value(p) ?? 0))), base),
      y = value => bottom - ((bottom - TOP) * value) / top;
    const parts = Array.from({ length: LINES + 1 }, (_, i) => (top * i) / LINES).flatMap(value => [
      s('line', { class: 'rule', x1: LEFT, x2: width, y1: y(value), y2: y(value) }),
      s('text', { x: LEFT - 8, y: y(value) + 4, 'text-anchor': 'end' }, format(value)),
    ]);
    if (shown.length) {
      const end = shown.at(-1).at;
      for (const share of width > 420 ? [0, 0.5, 1] : [0, 1])
        parts.push(
          s(
            'text',
            {
              x: LEFT + (width - LEFT) * share,
              y: HEIGHT - 4,
              'text-anchor': share === 1 ? 'end' : share ? 'middle' : 'start',
            },
            clock.format(end - span * (1 - share)),
          ),
        );
    }
    for (const l of lines) {
      // Leave gaps for missing values.
      let path = '',
        isOn = false;
      for (const p of shown) {
        const value = l.value(p);
        if (value === undefined || value === null) {
          isOn = false;
          continue;
        }
        // "h0" draws a dot for a value that has no neighbors.
        path += `${isOn ? 'L' : 'M'}${x(p.at, width).toFixed(1)} ${y(value).toFixed(1)}${isOn ? '' : 'h0'}`;
        isOn = true;
      }
      parts.push(s('path', { class: `line ${l.look}`, d: path }));
    }
    if (chosen !== undefined && samples[chosen])
      parts.push(
        s('line', {
          class: 'at',
          x1: x(samples[chosen].at, width),
          x2: x(samples[chosen].at, width),
          y1: TOP,
          y2: bottom,
        }),
      );
    image.replaceChildren(...parts);
  }
  const choose = index => {
    chosen = index === undefined ? undefined : Math.max(0, Math.min(samples.length - 1, index));
    tell();
    draw();
  };
  image.addEventListener('pointermove', e => {
    if (!samples.length) return;
    const box = image.getBoundingClientRect(),
      at = samples.at(-1).at - span * (1 - (e.clientX - box.left - LEFT) / (box.width - LEFT));
    choose(samples.reduce((best, p, i) => (Math.abs(p.at - at) < Math.abs(samples[best].at - at) ? i : best), 0));
  });
  image.addEventListener('pointerleave', () => choose());
  image.addEventListener('blur', () => choose());
  image.addEventListener('keydown', e => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[e.key];
    if (e.key === 'Escape') choose();
    else if (step && samples.length) {
      e.preventDefault();
      choose((chosen ?? samples.length - 1) + step);
    }
  });
  const observer = new ResizeObserver(() => {
    if (samples.length) draw();
  });
  observer.observe(image);
  signal.addEventListener('abort', () => observer.disconnect());
  return {
    element,
    show(all, length) {
      // Keep the same sample selected when older samples are dropped.
      const last = samples[chosen];
      [samples, span] = [[...all], length];
      if (last)
        chosen = Math.max(
          0,
          samples.findIndex(p => p.at >= last.at),
        );
      if (isAsked || !samples.length) return;
      isAsked = true;
      requestAnimationFrame(() => {
        isAsked = false;
        tell();
        draw();
      });
    },
  };
}
