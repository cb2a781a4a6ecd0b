import type { JobName, NodeName, Stamp, WallMs } from '../../common/units.ts';
import type { SchedulePause } from '../pauses/records.ts';
import { isMissingVariableReason } from '../variables/variables.ts';
import type { RunNote } from './records.ts';

/** Dkron's message if no node matches the job's tags. */
export const noTargets = (name: JobName): string => `no target nodes found to run job ${name}`;

/*
 * The reasons of missed and skipped runs are part of the hashed state, so all servers must store the same text. Reasons
 * of earlier releases are sentences. New ones are codes with optional details, which are converted to sentences when
 * they are shown.
 */

/**
 * The stored reason of due times that were skipped because of a pause. The details are the reason that the user gave
 * for the pause.
 */
export const pausedReason = ({ reason }: Pick<SchedulePause, 'reason'>): string =>
  reason === '' ? 'schedule_paused' : `schedule_paused: ${reason}`;

/** Returns the reason that the user gave for the pause, or null if the due times were skipped for a different reason. */
export const reasonOfPause = (reason: string): string | null => {
  const match = /^schedule_paused(?:: (.*))?$/s.exec(reason);
  return match === null ? null : (match[1] ?? '');
};

export const isPausedReason = (reason: string): boolean => reasonOfPause(reason) !== null;

/** The stored reason of a run that didn't start, because the only suitable node that was online was cordoned. */
export const cordonedReason = (node: NodeName): string => `node_cordoned: ${node}`;
export const isCordonedReason = (reason: string): boolean => /(?:^|: )node_cordoned: /.test(reason);

/** The stored reason of a due time that was skipped, because the job had run at its former time before it was moved. */
export const movedReason = 'schedule_moved';

/** The stored reason of a run that a user has stopped before it could start. The details are the name of the user. */
export const runStoppedReason = (who: string): string => (who === '' ? 'run_stopped' : `run_stopped: ${who}`);
export const isRunStoppedReason = (reason: string): boolean => /(?:^|: )run_stopped(?:: |$)/.test(reason);

/**
 * The stored reasons of runs that should have taken place, but didn't: because of a limit or an error, because the job can
 * never run as it is defined, or because the cluster no longer knows whether it has already run them.
 */
const obstacles = [
  /no target nodes found to run job /,
  /(?:^|: )node_cordoned: /,
  /job is quarantined/,
  /^\d+ launches of the job have not ended/,
  /^\d+ executions/,
  /^\S+ is required and has no default/,
  /^may have run: the cluster came back from an older copy/,
];

/** Whether a run was skipped although it should have taken place. */
export const isObstacle = (reason: string): boolean =>
  isMissingVariableReason(reason) || obstacles.some((obstacle) => obstacle.test(reason));

/**
 * The first words of the stored reason if a manual run, or the run after a pause, could not start. The time in such a
 * record is when this was noticed, and not a due time.
 */
export const manualRunWords = 'run by hand';

export const isManualRunReason = (reason: string): boolean => reason.startsWith(manualRunWords);

/** Matches the beginning of such a reason, up to what has prevented the run. */
export const manualPrefix = new RegExp(`^${manualRunWords}(?:, planned for \\S+| for \\S+)?: `);

/**
 * The stored reason if a rollout was stopped early. The details are the number of nodes on which the job failed, and
 * the number of nodes on which it wasn't started.
 */
export const rolloutStoppedReason = (failed: number, leftOut: number): string =>
  `rollout_stopped: ${failed} ${leftOut}`;

/**
 * The stored reason if a job was disabled after a run had started on some of its nodes. The details are the number of nodes
 * on which it wasn't started.
 */
export const disabledDuringRunReason = (leftOut: number): string => `disabled_during_run: ${leftOut}`;

/** Whether a run has started, but not on all of its nodes. */
export const leavesOutNodes = (reason: string): boolean => /^(?:rollout_stopped|disabled_during_run): /.test(reason);

const notStartedOn = (leftOut = ''): string => `not started on ${leftOut} more ${leftOut === '1' ? 'node' : 'nodes'}`;

const sentences: Readonly<Record<string, (details: string) => string>> = {
  node_cordoned: (node) => `the node ${node} was cordoned, so it started no new runs`,
  schedule_paused: (reason) => (reason === '' ? 'schedule paused' : `schedule paused: ${reason}`),
  schedule_moved: () => 'the job had already run at its former time, before it was moved',
  run_stopped: (who) => `stopped${who === '' ? '' : ` by ${who}`} before it had started`,
  rollout_stopped(numbers) {
    const [failed, leftOut] = numbers.split(' ');
    return `${notStartedOn(leftOut)}, because ${failed} failed (rollout.stop_after)`;
  },
  disabled_during_run: (leftOut) => `${notStartedOn(leftOut)}, because the job was disabled`,
};

interface Run {
  readonly runStamp: Stamp;
  readonly dueMs: WallMs;
}

/** Whether the note says that this run was not started on all of its nodes. */
export const leavesOutNodesOf = ({ reason, fromMs, runStamp }: RunNote, run: Run): boolean =>
  leavesOutNodes(reason) && (runStamp === undefined ? fromMs === run.dueMs : runStamp === run.runStamp);

/** Says on how many nodes a run was not started, and why. Empty if it was started on all of them. */
export function describeLeftOutNodes(notes: readonly RunNote[], run: Run): string {
  const note = notes.find((one) => leavesOutNodesOf(one, run));
  return note === undefined ? '' : describeNoteReason(note.reason);
}

/**
 * Converts the stored reason of a missed or skipped run to the text in the API, events and log lines. These texts must not
 * change, because programs search for them.
 */
export function describeNoteReason(stored: string): string {
  const [prefix = ''] = manualPrefix.exec(stored) ?? [];
  const reason = stored.slice(prefix.length);
  const [, code = '', details = ''] = /^([a-z_]+)(?:: (.*))?$/s.exec(reason) ?? [];
  return prefix + (Object.hasOwn(sentences, code) ? (sentences[code]?.(details) ?? reason) : reason);
}
