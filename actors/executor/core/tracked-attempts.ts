import { assert } from '../../../src/common/assert.ts';
import { joinTail } from '../../../src/common/tail-buffer.ts';
import {
  type AttemptId,
  type Epoch,
  earliestOf,
  type JobName,
  jobName,
  type MonoMs,
  monoMs,
  type WallNs,
} from '../../../src/common/units.ts';
import { withFields } from '../../../src/common/with-fields.ts';
import { decodeUtf8 } from '../../../src/encoding/json-reader.ts';
import type { ExecutorResult, OutsideTraces } from '../../../src/state/jobs/executors.ts';
import type { AttemptStart } from '../../../src/state/machine/changes.ts';
import { explainEnding } from '../../../src/state/outputs/explain-ending.ts';
import { closingLine, encodeText, lineAfter, stopLine, sumOfLines } from '../../../src/state/outputs/outputs.ts';
import { quotableOutput, relocatePasswords } from '../../../src/state/outputs/printed-passwords.ts';
import { detailsOf } from '../../../src/state/runs/attempts/attempt-result.ts';
import { type Ending, plainEnding, shutdownLines } from '../../../src/state/runs/attempts/endings.ts';
import type {
  SeenState,
  WorkerEvent,
  WorkerReport,
  WrittenOutput,
} from '../../../src/state/runs/attempts/node-messages.ts';
import type { StopReason } from '../../../src/state/runs/records.ts';
import { pipefailNote } from './pipefail-notes.ts';
import type { JournalEntry, WorkEnd, WorkerOptions } from './types.ts';

export const limits = {
  /** How long a node that is starting many attempts collects ended ones, to report them together. */
  nodeEndBatchDelayMs: 4,
  /** Interval at which a node resends an attempt's result until the leader confirms it. */
  finishResendMs: 5_000,
  /**
   * Maximum number of results to resend before a pause, and the length of this pause. Results may include large
   * outputs.
   */
  finishesPerTurn: 64,
  finishPauseMs: 20,
  /** The outputs of interrupted attempts share this size, because a report must also cross a slow line quickly. */
  reportedOutputBytes: 512 << 10,
} as const;

/**
 * An attempt that the node keeps track of. `journalling`: it was accepted, but doesn't run before its record is in
 * the journal. `interrupted`: it was running when its keeper or the previous process of the node ended. `finished`: it
 * has ended, but its result may not be committed yet.
 */
export type TrackedAttempt =
  | { phase: 'journalling'; entry: JournalEntry; readonly start: AttemptStart; stop: StopCause }
  | { phase: 'running'; entry: JournalEntry; readonly outputLimitBytes: number; stop: StopCause; isKept?: boolean }
  | { phase: 'interrupted'; entry: JournalEntry; written?: WrittenOutput | undefined }
  | { phase: 'finished'; entry: JournalEntry; readonly end: WorkEnd; sentAtMs: MonoMs | null };

/**
 * Why an attempt is stopped: because of a request, by the node itself (`node`), for example because it shuts down, or
 * because its keeper got a signal (`keeper`). Null if it isn't stopped.
 */
export type StopCause = StopReason | 'node' | 'keeper' | null;

export const isOpen = (phase: TrackedAttempt['phase']): boolean => phase === 'journalling' || phase === 'running';

/** Restores an attempt from the journal that the previous process of this node wrote. */
export function trackedFrom(entry: JournalEntry): TrackedAttempt {
  const { end } = entry;
  return end === null ? { phase: 'interrupted', entry } : { phase: 'finished', entry, end, sentAtMs: null };
}

export function checkTracked(id: AttemptId, held: TrackedAttempt, epoch: Epoch): void {
  assert(held.entry.id === id, 'an attempt must be stored under its own ID');
  assert(
    (held.phase === 'finished') === (held.entry.end !== null),
    "an attempt must have a result if it is finished, and none if it isn't",
  );
  if (held.phase === 'journalling') assert(held.start.epoch === epoch, 'a start must belong to the current epoch');
}

