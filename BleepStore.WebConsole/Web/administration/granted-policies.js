// The managed policies that "Grant permissions" creates when a grant does not fit into an inline policy.
import { jsonText } from '../lib/edits.js';
import { text } from '../lib/xml.js';
import { documentIn, listed } from './iam.js';

const DESCRIPTION = 'Created by Grant permissions. The console deletes it when it is no longer attached.';

/** Returns the ARN of a managed policy with this document. An earlier grant may have left one with the name, which may have been edited. */
export async function savePolicy(iam, name, document) {
  const existing = await listed(iam, 'ListPolicies', 'Policies', { Scope: 'Local' });
  for (let number = 1; ; number++) {
    const candidate = number === 1 ? name : `${name}-${number}`,
      taken = existing.find(policy => text(policy, 'PolicyName').toLowerCase() === candidate.toLowerCase());
    if (!taken) {
      const parameters = { PolicyName: candidate, PolicyDocument: document, Description: DESCRIPTION };
      return text(await iam('CreatePolicy', parameters), 'Arn');
    }
    const arn = text(taken, 'Arn'),
      version = await iam('GetPolicyVersion', { PolicyArn: arn, VersionId: text(taken, 'DefaultVersionId') });
    if (documentIn(version, 'Document') === jsonText(document)) return arn;
  }
}

/** Deletes a policy that was just detached, if it came from a grant and nobody has edited it or still has it. */
export async function discardPolicy(iam, arn) {
  try {
    const policy = await iam('GetPolicy', { PolicyArn: arn }),
      isGenerated = text(policy, 'Description') === DESCRIPTION && text(policy, 'DefaultVersionId') === 'v1';
    if (isGenerated && text(policy, 'AttachmentCount') === '0') await iam('DeletePolicy', { PolicyArn: arn });
  } catch (e) {
    // An unattached policy gives no access, so it can stay if the caller may not delete it.
    if (![403, 404, 409].includes(e.status)) throw e;
  }
}
