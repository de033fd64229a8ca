// The file browser's toolbar. It shows the folder's controls, or the actions for the selection if there is one.
import { COMMANDS, commandsFor } from '../commands.js';
import { askFolder } from '../picker.js';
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
      const wanted = grid.selected.size ? selection.controls : onFolder;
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
  const { place } = view;
  const start = attempt(async command => {
    const items = await grid.selection();
    if (items.length && commandsFor(place, view.kind, items).includes(command)) command.run(place, items);
  });
  const buttons = COMMANDS.filter(command => command.also?.includes('toolbar')).map(command => ({
    command,
    element: button(command.label, () => start(command), { icon: command.icon, title: command.label }),
  }));
  const chosen = h('strong', { 'aria-live': 'polite' });
  return {
    controls: [
      chosen,
      buttons.map(({ element }) => element),
      tool('Clear selection', 'close', () => grid.selectAll(false)),
    ],
    draw() {
      const offered = commandsFor(place, view.kind, [...grid.selected]);
      for (const { command, element } of buttons) element.hidden = !offered.includes(command);
      chosen.textContent = `${count(grid.selected.size, 'item')}${grid.isSelecting ? ' and more' : ''} selected`;
    },
  };
}
