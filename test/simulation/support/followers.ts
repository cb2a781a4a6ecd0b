import { inspect } from 'node:util';
import { expect } from 'vitest';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { parentsOf } from '../../../src/state/runs/chains/after.ts';
import type { ReasonCode } from '../../../src/state/runs/reasons/reasons.ts';
import type { AttemptRecord, Run, RunNote } from '../../../src/state/runs/records.ts';
import type { JobHistory } from './mirror.ts';
import { isSuccessStopped } from './result-invariants.ts';
import type { Tally } from './tally.ts';

type HistoryOf = (name: string) => JobHistory | undefined;

/** What is known about a job with `after` since it was created, or since its parents were changed. */
interface Watched {
  readonly rule: string;
  /** Launches of this job. */
  readonly seen: Set<bigint>;
  /** Launches of its parents whose results no longer count: they were already used, or the launch had ended before. */
  readonly over: Set<bigint>;
  /** Launches of its parents whose results may have been used in the meantime. */
  readonly inDoubt: Set<bigint>;
  /** Latest notes of the job and its parents, because skipped runs also use up results. */
  readonly notes: string;
}

/**
 * Results that are at most this far apart are always combined, because the default limit is 12 hours. They can only be
 * further apart if the clock was changed.
 */
const waitsMs = 6 * 3_600_000;

/**
 * Checks the rules for `after` after every event. A launch uses one matching result of each parent. If the parents have
 * a common ancestor, the results go back to the same launch of it. No result is used twice or after it has become
 * outdated. Once all results are available, the job is launched.
 */
export class Followers {
  readonly #watched = new Map<string, Watched>();
  /** For each launch that followed others: the launches that it followed, by job. */
  readonly #parentsOf = new Map<bigint, ReadonlyMap<string, bigint>>();
  /** The latest stamp when a launch was first seen to have ended. Launches that start later have higher stamps. */
  readonly #overBy = new Map<bigint, bigint>();
  readonly #tally: Tally;

  constructor(tally: Tally) {
    this.#tally = tally;
  }

  judge(reader: StateReader, touched: ReadonlySet<string>, historyOf: HistoryOf): void {
    const followers = new Set<JobHistory>();
    for (const name of touched) {
      const history = historyOf(name);
      if (history === undefined) continue;
      for (const launch of openRuns(reader, history.job)) this.#remember(launch);
      if (history.job.dependentJobs !== null) this.#noteEnds(reader, history);
      for (const one of [name, ...(history.job.dependentJobs ?? [])]) {
        const follower = historyOf(one);
        if (follower !== undefined && follower.job.after !== null) followers.add(follower);
      }
    }
    for (const follower of followers) this.#judge(reader, follower, historyOf);
  }

  #remember({ runStamp, cause, startedBy }: Run): void {
    if (cause !== 'parent' || this.#parentsOf.has(runStamp)) return;
    const parents = startedBy?.parents ?? [];
    this.#parentsOf.set(runStamp, new Map(parents.map((parent) => [parent.job, parent.runStamp])));
  }

  #noteEnds(reader: StateReader, history: JobHistory): void {
    const { lastStamp } = reader.meta();
    for (const runStamp of endedLaunches(reader, history))
      if (!this.#overBy.has(runStamp)) this.#overBy.set(runStamp, lastStamp);
  }

