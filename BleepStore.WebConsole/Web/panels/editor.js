// A text editor for JSON policies and XML configurations.
import { open } from '../lib/dialogs.js';
import { fill, h, icon } from '../lib/dom.js';
import { visible } from '../lib/format.js';
import { field, form, select } from '../lib/forms.js';
import { escaped } from '../lib/xml.js';

const item = (look, picture, ...children) => h('li', { class: look }, icon(picture), h('div', {}, children));

function itemOf({ sentence, isDenial, warning, json }) {
  if (warning) return item('warn', 'alert', visible(warning));
  if (json)
    return item(
      'plain',
      'info',
      h(
        'pre',
        {},
        json
          .split('\n')
          .map(line => line.replace(/\S.*/s, visible))
          .join('\n'),
      ),
    );
  return isDenial ? item('plain', 'lock', sentence) : item('', 'check', sentence);
}

/** Renders a document's validation errors, followed by its summary: a list of { sentence, isDenial }, { warning } and { json }. */
export const saying = (summary = [], faults = []) =>
  h(
    'ul',
    { class: 'saying' },
    faults.map(fault => item('bad', 'alert', fault)),
    summary.map(itemOf),
  );

/**
 * Opens an editor. Resolves to true if `send` accepted the text.
 * @param examples  templates, as [[label, text]]
 * @param above     a field to show above the editor
 * @param check     text => { summary, faults }; runs as the user types, and any fault prevents saving
 */
export function edit(
  /** @type {Options} */ {
    title,
    label = 'Document',
    hint,
    text,
    examples = [],
    check,
    action = 'Save',
    send,
    look,
    above,
  },
) {
  return new Promise(resolve => {
    let isDone = false,
      timer;
    const area = h('textarea', {
      class: 'code',
      spellcheck: 'false',
      autocapitalize: 'off',
      autocomplete: 'off',
      autofocus: true,
      required: true,
      value: text,
    });
    const said = h('div', { role: 'status' });
    const judge = () => {
      const found = check?.(area.value);
      if (found) fill(said, saying(found.summary, found.faults));
      return found;
    };
    const begin = select([['', 'Start from an example…'], ...examples.map(([name], i) => [String(i), name])], '', {
      'aria-label': 'Start from an example',
      onchange: () => {
        if (begin.value) {
          [, area.value] = examples[+begin.value];
          begin.value = '';
          judge();
          area.focus();
        }
      },
    });
    area.addEventListener('input', () => {
      clearTimeout(timer);
      timer = setTimeout(judge, 250);
    });
    const close = open(
      { title, look: 'editor', closed: () => resolve(isDone) },
      form(
        {
          action,
          look,
          cancel: () => close(),
          send: async () => {
            if (judge()?.faults.length) throw new Error('Fix the errors above, then save again.');
            isDone = (await send(area.value)) !== false;
            if (isDone) close();
            return isDone;
          },
        },
        above,
        examples.length > 0 && begin,
        field(label, area, hint),
        said,
      ),
    );
    judge();
  });
}

/** Formats XML with indentation and without the default namespace. */
export function pretty(node, depth = 0) {
  const indent = '  '.repeat(depth),
    attributes = [...node.attributes].map(a => (a.name === 'xmlns' ? '' : ` ${a.name}="${escaped(a.value)}"`)).join('');
  const inner = node.children.length
    ? `\n${[...node.children].map(c => pretty(c, depth + 1)).join('')}${indent}`
    : escaped(node.textContent);
  return `${indent}<${node.tagName}${attributes}>${inner}</${node.tagName}>\n`;
}
