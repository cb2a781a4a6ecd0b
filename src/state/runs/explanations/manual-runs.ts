/** Says what is special about a manual run of a job with parents. `children`: the jobs that run after it. */
export function describeRunWithoutParents(parents: readonly string[], children: readonly string[] | null): string {
  const starts = children?.length ? `, and can still start ${children.join(' and ')}` : '';
  return `this run doesn't get the values of ${parents.join(' and ')}${starts}`;
}
