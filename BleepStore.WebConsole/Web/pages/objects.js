// The file browser for a bucket or folder. Its parts are in objects/browser, and share the view that loadView returns.
import { read } from '../buckets/place.js';
import { createGrid } from '../objects/browser/listing.js';
import { createPanel, folderOf } from '../objects/browser/panel.js';
import { createToolbar } from '../objects/browser/toolbar.js';
import { acceptDrops, createUploader } from '../objects/browser/uploader.js';
import { askTime, rewind } from '../objects/history.js';
import { button, h, icon } from '../lib/dom.js';
import { moment } from '../lib/format.js';
import { heading } from '../lib/page.js';
import { href } from '../lib/router.js';

// The path after objects/ is a folder if it is empty or ends in a slash, and otherwise a file, whose panel opens over its folder.
const route = 'buckets/:bucket/objects/*prefix';

// Keep the deleted files view, or the view of an earlier time, active while the user navigates within this bucket.
let deletedIn, earlier;

export const page = {
  route,
  title: ({ bucket, prefix }) => prefix.split('/').at(-2) ?? bucket,
  menu: { place: 'bucket', order: 10, label: 'Files' },

  async render(context) {
    const view = await loadView(context, { reload: () => grid.reload(), open: item => panel.open(item) });
    context.signal.throwIfAborted();
    const changed = () => {
      toolbar.draw();
      panel.drawSteps();
    };
    const grid = createGrid(view, { changed, chooseFiles: () => uploader.files.click() });
    const panel = createPanel(view, () => grid.items.filter(item => !item.isFolder && !item.isMarker));
    const uploader = createUploader(view, () => toolbar.hideDeleted());
    const toolbar = createToolbar(view, grid, { chooseFolder: () => uploader.folder.click() });
    toolbar.draw();
    uploader.showInterrupted();
    panel.start(context.params);
    context.onNavigation(panel.follow);

    const focusSearch = e => {
      if (e.key === '/' && !e.target.closest('input')) {
        e.preventDefault();
        toolbar.search.focus();
      }
    };
    const browser = h(
      'div',
      { class: 'browser', onkeydown: focusSearch },
      heading({
        crumbs: crumbsOf(view),
        tabs: context.tabs(view.may),
        actions: [view.mayWrite && button('Upload', () => uploader.files.click(), { look: 'main', icon: 'upload' })],
      }),
      view.asOf && timeBanner(view),
      uploader.interruptedBanners,
      toolbar.element,
      grid.element,
      uploader.files,
      uploader.folder,
    );
    if (view.mayWrite) acceptDrops(view, browser, uploader);
    return browser;
  },
};

/** Resolves to whether the bucket has Object Lock, or to undefined if the user may not know. */
const findHasLock = (s3, bucket, signal) =>
  read({ s3, bucket, signal }, 'object-lock').then(Boolean, e => {
    if (e.status !== 403) throw e;
  });

/** Returns the folder that is shown, what the user may do in it, and the state of the search and the deleted files view. */
async function loadView({ s3, session, params, signal, refresh }, { reload, open }) {
  const { bucket } = params;
  const prefix = folderOf(params.prefix);
  const [{ may }, versioning, hasLock] = await Promise.all([
    session.permissions(signal, bucket, prefix),
    s3.versioning(bucket, signal).catch(e => {
      if (e.status !== 403) throw e;
    }),
    findHasLock(s3, bucket, signal),
  ]);
  const isVersioned = versioning === undefined ? undefined : versioning === 'Enabled';
  const asOf = earlier?.bucket === bucket ? earlier.time : undefined;
  const changed = () => {
    if (!signal.aborted) reload();
  };

  // Deleting and overwriting skip the confirmation only while versioning is on, and it may have been suspended since the page was loaded.
  const checkVersioning = async () =>
    versioning === undefined ? undefined : s3.versioning(bucket).catch(() => undefined);
  const place = {
    s3,
    session,
    bucket,
    prefix,
    versioning,
    isVersioned,
    checkVersioning,
    hasLock,
    asOf,
    may,
    changed,
    open,
  };
  const view = {
    ...place,
    place,
    signal,
    refresh,
    mayWrite: !asOf && may('PutObject'),
    showsDeleted: !asOf && deletedIn === bucket,
    filter: '',
    get kind() {
      if (asOf) return 'earlier';
      return view.showsDeleted ? 'deleted' : 'current';
    },
    linkTo: (path, version) => href(route, { bucket, prefix: path, version }),
    toggleDeleted() {
      view.showsDeleted = !view.showsDeleted;
      deletedIn = view.showsDeleted ? bucket : undefined;
    },
    showTime(time) {
      earlier = time && { bucket, time };
      deletedIn = undefined;
      refresh();
    },
    async chooseTime() {
      const time = await askTime(asOf);
      if (time) view.showTime(time);
    },
  };
  signal.addEventListener('abort', () => {
    if (!location.hash.startsWith(view.linkTo(''))) deletedIn = earlier = undefined;
  });
  return view;
}

function crumbsOf({ bucket, prefix, linkTo }) {
  const steps = prefix.split('/').slice(0, -1);
  return [
    ['Buckets', href('buckets')],
    [bucket, linkTo('')],
    ...steps.map((step, i) => [step || '/', linkTo(steps.slice(0, i + 1).join('/') + '/')]),
  ];
}

function timeBanner({ session, bucket, prefix, signal, asOf, isVersioned, showTime, chooseTime }) {
  const done = () => {
    if (!signal.aborted) showTime(undefined);
  };
  const rewindToTime = () => rewind({ session, bucket, prefix, time: asOf, done });
  const mayRewind = isVersioned && session.has('server');
  return h(
    'div',
    { class: 'banner' },
    icon('history'),
    h(
      'p',
      {},
      'Files as of ',
      h('strong', {}, moment(asOf)),
      '. Permanently deleted and expired versions are not shown.',
    ),
    button('Change time', chooseTime),
    button('Back to now', () => showTime(undefined)),
    mayRewind && button(prefix ? 'Rewind folder' : 'Rewind bucket', rewindToTime, { look: 'main' }),
  );
}