export const acknowledgementOf = ({ id, startedAtNs }: JournalEntry): WorkerEvent => ({
  type: 'startAcknowledged',
  id,
  startedAtNs,
});

export const entryOf = ({ id, job, executor }: AttemptStart, startedAtNs: WallNs, isLeased: boolean): JournalEntry => {
  const entry = { id, job, executor, startedAtNs, process: null, end: null };
  return isLeased ? { ...entry, needsLease: true } : entry;
};

/** Returns where the Kubernetes Job of an ended attempt is. Null if the attempt had no such Job. */
export function tracesOf({ id, job, cluster = '', end }: JournalEntry): OutsideTraces | null {
  if (job === null || end?.pod === undefined) return null;
  return { executionId: id, jobName: job, cluster, namespace: end.pod.namespace };
}

/**
 * Whether the attempt may only run while the node has a lease. Without one, the leader may assume that the attempt
 * has ended, and start another one elsewhere.
 */
export const needsLease = ({
  exclusive,
  limited,
  keepsSlot,
}: Pick<AttemptStart, 'exclusive' | 'limited' | 'keepsSlot'>): boolean =>
  (exclusive || limited === true) && keepsSlot !== true;

/** Creates the report that the dispatcher of a new leader receives. */
export function reportOf(
  options: WorkerOptions,
  held: Iterable<TrackedAttempt>,
  seen: SeenState,
): Extract<WorkerEvent, { type: 'workerReport' }> {
  const running: JournalEntry[] = [];
  const finished: AttemptId[] = [];
  const cutOff: Interrupted[] = [];
  for (const one of held) {
    if (one.phase === 'interrupted') cutOff.push(one);
    else if (one.phase === 'finished') finished.push(one.entry.id);
    else running.push(one.entry);
  }
  const interrupted = describeInterrupted(cutOff, options.outputLimitBytes);
  const { node, epoch, sameBoot, journalSince } = options;
  const damage = options.isJournalDamaged === true ? { isJournalDamaged: true } : {};
  const jobs = running.length === 0 ? {} : { runningJobs: running.map(({ job }) => job ?? jobName('')) };
  const attempts = { running: running.map(({ id }) => id), finished, interrupted, ...jobs };
  return { type: 'workerReport', node, epoch, sameBoot, journalSince, ...attempts, seen, ...damage };
}

type Interrupted = TrackedAttempt & { phase: 'interrupted' };

function describeInterrupted(all: readonly Interrupted[], limitBytes: number): WorkerReport['interrupted'] {
  const withOutput = all.filter(({ written }) => written !== undefined && written.output.length > 0);
  const shareBytes = Math.min(limitBytes, Math.floor(limits.reportedOutputBytes / withOutput.length));
  return all.map(({ entry: { id, startedAtNs }, written }) => {
    if (written === undefined || written.output.length === 0) return { id, startedAtNs };
    const output = joinTail([written.output], shareBytes);
    const droppedBytes = written.droppedBytes + written.output.length - output.length;
    return { id, startedAtNs, written: { output, droppedBytes } };
  });
}

/**
 * The output in Dkron's format: the error line, if any, followed by the last part of what the job wrote. If somebody
 * has stopped the attempt, it counts as failed regardless of its exit code, and a line at the end says that it was
 * stopped.
 */
export function createWorkEnd(
  job: string,
  result: ExecutorResult,
  stop: StopCause,
  limitBytes: number,
): Omit<WorkEnd, 'finishedAtNs'> {
  const before = encodeText(result.success ? '' : `${result.error}\n`);
  const after = lastLine(result, stop, result.output);
  const success = result.success && !isStop(stop);
  const pieces = [before, result.output, after];
  const joined = joinTail(pieces, limitBytes);
  const cutBytes = pieces.reduce((sum, piece) => sum + piece.length, 0) - joined.length;
  // If the output is too long, the error line is the first part to be removed. It doesn't count as dropped output.
  const droppedBytes = result.droppedBytes + Math.max(0, cutBytes - before.length);
  const printedPasswords = relocatePasswords(result, joined);
  const ending = {
    success,
    output: joined,
    droppedBytes,
    ...(result.isFinal === true ? { isFinal: true } : {}),
    ...detailsOf(withFields(result, { ending: endingOf(job, result, stop), printedPasswords })),
  };
  if (droppedBytes === 0) return ending;
  const cut = result.output.subarray(0, Math.max(0, cutBytes - before.length));
  const droppedLines = sumOfLines(result.droppedBytes, result.droppedLines, cut);
  return droppedLines === undefined ? ending : { ...ending, droppedLines };
}

