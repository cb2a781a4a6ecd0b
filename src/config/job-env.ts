/** Returns the values of `--job-env`, and adds a problem for each invalid one. */
export function readJobEnv(given: readonly string[], problems: string[]): readonly string[] {
  const patterns = given.filter((pattern) => pattern !== '');
  for (const pattern of patterns) {
    // The text isn't quoted in this message, because people try NAME=value with a password.
    if (!/^[A-Za-z_]\w*\*?$/.test(pattern))
      problems.push('job-env must be the name of a variable, or the beginning of names followed by *, such as SHOP_*');
    else if (/^(?:CARILLON|DKRON)_/i.test(pattern))
      problems.push(`job-env can't pass ${pattern} to jobs, because the settings of the node contain its keys`);
  }
  return patterns;
}
