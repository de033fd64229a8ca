// A policy shows a deleted user or role as its unique ID, and cannot be saved again until that is removed.
const DELETED = /^A(ID|RO)A[A-Z0-9]+(:.*)?$/;

const listOf = value => [value ?? []].flat();
const isDeleted = name => DELETED.test(name);
const fieldOf = statement => (statement.NotPrincipal ? 'NotPrincipal' : 'Principal');
const namesIn = statement => listOf(statement[fieldOf(statement)]?.AWS);

/** Returns a statement that applies to the same existing principals, or undefined if there are none. */
function clean(statement) {
  const names = namesIn(statement);
  if (!names.some(isDeleted)) return statement;
  const field = fieldOf(statement),
    principals = { ...statement[field], AWS: names.filter(name => !isDeleted(name)) };
  if (!principals.AWS.length) delete principals.AWS;
  if (Object.keys(principals).length) return { ...statement, [field]: principals };
  if (field === 'Principal') return undefined;

  // Everyone except nobody is everyone.
  const forEveryone = { ...statement, Principal: '*' };
  delete forEveryone.NotPrincipal;
  return forEveryone;
}

/**
 * Looks for deleted principals in a stored bucket or trust policy.
 * @returns undefined if there are none, or { warning, rest }. `rest` is the policy without them, or undefined if no statement remains
 */
export function findDeleted(text) {
  if (!/"A(ID|RO)A/.test(text)) return undefined;
  const policy = JSON.parse(text),
    statements = listOf(policy.Statement),
    found = statements.flatMap((statement, i) =>
      namesIn(statement)
        .filter(isDeleted)
        .map(name => `${name} in statement ${statement.Sid || i + 1}`),
    );
  if (!found.length) return undefined;
  const kept = statements.map(clean).filter(Boolean);
  return {
    warning: `The policy cannot be saved while it names a deleted user or role: ${found.join(', ')}.`,
    rest: kept.length ? JSON.stringify({ ...policy, Statement: kept }, null, 2) : undefined,
  };
}
