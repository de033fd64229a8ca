// Keeps the file panel and the address in step. Each panel has a history entry above its folder's, so closing a panel and Back are the same.
import { openFile } from '../file.js';
import { nameOf } from '../plan.js';
import { closeDialogs } from '../../lib/dialogs.js';

const isFile = path => path !== '' && !path.endsWith('/');

/** Returns the folder to list for the address's path. A file that a search found keeps the folder of that search. */
export const folderOf = path => (isFile(path) ? (history.state?.folder ?? path.replace(/[^/]*$/, '')) : path);

/** Creates the panel's controller. `files` returns the listed files, which the panel can step through. */
export function createPanel({ bucket, prefix, place, signal, linkTo }, files) {
  const folderTitle = document.title;
  const state = { folder: prefix };
  let shown, leaving;

  function neighbor(item, offset) {
    const all = files();
    const index = all.findIndex(file => file.key === item.key && file.version === item.version);
    return index < 0 ? undefined : all[index + offset];
  }

  function show(item) {
    shown?.close();
    shown = undefined;
    document.title = item ? `${nameOf(item)} – BleepStore` : folderTitle;
    if (!item) return;
    const address = location.hash;
    const panel = openFile(place, item, {
      neighbor: offset => neighbor(item, offset),
      replace: other => go('replaceState', other),
      push: other => go('pushState', other),
      closed() {
        // A dialog reports its closing late, so the user may have moved on.
        if (shown !== panel || location.hash !== address || signal.aborted) return;
        show(undefined);
        leaving = Promise.withResolvers();
        history.back();
      },
    });
    shown = panel;
  }

  function go(method, item) {
    history[method](state, '', linkTo(item.key, item.version));
    show(item);
  }

  /** Shows the address's file. A pasted address has no entry for its folder yet, unless that folder was just shown. */
  function showAddress({ prefix: key, version }, followsFolder) {
    if (!isFile(key)) {
      show(undefined);
    } else if (history.state || followsFolder) {
      go('replaceState', { key, version });
    } else {
      history.replaceState(null, '', linkTo(prefix));
      go('pushState', { key, version });
    }
  }

  return {
    start: params => showAddress(params, false),
    drawSteps: () => shown?.drawSteps(),

    /** Enters a folder, or opens a file's panel. */
    async open(item) {
      // Going back takes a moment, and would undo this navigation.
      await leaving?.promise;
      if (signal.aborted) return;
      if (item.isFolder) location.hash = linkTo(item.key);
      else go(shown ? 'replaceState' : 'pushState', item.isMarker ? { key: item.key } : item);
    },

    /** Follows a change of the address. Returns false if the address needs another list. */
    follow(params) {
      if (params.bucket !== bucket || folderOf(params.prefix) !== prefix) return false;
      if (!leaving) closeDialogs();
      showAddress(params, !shown);
      leaving?.resolve();
      leaving = undefined;
      return true;
    },
  };
}
