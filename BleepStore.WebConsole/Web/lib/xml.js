// Reads and writes S3 XML documents. All text is escaped on output.
const escapes = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;', '\r': '&#13;' };

/** Builds an element from text or child elements. Undefined content omits the element. */
export function element(name, content) {
  if (content === undefined || content === null) return new Markup('');
  const inner = Array.isArray(content) ? content.map(String).join('') : content instanceof Markup ? content : String(content).replace(/[&<>"\r]/g, c => escapes[c]);
  return new Markup(`<${name}>${inner}</${name}>`);
}

class Markup {
  constructor(text) { this.text = text; }
  toString() { return this.text; }
}

/** Returns all descendants with the given tag name. */
export const all = (node, name) => [...(node?.getElementsByTagName(name) ?? [])];

/** Returns the text of the first matching descendant, or undefined. */
export const text = (node, name) => node?.getElementsByTagName(name)[0]?.textContent;

/** Decodes a key from a listing with encoding-type=url. */
export const decoded = value => decodeURIComponent((value ?? '').replace(/\+/g, ' '));
