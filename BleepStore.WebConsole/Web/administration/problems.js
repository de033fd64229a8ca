// Groups the findings of the status, as "bleepstore status" does.

/** Returns one entry for the causes that share a kind and an action, with their messages and those of their effects. */
export function problemsOf(findings, namesServers) {
  const textOf = ({ servers, message }) =>
    namesServers && servers.length > 0 ? `${servers.join(', ')}: ${message}` : message;
  const problems = [];
  for (const finding of findings) {
    const { code, severity, caused_by } = finding,
      action = finding.action?.text,
      cause = caused_by && problems.find(problem => problem.code === caused_by),
      same = code && problems.find(problem => problem.code === code && problem.action === action);
    if (cause) cause.effects.push(textOf(finding));
    else if (same) same.causes.push(textOf(finding));
    else problems.push({ code, action, isWarning: severity === 'warning', causes: [textOf(finding)], effects: [] });
  }
  return problems;
}
