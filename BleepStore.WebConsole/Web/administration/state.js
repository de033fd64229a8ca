// Whether a user, group or key gives access, and where it comes from.
import { confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { date } from '../lib/format.js';
import { clock } from '../lib/sign.js';
import { all, text } from '../lib/xml.js';
import { badge, line } from '../panels/panels.js';

export const isExpired = key => Date.parse(text(key, 'Expiration')) <= +clock.now();

export const isInDirectory = identity => !!text(identity, 'DirectoryName');

/** Returns the badge of a user or group that gives no access, or false. */
export function stateBadge(identity) {
  if (text(identity, 'Status') === 'Disabled') return badge('Disabled', 'bad');
  if (text(identity, 'DirectorySuspension')) return badge('Suspended by the directory', 'bad');
  return isExpired(identity) && badge('Expired', 'bad');
}

/** Reads an identity. The response for a group also has its members, which are left out. */
export const readIdentity = async (iam, kind, name) =>
  all(await iam(`Get${kind.word}`, { [kind.name]: name }), kind.word)[0];

const EFFECTS = {
  user: 'The user’s keys and sessions do not work while it is disabled.',
  group: 'The members are denied all access while the group is disabled.',
};

function originOf(identity, kind) {
  if (isInDirectory(identity))
    return `This ${kind.one} comes from the directory (${text(identity, 'DirectoryName')}), which restores its memberships. To end access, disable the user or change the directory.`;
  return (
    text(identity, 'Path') === '/oidc/' &&
    `${text(identity, 'Description') ?? 'Keys of an OpenID Connect user'}. Each key has the permissions of its role. Policies on this page can only deny.`
  );
}

function expiryOf(identity) {
  const end = text(identity, 'Expiration');
  return end && `Access ${isExpired(identity) ? 'ended' : 'ends'} ${date(end)}, because an inline policy denies it.`;
}

/** The row with an identity's ARN and state. Only root can disable and enable. */
export const status = ({ admin, iam, session, signal }, kind, name) =>
  line('Status', signal, async () => {
    const identity = await readIdentity(iam, kind, name),
      isDisabled = text(identity, 'Status') === 'Disabled',
      effect = EFFECTS[kind.one],
      path = `/admin/${kind.one}s/${encodeURIComponent(name)}/status`,
      send = () => admin('PUT', path, { body: { active: isDisabled } }).then(() => true);
    const disable = () => confirm({ title: `Disable ${name}?`, text: effect, action: 'Disable', send });
    return {
      badge: stateBadge(identity),
      text: [
        h('p', {}, h('code', {}, text(identity, 'Arn'))),
        isDisabled && effect,
        expiryOf(identity),
        originOf(identity, kind),
      ],
      actions: [effect && session.has('server') && (isDisabled ? ['Enable', send] : ['Disable', disable])],
    };
  });
