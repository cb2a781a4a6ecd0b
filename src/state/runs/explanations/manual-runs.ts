/** Says what is special about a manual run of a job with parents. `children`: the jobs that run after it. */
export function describeRunWithoutParents(parents: readonly string[], children: readonly string[] | null): string {
  const starts = children?.length ? `, and can still start ${children.join(' and ')}` : '';
  return `this run doesn't get the values of ${parents.join(' and ')}${starts}`;
}

/** Says that a manual run doesn't settle the latest due time. */
export const describeUndoneDueRun = (dueTime: string): string =>
  `the run that was due at ${dueTime} is not done, and stays listed`;

/** Says that a manual run doesn't replace the run that waits for the end of a pause. */
export const describeRunAfterPause = (job: string): string =>
  `the job was due during its pause, and runs again when the pause ends. To prevent that: carillon jobs skip ${job} --after-pause`;

/** Says that a run which a person starts ignores the pauses of later steps. */
export const describePausedSteps = (steps: readonly string[]): string =>
  `${steps.join(' and ')} ${steps.length === 1 ? 'is' : 'are'} paused, but can start after this run anyway`;
