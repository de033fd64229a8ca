// A bucket's compression, which only the server's administrator can see and change.
import { confirm } from '../lib/dialogs.js';
import { bytes, count } from '../lib/format.js';
import { adminRequest } from '../lib/session.js';
import { badge, line } from '../panels/panels.js';

const REASONS = {
  small: 'smaller than 16 KiB',
  incompressible: 'would save too little',
  encrypted: 'encrypted',
  tiered: 'in a tier',
  linked: 'shared with a bucket without compression',
};

const QUESTIONS = {
  on: {
    title: 'Turn on compression?',
    text: 'New and existing files are compressed in the background. Copying them takes longer, and the next backup stores them again. A copy of the metadata database from before that can no longer read them, even if they are unchanged.',
    action: 'Turn on',
  },
  off: {
    title: 'Turn off compression?',
    text: 'Compressed files are expanded in the background, and need their full size again. A copy of the metadata database from before that can no longer read them.',
    action: 'Turn off',
  },
};

function describeSkipped({ bucket, state, report }) {
  if (state === 'on')
    return Object.entries(report.skipped).map(
      ([reason, tally]) => tally.count && `Skipped: ${bytes(tally.bytes)} (${REASONS[reason]}).`,
    );
  const { tiered } = report.skipped,
    recall = `bleepstore tier recall ${report.recall_tier ?? 'TIER'} ${bucket}`;
  return [tiered.count && `Compressed in a tier, until you run '${recall}': ${bytes(tiered.bytes)}.`];
}

function describe(status) {
  const { state, report } = status;
  if (state === 'off') return 'Turn on compression to store text, logs and dumps in less space.';
  if (!report) return 'The bucket has not been scanned yet.';
  return [
    `Saved ${bytes(Math.max(0, report.saved_bytes))} of ${bytes(report.compressed.bytes)}.`,
    report.shared.count && `Shared with other copies, and not counted as saved: ${bytes(report.shared.bytes)}.`,
    report.saved_bytes < 0 &&
      `The compressed copies take ${bytes(-report.saved_bytes)} more than the data that they shared.`,
    state === 'on' && status.encrypts_by_default && 'New files are encrypted by default, so they are not compressed.',
    report.waiting.count && `Waiting: ${bytes(report.waiting.bytes)}.`,
    ...describeSkipped(status),
    report.replaced.count && `Replaced data is kept for at least an hour: ${bytes(report.replaced.bytes)}.`,
    report.uncollected_blobs && `Not yet deleted: ${count(report.uncollected_blobs, 'compressed blob')}.`,
    report.pause && `Paused: ${report.pause}`,
    report.failure,
  ]
    .filter(Boolean)
    .join(' ');
}

function badgeOf({ state, report }) {
  if (state === 'off') return badge('Off');
  if (report?.failure) return badge('Failing', 'bad');
  if (report?.pause) return badge('Paused', 'warn');
  return state === 'on' ? badge('On', 'good') : badge('Expanding');
}

export const compression = ({ admin, session }, { bucket, signal }) =>
  line('Compression', signal, async () => {
    const path = `/admin/buckets/${bucket}/compression`,
      status = await adminRequest(await session.keys(), 'GET', path, { signal }),
      isOn = status.state === 'on',
      question = isOn ? QUESTIONS.off : QUESTIONS.on,
      send = () => admin('PUT', path, { body: { enabled: !isOn } });
    return {
      badge: badgeOf(status),
      text: describe(status),
      actions: [[question.action, () => confirm({ ...question, look: 'main', send })]],
    };
  });
