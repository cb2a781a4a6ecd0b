/** Texts for the states of jobs, runs and attempts. */
export const stateWords = {
  running: 'Running',
  succeeded: 'Succeeded',
  repaired: 'Succeeded on rerun',
  marked: 'Marked as done',
  failed: 'Failed',
  partly: 'Partly failed',
  stopped: 'Stopped',
  lost: 'Lost',
  missed: 'Missed',
  blocked: 'Blocked',
  notDone: 'Not done',
  late: 'Late',
  waiting: 'Waiting',
  skipped: 'Skipped',
  never: "Can't run",
  twice: 'Runs twice',
  paused: 'Paused',
  disabled: 'Disabled',
  fresh: 'Not run yet',
} as const;

export type StateName = keyof typeof stateWords;

/** The states in which the API reports runs, and how they are shown. */
export const shownRunStates = {
  succeeded: 'succeeded',
  failed: 'failed',
  partially_failed: 'partly',
  lost: 'lost',
  stopped: 'stopped',
  replaced: 'stopped',
  running: 'running',
  waiting: 'waiting',
  skipped: 'skipped',
  missed: 'missed',
  blocked: 'blocked',
} as const satisfies Readonly<Record<string, StateName>>;
