// Searches file names in a folder and its subfolders.

// macOS stores accents as separate characters, and keyboards type them combined.
const folded = text => text.normalize('NFC').toLowerCase();

/**
 * Returns a page loader for search results. Prefix matches come first, because they are fast in a folder of any size.
 * Substring matches from a recursive listing follow: every file and folder whose own name matches.
 * @param list  (prefix, { token, delimiter }) => one page
 */
export function searchLoader(list, prefix, text) {
  const wanted = folded(text),
    known = new Set();
  const isNew = row => !known.has(row.key) && known.add(row.key);
  const hits = row => {
    const steps = row.key.slice(prefix.length).split('/');
    return steps.flatMap((step, at) => {
      if (!folded(step).includes(wanted)) return [];
      return at < steps.length - 1 ? { isFolder: true, key: `${prefix}${steps.slice(0, at + 1).join('/')}/` } : row;
    });
  };
  return async (step = {}) => {
    const { next, rows } = await (step.isDeep
      ? list(prefix, { token: step.token, delimiter: '' })
      : list(prefix + text, { token: step.token }));
    return {
      rows: (step.isDeep ? rows.flatMap(hits) : rows).filter(isNew),
      next: next ? { isDeep: step.isDeep, token: next } : step.isDeep ? undefined : { isDeep: true },
    };
  };
}
