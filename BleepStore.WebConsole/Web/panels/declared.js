// Marks a bucket or an identity that a file declares.
import { h, icon } from '../lib/dom.js';

/** Returns the banner, or nothing if `source` is empty. */
export const declared = (kind, source) =>
  source &&
  h(
    'section',
    { class: 'banner declared', 'aria-label': 'Declared' },
    icon('text'),
    h('p', {}, `This ${kind} is declared in ${source}. Change its declared settings there, and apply the change.`),
  );

/** Returns the banner for a user, group, role or policy. Only the server's administrator may ask. */
export async function declaredIdentity({ admin, session, signal }, kind, name) {
  if (!session.has('server')) return undefined;
  const found = await admin('GET', '/admin/config/declared', { query: { kind, name }, signal }).catch(() => undefined);
  return declared(kind, found?.declared_in);
}