  #judge(reader: StateReader, history: JobHistory, historyOf: HistoryOf): void {
    const { job, executions } = history;
    const parents = parentsOf(job).map((name) => historyOf(name));
    const known = parents.filter((parent) => parent !== undefined);
    if (known.length < parents.length) expect.fail(`a parent of ${job.name} doesn't exist`);
    const rule = JSON.stringify(job.after);
    const notes = inspect(
      [notesOf(history), known.map((parent) => notesOf(parent, ['no_targets', 'disabled', 'disabled_during_run']))],
      { depth: null },
    );
    let watched = this.#watched.get(job.name);
    const begun = openRuns(reader, job).filter(
      ({ cause, runStamp }) => cause === 'parent' && !watched?.seen.has(runStamp),
    );
    const groups = new Set(begun.map(({ runStamp }) => runStamp as bigint));
    const hasUnseen = executions.some(
      ({ cause, runStamp }) => cause === 'parent' && !groups.has(runStamp) && watched?.seen.has(runStamp) !== true,
    );
    if (watched === undefined || watched.rule !== rule || watched.notes !== notes || hasUnseen) {
      const ended = known.flatMap((parent) => endedLaunches(reader, parent));
      const isNew = watched?.rule !== rule;
      // A starting node applies many entries at once, so launches may have started and ended without being seen here.
      const seen = new Set([...(watched?.seen ?? []), ...executions.map(({ runStamp }) => runStamp), ...groups]);
      const over = new Set([...(watched?.over ?? []), ...(isNew ? ended : [])]);
      for (const runStamp of groups) for (const end of this.#parentsOf.get(runStamp)?.values() ?? []) over.add(end);
      watched = { rule, seen, over, inDoubt: new Set(ended), notes };
      this.#watched.set(job.name, watched);
      return;
    }
    for (const { runStamp } of begun) {
      this.#judgeLaunch(job, runStamp, watched, known);
      watched.seen.add(runStamp);
    }
    this.#judgeWaiting(reader, job, watched, known);
  }

  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  #judgeLaunch(job: JobRecord, runStamp: bigint, { over }: Watched, parents: readonly JobHistory[]): void {
    const used = this.#parentsOf.get(runStamp) ?? new Map<string, bigint>();
    const wanted = job.after?.when === 'any' ? 1 : parents.length;
    if (used.size !== wanted) expect.fail(`${job.name}: a launch after ${used.size} results, not ${wanted}`);
    if (areDueTogether(parents, (parent) => used.get(parent.job.name)) === false)
      expect.fail(`${job.name}: a launch after results of different cycles`);
    for (const parent of parents) {
      const end = used.get(parent.job.name);
      if (end === undefined) continue;
      const about = `${job.name}: a launch after ${end} of ${parent.job.name}`;
      if (over.has(end)) expect.fail(`${about}, whose result was already used or outdated`);
      if (!isMatching(job, outcomesOf(parent, end))) expect.fail(`${about}, whose result does not match`);
      const ofAncestor = parents.find(({ job: other }) => this.#parentsOf.get(end)?.has(other.name) === true);
      const ancestor = ofAncestor?.job.name ?? '';
      if (ofAncestor === undefined && wanted > 1 && !parents.some((other) => other.job.parentJob === parent.job.name)) {
        const overBy = this.#overBy.get(end) ?? runStamp;
        const newer = parent.executions.find((one) => one.runStamp > overBy && one.runStamp < runStamp);
        // A scheduled result stays in its cycle, however often its job runs afterwards.
        if (newer !== undefined && dueMsOf(parent, end) === null)
          expect.fail(`${about}, although its parent had started again with ${newer.runStamp}`);
        this.#tally.count('after: launch after several jobs');
      } else if (ofAncestor !== undefined) {
        if (this.#parentsOf.get(end)?.get(ancestor) !== used.get(ancestor))
          expect.fail(`${about}, which goes back to another launch of ${ancestor}`);
        this.#tally.count('after: launch after results of the same launch');
      } else if (wanted === 1) this.#tally.count('after: launch after any of several jobs');
      over.add(end);
    }
  }

  #judgeWaiting(reader: StateReader, job: JobRecord, { over, inDoubt }: Watched, parents: readonly JobHistory[]): void {
    const latest = parents.map((parent) => {
      const [last] = parent.executions.toReversed();
      const open = openRuns(reader, parent.job).map(({ runStamp }) => runStamp as bigint);
      if (last === undefined || open.some((runStamp) => runStamp >= last.runStamp) || over.has(last.runStamp))
        return null;
      if (inDoubt.has(last.runStamp)) return null;
      const outcomes = outcomesOf(parent, last.runStamp);
      return isMatching(job, outcomes)
        ? Math.max(...outcomes.map((one) => Number(one.finishedAtNs / 1_000_000n)))
        : null;
    });
    const ends = latest.filter((end) => end !== null);
    if (
      joinsSchedules(job, parents) &&
      areDueTogether(parents, ({ executions }) => executions.at(-1)?.runStamp) !== true
    )
      return;
    const isComplete = job.after?.when === 'any' ? ends.length > 0 : ends.length === parents.length;
    if (isComplete && Math.max(...ends) - Math.min(...ends) < waitsMs)
      expect.fail(`${job.name} has not run after ${parents.map((parent) => parent.job.name).join(' and ')}`);
    if (ends.length > 0) this.#tally.count('after: result that waits for another one');
  }
}

