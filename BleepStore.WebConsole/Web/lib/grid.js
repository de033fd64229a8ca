// A virtualized table with keyboard navigation. It loads pages on demand and renders only the visible rows.
import { button, fill, h, icon } from './dom.js';
import { explain, isAbort } from './errors.js';
import { fail } from './notices.js';

const ROW = 44,
  HEAD = 40,
  AHEAD = 10,
  MOST_PIXELS = 8_000_000;
const idOf = item => `${item.key ?? item.name}\n${item.version ?? ''}`;

/** Renders one of an item's details: blank while it loads, and a dash if it is unavailable. */
export function detail({ details }, name, format) {
  if (!details) return '';
  return details[name] === undefined
    ? h('span', { class: 'soft', title: details.error ?? 'You do not have permission to view this.' }, '–')
    : format(details[name]);
}

/**
 * @param load      (token, signal) => { rows, next }; loads one page
 * @param columns   [{ title, look, sort, isDetail }]; `sort` returns an item's sort key
 * @param details   Has `batchSize` and `load`; `load` takes items and resolves to the `details` of each. Only visible rows get them, unless a sort needs all
 * @param row       (item, index, items) => { cells, look }; `look` is the row's CSS class
 * @param name      item => the row's accessible name
 * @param open      called with the item on Enter or double-click
 * @param actions   (items, anchor); opens the context menu for the selection
 * @param changed   called with the grid when the rows or selection change
 */
export class Grid {
  items = [];
  selected = new Set();
  next;
  loadedPages = 0;
  isLoading = false;
  element;
  #options;
  #signal;
  #space;
  #shown = new Map();
  #active = 0;
  #anchor = 0;
  #message;
  #load = 0;
  #error;
  #selectsRest = false;
  #settled = [];

