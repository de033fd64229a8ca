// Deletes a user, group, role or policy. IAM needs several requests for that, so the server checks all of them first.
import { confirm } from '../lib/dialogs.js';
import { h } from '../lib/dom.js';
import { count } from '../lib/format.js';
import { discardPolicy } from './granted-policies.js';

async function plan({ admin }, kind, name) {
  const found = await admin('GET', '/console/identity-rights', { query: { kind, name, deletion: true } });
  if (found.obstacle) throw new Error(`Nothing was deleted. ${found.obstacle}`);
  return found;
}

/** Resolves to true once the identity is deleted. `around` wraps the deletion, for a last check. */
export async function askToDelete(context, { kind, name, title, text, around = run => run() }) {
  const { mentions } = await plan(context, kind, name);
  let isStarted = false;
  const run = async () => {
    for (const { action, parameters } of (await plan(context, kind, name)).steps) {
      isStarted = true;
      await context.iam(action, parameters);
      if (kind !== 'policy' && action.startsWith('Detach')) await discardPolicy(context.iam, parameters.PolicyArn);
    }
    return true;
  };
  const warning = `${name} is named in ${count(mentions, 'bucket or trust policy', 'bucket or trust policies')}. Afterwards, select “Remove deleted principals” there, or the policy cannot be saved again.`;
  const isGone = await confirm(
    { title, text, action: 'Delete', send: () => around(run) },
    mentions > 0 && h('p', {}, warning),
  );
  if (isStarted && !isGone) context.refresh();
  return isGone;
}