function endingOf(job: string, result: ExecutorResult, stop: StopCause): Ending | undefined {
  const { success, error, exitCode, output, remark } = result;
  const way = result.way ?? { code: exitCode === undefined ? 'error' : 'exit', value: String(exitCode ?? '') };
  if (isStop(stop)) {
    const line = decodeUtf8(stopLine(stop, output)).trim();
    return { ...explainEnding(way, { job, error, output: encodeText('') }), line };
  }
  if (success) return exitCode ? plainEnding(way) : undefined;
  const ending = explainEnding(way, { job, error, output: quotableOutput(output, result.printedPasswords), remark });
  const line = noteOf(result, stop);
  // The problem is named after the shutdown or the broken pipe, not after the signal or the last words of the job.
  const isCause = stop !== null || line === pipefailNote(result);
  if (line !== '' && isCause) return { ...plainEnding(way, ending.error), line, cause: line, key: line };
  return line !== '' && ending.cause === '' ? { ...ending, line, context: [] } : ending;
}

/** Explains a failure whose exit status doesn't show its cause. Empty if there is nothing to add. */
function noteOf(result: ExecutorResult, stop: StopCause): string {
  const { success, error, way } = result;
  if (success || (way !== undefined && way.code !== 'signal')) return '';
  if (stop === 'node' || stop === 'keeper') return shutdownLines[stop];
  // A shell exits with 137 if its command was killed.
  const isKilled = way?.value === 'killed' || error === 'exit status 137';
  return isKilled ? 'killed, but not by Carillon: the host may have run out of memory' : pipefailNote(result);
}

/**
 * The lines that clients get after the live output of the job: the error line, and the line that says that the job was
 * stopped.
 */
export function createClosingLines(result: ExecutorResult, stop: StopCause): Uint8Array {
  if (result.success) return lastLine(result, stop, result.output);
  const errorLine = lineAfter(result.error, result.output);
  return joinTail([errorLine, lastLine(result, stop, errorLine)], Number.MAX_SAFE_INTEGER);
}

/** True if somebody has requested the stop. False if the node or its keeper has stopped the attempt. */
export const isStop = (stop: StopCause): stop is StopReason => stop !== null && stop !== 'node' && stop !== 'keeper';

/** Says why the job was stopped or killed. Empty if there is nothing to say. */
function lastLine(result: ExecutorResult, stop: StopCause, preceding: Uint8Array): Uint8Array {
  if (isStop(stop)) return stopLine(stop, preceding);
  const note = noteOf(result, stop);
  return note === '' ? encodeText('') : closingLine(note, preceding);
}

export type Finished = TrackedAttempt & { phase: 'finished' };

/**
 * Decides when results are sent to the leader. Under load, they are collected for a moment and sent together. Each
 * result is sent repeatedly until the leader confirms that it is committed.
 */
export class ResultRetransmission {
  #nextMs: MonoMs | null = null;
  /** Results that have not been sent yet. */
  #gathered: Finished[] = [];
  #gatheredUntilMs: MonoMs | null = null;

  gather(held: Finished, nowMs: MonoMs): void {
    this.#gathered.push(held);
    this.#gatheredUntilMs ??= monoMs(nowMs + limits.nodeEndBatchDelayMs);
  }