  constructor(options, signal) {
    this.#options = options;
    this.#signal = signal;
    const { columns, label, selects = true } = options;
    const headers = columns.map(c =>
      h(
        'div',
        { role: 'columnheader', class: c.look },
        c.sort
          ? h('button', { type: 'button', class: 'sort', onclick: e => this.#sort(c, e.target.parentNode) }, c.title)
          : (c.title ?? h('span', { class: 'unseen' }, c.label)),
      ),
    );
    if (selects)
      headers.unshift(
        h(
          'div',
          { role: 'columnheader', class: 'pick' },
          (this.#all = h('input', {
            type: 'checkbox',
            'aria-label': 'Select all',
            onchange: () => this.selectAll(this.#all.checked),
          })),
        ),
      );
    this.#space = h('div', { class: 'space', role: 'none' });
    this.#message = h('div', { class: 'empty', role: 'none', hidden: true });
    this.element = h(
      'div',
      {
        class: `grid ${options.look ?? ''}`,
        role: 'grid',
        'aria-label': label,
        'aria-multiselectable': selects ? 'true' : undefined,
        'aria-busy': 'true',
        onscroll: () => this.#draw(),
        onkeydown: e => this.#press(e),
      },
      h('div', { class: 'row head', role: 'row' }, headers),
      this.#space,
      this.#message,
    );
    const observer = new ResizeObserver(() => this.#draw());
    observer.observe(this.element);
    signal.addEventListener('abort', () => observer.disconnect());
    this.reload();
  }

  #all;
  #order;
  #isDetailing = false;

  // Cycles through ascending, descending and server order. Sorting loads all pages.
  #sort(column, header) {
    const isUp = this.#order?.column === column ? (this.#order.isUp ? false : undefined) : true;
    for (const cell of header.parentNode.children) cell.removeAttribute('aria-sort');
    this.#order = isUp === undefined ? undefined : { column, isUp };
    if (this.#order) header.setAttribute('aria-sort', isUp ? 'ascending' : 'descending');
    if (this.#order && !this.next) this.#arrange();
    else if (this.#order) this.#resume();
    else this.restart();
  }

  #arrange() {
    const {
        column: { sort },
        isUp,
      } = this.#order,
      compare = (a, b) => (a < b ? -1 : a > b ? 1 : 0) * (isUp ? 1 : -1);
    this.items.sort(
      (a, b) => Number(!!b.isFolder) - Number(!!a.isFolder) || (a.isFolder ? 0 : compare(sort(a), sort(b))),
    );
    this.#removeRows();
    this.#draw();
  }

  #removeRows() {
    for (const row of this.#shown.values()) row.remove();
    this.#shown.clear();
  }

  // Loads one batch at a time and chooses each batch afresh, so that fast scrolling skips the rows that it passes.
  async #loadDetails() {
    const { details, columns, row } = this.#options;
    if (!details || this.#isDetailing) return;
    this.#isDetailing = true;
    let needsSort = false;
    while (!this.#signal.aborted) {
      const sortsByDetail = this.#order?.column.isDetail;
      const batch = (sortsByDetail ? this.items : [...this.#shown.keys()].map(i => this.items[i]))
        .filter(item => item && !item.details)
        .slice(0, details.batchSize);
      if (sortsByDetail) this.element.setAttribute('aria-busy', String(batch.length > 0));
      if (batch.length === 0) break;
      const found = await details.load(batch).catch(e => batch.map(() => ({ error: explain(e) })));
      for (const [i, item] of batch.entries()) item.details = found[i];
      needsSort ||= sortsByDetail;
      for (const [i, element] of this.#shown) {
        if (!batch.includes(this.items[i])) continue;
        const { cells } = row(this.items[i], i, this.items),
          shown = [...element.children].slice(-cells.length);
        for (const [c, cell] of cells.entries()) if (columns[c].isDetail) fill(shown[c], cell);
      }
    }
    this.#isDetailing = false;
    if (needsSort && !this.#order?.column.isDetail) this.element.setAttribute('aria-busy', String(this.isLoading));
    if (needsSort && this.#order && !this.#signal.aborted) this.#arrange();
  }

  /** Reloads the pages that are loaded. The old rows stay visible while loading, and the position and selection are preserved. */
  reload() {
    return this.#replace(this.loadedPages);
  }

  /** Loads the first page of another view, such as a search. */
  restart() {
    this.#selectsRest = false;
    this.loadedPages = 0;
    this.element.scrollTop = 0;
    return this.#replace(0);
  }

  async #replace(wantedPages) {
    const turn = ++this.#load;
    this.isLoading = true;
    this.element.setAttribute('aria-busy', 'true');
    try {
      const pages = [];
      do {
        pages.push(await this.#options.load(pages.at(-1)?.next, this.#signal));
        if (turn !== this.#load) return;
      } while (pages.at(-1).next && pages.length < wantedPages);
      const rows = pages.flatMap(page => page.rows),
        keys = new Set([...this.selected].map(idOf)),
        isIn = this.#space.contains(document.activeElement);
      this.items = [];
      this.loadedPages = pages.length - 1;
      this.selected = new Set(rows.filter(item => keys.has(idOf(item))));
      this.#removeRows();
      this.#active = this.#anchor = Math.max(0, Math.min(this.#active, rows.length - 1));
      this.#add({ rows, next: pages.at(-1).next });
      if (isIn) this.#activate(this.#active);
    } catch (e) {
      if (turn !== this.#load) return;
      if (!wantedPages) this.#clear();
      this.#fail(e, () => this.reload());
    }
  }

  // The rows of another view must not pass for this one's.
  #clear() {
    this.items = [];
    this.next = undefined;
    this.selected = new Set();
    this.#removeRows();
    this.#space.style.height = '0';
  }

  /** Selects every row of the view, and loads those that are missing. */
  selectAll(isOn) {
    this.selected = new Set(isOn ? this.items : []);
    this.#selectsRest = isOn && !!this.next;
    this.#mark();
    if (this.#selectsRest) this.#resume();
  }

  select(item) {
    this.selected = new Set(item ? [item] : []);
    this.#selectsRest = false;
    this.#mark();
  }

  /** True while Select all is waiting for rows. */
  get isSelecting() {
    return this.#selectsRest;
  }

  /** Resolves to the selected items once Select all has loaded every row. Rejects if it cannot, so that no action takes a part for the whole. */
  async selection() {
    if (this.#selectsRest) this.#resume();
    while (this.#selectsRest && !this.#error)
      await new Promise(resolve => {
        this.#settled.push(resolve);
      });
    if (this.#selectsRest) throw this.#error;
    return [...this.selected];
  }

  // Folders stay above the files, although a later page can bring more of them.
  #insert(rows) {
    const folders = rows.filter(item => item.isFolder),
      at = folders.length ? this.items.findIndex(item => !item.isFolder) : -1;
    if (at < 0) {
      for (const item of folders) this.items.push(item);
    } else {
      const hasFocus = this.#space.contains(document.activeElement);
      this.items.splice(at, 0, ...folders);
      if (this.#active >= at) this.#active += folders.length;
      if (this.#anchor >= at) this.#anchor += folders.length;
      if (this.element.scrollTop > at * ROW) this.element.scrollTop += (folders.length * ROW) / this.#speed();
      this.#removeRows();
      if (hasFocus) queueMicrotask(() => this.#activate(this.#active));
    }
    for (const item of rows) if (!item.isFolder) this.items.push(item);
  }

  #add({ rows, next }) {
    this.#insert(rows);
    if (this.#selectsRest) for (const item of rows) this.selected.add(item);
    this.#selectsRest &&= !!next;
    this.#error = undefined;
    this.#message.classList.remove('below');
    this.next = next;
    this.loadedPages++;
    this.isLoading = false;
    this.element.setAttribute('aria-busy', 'false');
    this.element.setAttribute('aria-rowcount', next ? -1 : this.items.length + 1);
    this.#message.hidden = this.items.length > 0 || !!next;
    if (!this.#message.hidden) fill(this.#message, this.#options.empty());
    this.#space.style.height = `${Math.min(this.items.length * ROW, MOST_PIXELS - HEAD)}px`;
    this.#draw();
    this.#mark();
    if (next && (this.#order || this.#selectsRest || this.items.length * ROW < this.element.clientHeight)) this.#more();
    else if (this.#order) this.#arrange();
  }

  #fail(e, retry) {
    this.isLoading = false;
    this.#error = e;
    this.element.setAttribute('aria-busy', 'false');
    this.#mark();
    if (isAbort(e)) return;
    this.#message.hidden = false;
    this.#message.classList.toggle('below', this.items.length > 0);
    fill(this.#message, icon('alert'), h('p', { role: 'alert' }, explain(e)), button('Try again', retry));
  }

  #resume() {
    this.#error = undefined;
    return this.#more();
  }

  async #more() {
    if (this.isLoading || this.#error || !this.next) return;
    this.isLoading = true;
    this.element.setAttribute('aria-busy', 'true');
    const turn = this.#load;
    try {
      const page = await this.#options.load(this.next, this.#signal);
      if (turn === this.#load) this.#add(page);
    } catch (e) {
      if (turn === this.#load) this.#fail(e, () => this.#resume());
    }
  }

  // Browsers limit element height to a few million pixels, so scale the scroll position for longer lists.
  #speed() {
    const view = this.element.clientHeight,
      full = this.items.length * ROW + HEAD;
    return full <= MOST_PIXELS ? 1 : (full - view) / (MOST_PIXELS - view);
  }

  #draw() {
    const top = this.element.scrollTop * this.#speed(),
      shift = this.element.scrollTop - top,
      view = this.element.clientHeight;
    const from = Math.max(0, Math.floor(top / ROW) - AHEAD),
      to = Math.min(this.items.length, Math.ceil((top + view) / ROW) + AHEAD);
    for (const [i, row] of this.#shown)
      if ((i < from || i >= to) && i !== this.#active) {
        row.remove();
        this.#shown.delete(i);
      }
    for (let i = from; i < to; i++) {
      if (!this.#shown.has(i)) {
        const row = this.#row(i);
        this.#shown.set(i, row);
        this.#space.append(row);
      }
    }
    for (const [i, row] of this.#shown) row.style.top = `${i * ROW + shift}px`;
    if (this.next && to > this.items.length - 300) this.#more();
    this.#loadDetails();
  }

  #row(i) {
    const item = this.items[i],
      { row, selects = true, columns, name, open, actions } = this.#options,
      made = row(item, i, this.items);
    const cells = made.cells.map((cell, c) => h('div', { role: 'gridcell', class: columns[c].look }, cell));
    if (selects) {
      cells.unshift(
        h(
          'div',
          { role: 'gridcell', class: 'pick' },
          h('input', {
            type: 'checkbox',
            tabindex: '-1',
            'aria-label': `Select ${name(item)}`,
            checked: this.selected.has(item),
            onclick: e => this.#toggle(i, e.shiftKey),
          }),
        ),
      );
    }
    return h(
      'div',
      {
        class: `row ${made.look ?? ''}`,
        role: 'row',
        'aria-rowindex': i + 2,
        'aria-selected': selects ? String(this.selected.has(item)) : undefined,
        tabIndex: i === this.#active ? 0 : -1,
        onfocusin: () => this.#activate(i, false),
        ondblclick: e => {
          if (!e.target.closest('a, button, input')) open?.(item);
        },
        onclick: e => {
          if (!selects || e.target.closest('a, button, input')) return;
          if (e.ctrlKey || e.metaKey || e.shiftKey) this.#toggle(i, e.shiftKey);
          else {
            this.#anchor = i;
            this.select(this.selected.size === 1 && this.selected.has(item) ? undefined : item);
          }
        },
        oncontextmenu: e => {
          if (!actions) return;
          e.preventDefault();
          if (!this.selected.has(item)) this.select(item);
          const anchor = e.target.closest('.row').querySelector('.tool') ?? e.target;
          this.selection().then(items => actions(items, anchor), fail);
        },
      },
      cells,
    );
  }

  #toggle(i, isRange) {
    const isOn = !this.selected.has(this.items[i]),
      [from, to] = isRange ? [Math.min(this.#anchor, i), Math.max(this.#anchor, i)] : [i, i];
    for (let at = from; at <= to; at++) {
      if (isOn) this.selected.add(this.items[at]);
      else this.selected.delete(this.items[at]);
    }
    this.#anchor = i;
    this.#mark();
  }

  // Shift and an arrow key select the rows from the anchor to the new row, so going back shrinks the range by one.
  #extend(from, to) {
    if (!this.selected.has(this.items[from])) this.#anchor = from;
    const range = end => this.items.slice(Math.min(this.#anchor, end), Math.max(this.#anchor, end) + 1);
    for (const item of range(from)) this.selected.delete(item);
    for (const item of range(to)) this.selected.add(item);
    this.#mark();
  }

  #mark() {
    for (const resolve of this.#settled.splice(0)) resolve();
    for (const [i, row] of this.#shown) {
      const isOn = this.selected.has(this.items[i]),
        box = row.querySelector('.pick input');
      if (box) {
        box.checked = isOn;
        row.setAttribute('aria-selected', String(isOn));
      }
    }
    if (this.#all) {
      const isComplete = !this.next || this.#selectsRest;
      this.#all.checked = isComplete && this.items.length > 0 && this.selected.size === this.items.length;
      this.#all.indeterminate = this.selected.size > 0 && !this.#all.checked;
    }
    this.#options.changed?.(this);
  }

  #activate(i, moves = true) {
    const before = this.#shown.get(this.#active);
    if (before) before.tabIndex = -1;
    this.#active = i;
    if (moves) {
      const speed = this.#speed(),
        top = this.element.scrollTop * speed,
        view = this.element.clientHeight - HEAD;
      if (i * ROW < top) this.element.scrollTop = (i * ROW) / speed;
      else if ((i + 1) * ROW > top + view) this.element.scrollTop = ((i + 1) * ROW - view) / speed;
      this.#draw();
    }
    const row = this.#shown.get(i);
    if (row) {
      row.tabIndex = 0;
      if (moves) row.focus({ preventScroll: true });
    }
  }

  #press(e) {
    const row = e.target.closest('.row:not(.head)'),
      item = this.items[this.#active];
    if (!row || !item) return;
    const page = Math.max(1, Math.floor(this.element.clientHeight / ROW) - 2),
      last = this.items.length - 1,
      at = this.#active;
    const to = { ArrowDown: at + 1, ArrowUp: at - 1, PageDown: at + page, PageUp: at - page, Home: 0, End: last }[
      e.key
    ];
    const isRow = e.target === row;
    if (to !== undefined) {
      const target = Math.max(0, Math.min(last, to));
      this.#activate(target);
      if (e.shiftKey) this.#extend(at, target);
      else this.#anchor = target;
    } else if (e.key === 'Enter' && isRow) this.#options.open?.(item);
    else if (e.key === ' ' && isRow && this.#options.selects !== false) this.#toggle(at, e.shiftKey);
    else if (e.key === 'a' && (e.ctrlKey || e.metaKey)) this.selectAll(true);
    else if (e.key === 'Escape' && this.selected.size) this.selectAll(false);
    else if (this.#options.keys?.[e.key] && isRow)
      (this.selected.size ? this.selection() : Promise.resolve([item])).then(this.#options.keys[e.key], fail);
    else return;
    e.preventDefault();
  }
}