const joinsSchedules = ({ after }: JobRecord, parents: readonly JobHistory[]): boolean =>
  after?.when === 'all' && parents.every(({ job }) => job.parentJob === '');

/** Null if the schedule hasn't started this launch. */
const dueMsOf = ({ executions }: JobHistory, launch: bigint | undefined): number | null =>
  executions.find(({ runStamp, cause }) => runStamp === launch && cause === 'schedule')?.scheduledAtMs ?? null;

/** The parents in `jobs.ts` are due every few seconds, and that is the first number in their schedules. */
const intervalMsOf = ({ job }: JobHistory): number => 1_000 * Number(/\d+/.exec(job.schedule)?.[0]);

/**
 * Whether the launch of each parent is for the due time that is closest to that of the rarest parent, or for the earlier
 * one in a tie. Null if one of them has no due time.
 */
function areDueTogether(
  parents: readonly JobHistory[],
  launchOf: (parent: JobHistory) => bigint | undefined,
): boolean | null {
  const dated = parents.flatMap((parent) => {
    const dueMs = dueMsOf(parent, launchOf(parent));
    return dueMs === null ? [] : { dueMs, intervalMs: intervalMsOf(parent) };
  });
  const [leading] = dated.toSorted((a, b) => b.intervalMs - a.intervalMs);
  if (leading === undefined || dated.length < parents.length) return null;
  return dated.every(({ dueMs, intervalMs }) => {
    const beforeLeaderMs = leading.dueMs - dueMs;
    return -intervalMs / 2 < beforeLeaderMs && beforeLeaderMs <= intervalMs / 2;
  });
}

/** Returns the latest note about a skipped run with any reason or with one of these. */
const notesOf = ({ notes }: JobHistory, codes?: readonly ReasonCode[]): RunNote | undefined =>
  notes.findLast((note) => note.kind === 'skipped' && codes?.includes(note.reason.code) !== false);

const openRuns = (reader: StateReader, { name }: JobRecord): readonly Run[] => reader.openRuns(name);

const endedLaunches = (reader: StateReader, { job, executions }: JobHistory): readonly bigint[] => {
  const open = new Set(openRuns(reader, job).map(({ runStamp }) => runStamp));
  return executions.map(({ runStamp }) => runStamp).filter((runStamp) => !open.has(runStamp));
};

/** Returns the last attempts of a launch. */
const outcomesOf = ({ executions }: JobHistory, runStamp: bigint): readonly AttemptRecord[] => {
  const own = executions.filter((one) => one.runStamp === runStamp);
  return own.filter(({ attempt }) => !own.some((one) => one.attempt === attempt + 1));
};

function isMatching({ after }: JobRecord, last: readonly AttemptRecord[]): boolean {
  const hasSucceeded = last.every(({ state }) => state.result === 'success') && !last.some(isSuccessStopped);
  // A run that was stopped or replaced has neither succeeded nor failed, unless an earlier attempt had failed.
  if (after?.on === 'failure') return last.some(isOwnFailure);
  return after?.on === 'end' || hasSucceeded;
}

const isOwnFailure = ({ state, stop, attempt }: AttemptRecord): boolean =>
  state.result !== 'success' && (stop === null || attempt > 1);
