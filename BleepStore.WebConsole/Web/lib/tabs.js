// Messages between the console's open tabs. BroadcastChannel stores nothing, and also works on plain HTTP.
// A proxy can serve several servers under one origin, so the channel is named after the console's path.
const channel = new BroadcastChannel(`bleepstore.tabs:${new URL('.', document.baseURI).pathname}`);

// A tab cannot know how many others are open, so it collects their answers for this long.
const ANSWER_TIME = 200;

let usedAt = Date.now();
for (const type of ['focus', 'pointerdown', 'keydown'])
  addEventListener(type, () => {
    usedAt = Date.now();
  });

/** Sends this tab's state, { keys, isBusy }, to the other tabs. `keys` must hold only temporary credentials. */
export const announce = state => channel.postMessage({ type: 'state', ...state, usedAt });

const on = (type, handle, signal) =>
  channel.addEventListener('message', ({ data }) => data?.type === type && handle(data), { signal });

/** Calls `handle` with each state that another tab announces. */
export const onAnnouncement = (handle, signal) => on('state', handle, signal);

/** Calls `handle` when another tab asks for this tab's state. */
export const onQuestion = (handle, signal) => on('question', handle, signal);

/** Resolves to the states of the signed-in tabs that answer promptly, the most recently used tab first. */
export async function askTabs() {
  const states = [];
  const stop = new AbortController();
  onAnnouncement(state => states.push(state), stop.signal);
  channel.postMessage({ type: 'question' });
  await new Promise(resolve => {
    setTimeout(resolve, ANSWER_TIME);
  });
  stop.abort();
  return states.sort((a, b) => b.usedAt - a.usedAt);
}
