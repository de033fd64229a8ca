// The file browser's toolbar. It shows the folder's controls, or the actions for the selection if there is one.
import { archivedOf, download } from './menu.js';
import { askFolder, copyOrMove, remove, restore } from '../actions.js';
import { restoreArchived } from '../archived.js';
import { button, fill, h, icon, tool } from '../../lib/dom.js';
import { count } from '../../lib/format.js';
import { attempt } from '../../lib/notices.js';

/** Creates the toolbar. Call its `draw` whenever the grid's rows or selection change. */
export function createToolbar(view, grid, { chooseFolder }) {
  const { asOf, may, mayWrite } = view;
  const search = searchBox(view, grid);
  const total = h('span', { class: 'soft total' });
  const deleted = deletedToggle(view, grid);
  const showsHistory = !asOf && may('ListObjectVersions');
  const onFolder = [
    h('div', { class: 'search' }, icon('search'), search),
    total,
    tool('Refresh', 'refresh', () => grid.reload()),
    showsHistory && deleted,
    showsHistory && view.versioning !== '' && button('Earlier time', view.chooseTime, { icon: 'history' }),
    mayWrite && button('New folder', () => createFolder(view), { icon: 'plus' }),
    mayWrite && button('Upload a folder', chooseFolder, { icon: 'folder', look: 'wide' }),
  ];
  const selection = selectionControls(view, grid);
  const element = h('div', { class: 'toolbar', role: 'toolbar', 'aria-label': 'Files' });
  let shown;
  return {
    element,
    search,
    hideDeleted() {
      if (view.showsDeleted) deleted.click();
    },
    draw() {
      const wanted = grid.selected.size ? selection.controls() : onFolder;
      if (wanted !== shown) fill(element, wanted);
      shown = wanted;
      selection.draw();
      const more = grid.next ? ' and more' : '';
      total.textContent = grid.items.length ? `${count(grid.items.length, 'item')}${more}` : '';
    },
  };
}

function searchBox(view, grid) {
  const search = h('input', { type: 'search', placeholder: 'Find files', 'aria-label': 'Find files' });
  let timer;
  search.addEventListener('input', () => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      view.filter = search.value;
      grid.restart();
    }, 250);
  });
  return search;
}

function deletedToggle(view, grid) {
  const onclick = () => {
    view.toggleDeleted();
    toggle.setAttribute('aria-pressed', String(view.showsDeleted));
    grid.element.classList.toggle('deleted', view.showsDeleted);
    grid.selectAll(false);
    grid.restart();
  };
  const toggle = button('Deleted files', onclick, { icon: 'trash', 'aria-pressed': String(view.showsDeleted) });
  return toggle;
}

function createFolder({ s3, bucket, prefix, changed }) {
  return askFolder(async name => {
    await s3.put(bucket, prefix + name, '');
    changed();
  });
}

function selectionControls(view, grid) {
  const { s3, bucket, prefix, place, asOf, may, mayRead, mayDelete } = view;
  const action = (label, iconName, act) =>
    button(
      label,
      attempt(async () => {
        const items = await grid.selection();
        if (items.length) act(items);
      }),
      { icon: iconName, title: label },
    );
  const chosen = h('strong', { 'aria-live': 'polite' });
  const unarchive = action('Restore from archive', 'history', items => restoreArchived(place, archivedOf(items)));
  const clear = tool('Clear selection', 'close', () => grid.selectAll(false));
  const onFiles = [
    chosen,
    unarchive,
    mayRead && action('Download', 'download', items => download(view, items)),
    mayRead && !asOf && action('Copy to…', 'copy', items => copyOrMove(s3, bucket, prefix, items, false, place)),
    mayRead && mayDelete && action('Move to…', 'move', items => copyOrMove(s3, bucket, prefix, items, true, place)),
    mayDelete && action('Delete', 'trash', items => remove(s3, bucket, items, place)),
    clear,
  ];
  const onDeleted = [chosen, action('Restore', 'history', items => restore(s3, bucket, items, place)), clear];
  return {
    controls: () => (view.showsDeleted ? onDeleted : onFiles),
    draw() {
      unarchive.hidden = !may('RestoreObject') || archivedOf([...grid.selected]).length === 0;
      chosen.textContent = `${count(grid.selected.size, 'item')}${grid.isSelecting ? ' and more' : ''} selected`;
    },
  };
}
