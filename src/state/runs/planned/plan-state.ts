/**
 * - `planned`: it waits in its own record for its time, and then for room, the end of a pause, or the undo of a deletion.
 * - `queued`: it is open, and waits for a pool, an absent node, or its turn among the runs of other jobs.
 * - `running`: an attempt is running.
 * - `retrying`: an attempt has failed, and the next one hasn't started.
 * - `not_done`: its work is listed. It keeps this state while a rerun repeats it, and users see the phase of that run.
 * - `settled`: it has succeeded, or a person, its application or `latest_only` has decided that it needn't.
 */
export const planStates = ['planned', 'queued', 'running', 'retrying', 'not_done', 'settled'] as const;
export type PlanState = (typeof planStates)[number];

/**
 * - `plan`: the key gets a time, at which the scheduler looks at it.
 * - `wait`: the run can't start an attempt yet.
 * - `start`, `retry`: an attempt has started, or sleeps.
 * - `succeed`, `fail`: the run has ended, or a late report has corrected its result. Each end but a success is `fail`.
 * - `cancel`: no further attempt may start.
 * - `list`, `settle`: its work has entered or left the list of what is not done.
 * - `annotate`: the record changes, but not the state.
 * - `erase`: the key has expired, or its job is gone for good.
 */
export type PlanEvent =
  | 'plan'
  | 'wait'
  | 'start'
  | 'retry'
  | 'succeed'
  | 'fail'
  | 'cancel'
  | 'list'
  | 'settle'
  | 'annotate'
  | 'erase';

/** `unknown` is a key without a run. */
export type KeyState = PlanState | 'unknown';

/** What each event does to a key in each state. An event that a state doesn't name is refused. */
export const planTransitions: Readonly<Record<KeyState, Readonly<Partial<Record<PlanEvent, KeyState>>>>> = {
  // Only restores and conversions add runs that have already begun.
  unknown: { plan: 'planned', retry: 'retrying', fail: 'not_done', settle: 'settled' },
  planned: { plan: 'planned', wait: 'queued', fail: 'not_done', cancel: 'settled', erase: 'unknown' },
  queued: {
    plan: 'planned',
    wait: 'queued',
    start: 'running',
    retry: 'retrying',
    succeed: 'settled',
    fail: 'not_done',
    cancel: 'settled',
    erase: 'unknown',
  },
  running: { wait: 'queued', retry: 'retrying', succeed: 'settled', fail: 'not_done', annotate: 'running' },
  retrying: {
    wait: 'queued',
    start: 'running',
    retry: 'retrying',
    succeed: 'settled',
    fail: 'not_done',
    cancel: 'settled',
    erase: 'unknown',
  },
  not_done: {
    plan: 'planned',
    succeed: 'settled',
    fail: 'not_done',
    cancel: 'settled',
    settle: 'settled',
    annotate: 'not_done',
    erase: 'unknown',
  },
  settled: {
    plan: 'planned',
    succeed: 'settled',
    fail: 'not_done',
    cancel: 'settled',
    list: 'not_done',
    settle: 'settled',
    annotate: 'settled',
    erase: 'unknown',
  },
};

export const acceptsEvent = (state: KeyState, event: PlanEvent): boolean => planTransitions[state][event] !== undefined;

export const isEndedState = (state: PlanState): boolean => state === 'not_done' || state === 'settled';