  /** Returns the collected results if they must be sent now. Otherwise, returns an empty list. */
  takeGathered(nowMs: MonoMs, isHurried: boolean): readonly Finished[] {
    if (this.#gatheredUntilMs === null || (nowMs < this.#gatheredUntilMs && !isHurried)) return [];
    const gathered = this.#gathered;
    this.#forgetGathered();
    return gathered;
  }

  sent(held: Finished, nowMs: MonoMs): void {
    held.sentAtMs = nowMs;
    this.#nextMs ??= monoMs(nowMs + limits.finishResendMs);
  }

  isDue(nowMs: MonoMs): boolean {
    return this.#nextMs !== null && this.#nextMs <= nowMs;
  }

  nextDeadline(): MonoMs | null {
    return earliestOf([this.#nextMs, this.#gatheredUntilMs]);
  }

  /**
   * Returns the results to send or repeat now. After a long election there may be many, so their number per call is
   * limited.
   */
  take(all: Iterable<TrackedAttempt>, nowMs: MonoMs): Finished[] {
    this.#forgetGathered();
    const due: Finished[] = [];
    let nextMs: number = Number.POSITIVE_INFINITY;
    for (const held of all) {
      if (held.phase !== 'finished') continue;
      if (held.sentAtMs !== null && held.sentAtMs + limits.finishResendMs > nowMs) {
        nextMs = Math.min(nextMs, held.sentAtMs + limits.finishResendMs);
      } else if (due.length === limits.finishesPerTurn) {
        nextMs = nowMs + limits.finishPauseMs;
        break;
      } else {
        due.push(held);
        nextMs = Math.min(nextMs, nowMs + limits.finishResendMs);
      }
    }
    this.#nextMs = nextMs === Number.POSITIVE_INFINITY ? null : monoMs(nextMs);
    return due;
  }

  #forgetGathered(): void {
    this.#gathered = [];
    this.#gatheredUntilMs = null;
  }
}

type Leased = Pick<AttemptStart, 'id' | 'stamp' | 'cause'>;

/**
 * Attempts that may only run while the node has a lease (`needsLease`). If the leader may assume that such an attempt has ended, for example
 * because this node has lost contact, it may launch the job elsewhere. The attempt is then revoked, which means that
 * this node stops it.
 */
export class LeasedWork {
  readonly #byJob = new Map<JobName, Map<AttemptId, Leased>>();
  readonly #jobs = new Map<AttemptId, JobName>();
  readonly #revoked = new Set<AttemptId>();

  add({ id, job, stamp, cause }: Leased & { readonly job: JobName }): void {
    const others = this.#byJob.get(job) ?? new Map<AttemptId, Leased>();
    this.#byJob.set(job, others.set(id, { id, stamp, cause }));
    this.#jobs.set(id, job);
  }

  drop(id: AttemptId): void {
    const job = this.#jobs.get(id);
    if (job === undefined) return;
    const others = this.#byJob.get(job);
    others?.delete(id);
    if (others?.size === 0) this.#byJob.delete(job);
    this.#jobs.delete(id);
    this.#revoked.delete(id);
  }

  get isEmpty(): boolean {
    return this.#jobs.size === 0;
  }

  has(id: AttemptId): boolean {
    return this.#jobs.has(id);
  }

  ids(): AttemptId[] {
    return [...this.#jobs.keys()];
  }

  /** Marks an attempt as revoked. Returns false if it already was. */
  revoke(id: AttemptId): boolean {
    if (this.#revoked.has(id)) return false;
    this.#revoked.add(id);
    return true;
  }

  isRevoked(id: AttemptId): boolean {
    return this.#revoked.has(id);
  }

  /**
   * Returns the attempts that must end before `start` may begin. The leader assumes that they have already ended,
   * otherwise it would not have launched the job again. As in Dkron, only scheduled runs must not overlap: manual runs
   * and child jobs may.
   */
  conflictsWith(start: AttemptStart): Leased[] {
    if (!start.exclusive || start.cause !== 'schedule') return [];
    return [...(this.#byJob.get(start.job)?.values() ?? [])].filter(
      ({ id, cause }) => cause === 'schedule' && id !== start.id,
    );
  }
}
