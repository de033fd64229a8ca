// The file browser's grid: its rows, how they are loaded, and what it shows when there are none.
import { COMMANDS, commandsFor, menuItemOf } from '../commands.js';
import { listAsOf } from '../history.js';
import { markDetails, marks } from '../marks.js';
import { labelOf, nameOf } from '../plan.js';
import { kindOf } from '../preview.js';
import { searchLoader } from '../search.js';
import { setVersions } from '../../buckets/protection.js';
import { button, h, icon, menu, tool } from '../../lib/dom.js';
import { bytes, date, visible } from '../../lib/format.js';
import { Grid } from '../../lib/grid.js';
import { attempt } from '../../lib/notices.js';

const FOCUS_DELAY = 400;

/** Creates the grid, which starts to load. It calls `changed` when its rows or selection change. */
export function createGrid(view, { changed, chooseFiles }) {
  const { bucket, prefix, place, signal } = view;
  const press = command => items => commandsFor(place, view.kind, items).includes(command) && command.run(place, items);
  const list = (from, options) => listPage(view, from, options);
  let find;
  const grid = new Grid(
    {
      label: `Files in ${prefix || bucket}`,
      look: 'objects',
      name: labelOf,
      details: markDetails(view),
      row: item => rowOf(view, item),
      open: view.open,
      actions: (items, anchor) => showMenu(view, items, anchor),
      columns: [
        { title: 'Name', look: 'name' },
        { label: 'Status', look: 'marks', isDetail: true },
        { title: 'Size', look: 'number', sort: i => i.size },
        { title: 'Modified', look: 'wide soft', sort: i => i.modified },
        { label: 'Actions', look: 'acts' },
      ],
      keys: Object.fromEntries(COMMANDS.filter(command => command.key).map(command => [command.key, press(command)])),
      load: token => {
        if (!token)
          find = view.filter ? searchLoader(list, prefix, view.filter) : next => list(prefix, { token: next });
        return find(token);
      },
      empty: () => emptyMessage(view, chooseFiles),
      changed,
    },
    signal,
  );
  grid.element.classList.toggle('deleted', view.showsDeleted);
  reloadOnFocus(grid, signal);
  return grid;
}

function showMenu({ place, kind }, items, anchor) {
  const commands = commandsFor(place, kind, items);
  if (commands.length)
    menu(
      anchor,
      commands.map(command => menuItemOf(command, place, items)),
    );
}

// A reload repeats every request and replaces the rows, so it spares a long list, and the click that focuses the window.
function reloadOnFocus(grid, signal) {
  let timer;
  const reload = () => {
    const isInUse = grid.element.matches(':active') || document.querySelector('dialog[open], .menu');
    if (!document.hidden && !isInUse && !grid.isLoading && grid.loadedPages <= 1) grid.reload();
  };
  const schedule = () => {
    clearTimeout(timer);
    timer = setTimeout(reload, FOCUS_DELAY);
  };
  addEventListener('focus', schedule, { signal });
  document.addEventListener('visibilitychange', schedule, { signal });
  signal.addEventListener('abort', () => clearTimeout(timer));
}

async function listPage(view, from, options) {
  if (view.showsDeleted && view.versioning === '') return { rows: [] };
  const page = await requestPage(view, from, { ...options, signal: view.signal });
  const isShown = row => !view.showsDeleted || row.isFolder || (row.isMarker && row.isLatest);
  return { next: page.next, rows: page.rows.filter(row => row.key !== view.prefix && isShown(row)) };
}

function requestPage({ s3, bucket, asOf, showsDeleted }, from, options) {
  if (asOf) return listAsOf(s3, bucket, from, asOf, options);
  return showsDeleted ? s3.listVersions(bucket, from, options) : s3.browse(bucket, from, options);
}

function rowOf(view, item) {
  return {
    look: item.isFolder ? 'folder' : '',
    cells: [
      nameCell(view, item),
      marks(view.place, item),
      item.isFolder || item.isMarker ? '' : bytes(item.size),
      date(item.modified),
      actionCell(view, item),
    ],
  };
}

function nameCell(view, item) {
  const name = labelOf(item);
  const label = [icon(item.isFolder ? 'folder' : kindOf(item.key)), h('span', { title: name }, name)];

  // A search also finds items in subfolders.
  const subfolder = item.key.slice(view.prefix.length, item.key.replace(/\/$/, '').length - nameOf(item).length);
  if (subfolder) label.push(h('small', { class: 'soft' }, visible(subfolder)));

  if (item.isFolder) return h('a', { href: view.linkTo(item.key), tabindex: '-1' }, label);
  if (item.isMarker) label.push(h('b', { class: 'badge bad' }, 'Deleted'));
  const onclick = e => {
    // Leave a click that opens a new tab or window to the browser.
    if (e.ctrlKey || e.metaKey || e.shiftKey) return;
    e.preventDefault();
    view.open(item);
  };
  return h(
    'a',
    { href: view.linkTo(item.key, item.isMarker ? undefined : item.version), tabindex: '-1', onclick },
    label,
  );
}

function actionCell(view, item) {
  const restore = commandsFor(view.place, view.kind, [item]).find(command => command.label === 'Restore');
  const onclick = e => {
    e.stopPropagation();
    showMenu(view, [item], more);
  };
  const more = tool(`Actions for ${labelOf(item)}`, 'more', onclick, { 'aria-haspopup': 'menu', tabindex: '-1' });
  return [restore && button(restore.label, () => restore.run(view.place, [item]), { tabindex: '-1' }), more];
}

function emptyMessage(view, chooseFiles) {
  const message = (iconName, title, text, action) => [
    icon(iconName),
    h('h2', {}, title),
    text && h('p', {}, text),
    action && h('div', { class: 'buttons' }, action),
  ];
  const folder = nameOf({ key: view.prefix || view.bucket });
  if (view.filter) return message('search', 'Nothing found', `No files or folders in ${folder} match your search.`);
  if (view.showsDeleted && view.versioning === '') {
    const enable = view.may('PutBucketVersioning') && versioningButton(view);
    return message('trash', 'Versioning is off', 'Deleted files cannot be restored without versioning.', enable);
  }
  if (view.showsDeleted) return message('trash', 'No deleted files');
  if (view.asOf) return message('history', 'No files at that time');
  if (!view.mayWrite) return message('folder', 'Nothing here yet');
  return message('upload', 'Drop files here', 'You can also drop folders.', button('Choose files', chooseFiles));
}

function versioningButton({ s3, bucket, refresh }) {
  const enable = attempt(async () => {
    await setVersions({ s3, bucket }, 'Enabled');
    refresh();
  });
  return button('Enable versioning', enable, { look: 'main' });
}
