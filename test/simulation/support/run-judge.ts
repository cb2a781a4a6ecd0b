import { expect } from 'vitest';
import { localRules } from '../../../actors/local-rules.ts';
import { attemptIdOf, type JobName, type Stamp, wallMs } from '../../../src/common/units.ts';
import { RELEASE_08_LEVEL } from '../../../src/state/conversion/adopt-rules.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { Change } from '../../../src/state/machine/changes.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { decodeEntry, splitEntry } from '../../../src/state/machine/log-entries.ts';
import { parentsOf } from '../../../src/state/runs/chains/after.ts';
import { isPart } from '../../../src/state/runs/launch/purposes.ts';
import { isBlocked, leavesOutNodes, type ReasonCode } from '../../../src/state/runs/reasons/reasons.ts';
import { keyOfRun, type Run, type RunNote, type RunResult } from '../../../src/state/runs/records.ts';
import { reportRuns } from '../../../src/state/runs/report/report.ts';
import { isRepetition, isTrialRun } from '../../../src/state/runs/runs.ts';
import { StoredCalendars, storedZones } from '../../../src/state/schedules/schedule-sources.ts';
import { type Applied, type Entries, Replica } from './replica.ts';
import { isLost, RunModel } from './run-model.ts';
import { checkTimeline } from './timeline-invariant.ts';

/** What the judge counts, because a check that never had anything to check proves nothing. */
export const judgedCases = [
  'succeeded',
  'failed',
  'partially_failed',
  'lost',
  'stopped',
  'replaced',
  'missed',
  'skipped',
  'result corrected',
  'child started',
  'child not started',
  'run found in the report',
  'entry of the timeline',
  'manual runs at the same instant with different results',
  'late success in a run with retries on several nodes',
  'stop of a process that has succeeded',
  'stop after the end of a run that has succeeded',
] as const;
export type JudgedCase = (typeof judgedCases)[number];

type RunEnded = Extract<Change, { type: 'launchEnded' }>;

/** For each result: the status of the run in Dkron's terms, and the values of `after.on` that match. */
const effects: Readonly<Record<RunResult, readonly [status: string, on: readonly string[]]>> = {
  succeeded: ['success', ['success', 'end']],
  partially_failed: ['partially_failed', ['failure', 'end']],
  failed: ['failed', ['failure', 'end']],
  lost: ['failed', ['failure', 'end']],
  stopped: ['failed', ['end']],
  replaced: ['failed', ['end']],
};

/** The results of runs that didn't start, for the reasons that occur in simulations. */
const absenceResults: Readonly<Partial<Record<ReasonCode, RunNote['result']>>> = {
  not_in_time: 'missed',
  no_targets: 'missed',
  rolled_back: 'missed',
  blocked: 'missed',
  disabled: 'skipped',
  overlap: 'skipped',
  paused: 'skipped',
  queue_limit: 'skipped',
  replaced: 'skipped',
  run_stopped: 'skipped',
};

const ENTRIES_PER_REPORT = 250;

function runStampOf(change: Change): Stamp | undefined {
  if (change.type === 'attemptOpened') return change.start.runStamp;
  if (change.type === 'workOpened') return change.work.runStamp;
  return 'runStamp' in change ? change.runStamp : undefined;
}

/**
 * Applies a log entry by entry, and checks for every run that its result follows from what has happened, and that the
 * status of its job, its children and the report agree with this result.
 */
class RunJudge {
  readonly counts = new Map<JudgedCase, number>();
  readonly #replica = new Replica();
  readonly #reader = this.#replica.reader;
  readonly #runs = new Map<Stamp, RunModel>();
  /** The jobs whose last result in the current entry is a failure. What ends a failure is up to the model. */
  readonly #failing = new Set<JobName>();
  /** The work that a repetition has done. */
  readonly #repeatedWork = new Set<string>();
  /** The names of deleted jobs. Reports can't tell their runs from those of other jobs with the same name. */
  readonly #deleted = new Set<JobName>();

  take(entry: Uint8Array): void {
    const late = splitEntry(entry).flatMap((part) => this.#lateResults(decodeEntry(part).command));
    const applied = this.#replica.apply(entry);
    // Under earlier rules, status and children can contradict the result.
    if (applied === null || (this.#reader.single('ruleLevel') ?? 0) < RELEASE_08_LEVEL) return;
    this.#judge(applied, late);
    if (this.#replica.index % ENTRIES_PER_REPORT === 0) this.checkViews();
  }

  #count(what: JudgedCase, by = 1): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + by);
  }

  #expect(found: unknown, wanted: unknown, what: string): void {
    if (found !== wanted) expect.fail(`entry ${this.#replica.index}: ${what} is ${found}, not ${wanted}`);
  }

  /** Returns the results of lost attempts that a command reports, as far as their records still exist. */
  #lateResults(command: Command): readonly LateResult[] {
    return (command.type === 'finish' ? command.items : []).flatMap(({ job, stamp, node, outcome }) => {
      const id = attemptIdOf(stamp, node);
      const record = this.#reader.attempt(job, id) ?? this.#reader.attempt(currentName(this.#reader, job), id);
      const isLate = record?.state.type === 'lost' && outcome !== 'lost';
      return isLate ? [{ runStamp: record.runStamp, id, outcome }] : [];
    });
  }

  #judge(applied: Applied, late: readonly LateResult[]): void {
    const { changes } = applied;
    this.#takeCommand(applied);
    for (const { runStamp, id, outcome } of late) {
      const attempt = this.#runs.get(runStamp)?.attempts.get(id);
      if (attempt !== undefined) attempt.late = outcome;
    }
    for (const [at, change] of changes.entries()) {
      this.#takeChange(change);
      if (change.type === 'launchEnded') this.#judgeEnd(change, changes.slice(at + 1));
      else if (change.type === 'launchNoted') this.#judgeAbsence(change.note);
    }
    for (const { runStamp, outcome } of late) if (outcome === 'success') this.#judgeLateSuccess(runStamp);
    for (const name of this.#failing)
      this.#expect(this.#reader.job(name)?.status.endsWith('failed') ?? true, true, `whether ${name} is failing`);
    this.#failing.clear();
  }

  #takeCommand({ command, result, changes }: Applied): void {
    // Cancelling a planned run stops it on the nodes where it hasn't begun.
    if (command.type === 'cancelPlannedRun')
      for (const change of changes)
        if (change.type === 'launchEnded' && change.planKey === command.id)
          this.#runs.get(change.runStamp)?.stops.add('request');
    if (command.type === 'stopRun' && result.type === 'done') this.#runs.get(command.runStamp)?.stops.add('request');
    if (command.type === 'deleteExecutions')
      for (const run of this.#runs.values()) run.hasLostHistory ||= run.job === command.name;
    if (command.type !== 'stop' || result.type !== 'refused') return;
    if (this.#runs.get(command.stamp)?.result === 'succeeded') {
      this.#expect(this.#stored(command.stamp)?.result ?? 'succeeded', 'succeeded', 'the result after a late stop');
      this.#count('stop after the end of a run that has succeeded');
    }
  }

  #takeChange(change: Change): void {
    if (change.type === 'launchBegan') this.#began(change);
    else if (change.type === 'jobDeleted') {
      this.#deleted.add(change.name);
      for (const run of this.#runs.values()) if (run.job === change.name) run.hasLostJob = true;
    } else if (change.type === 'jobRenamed') {
      if (this.#deleted.has(change.name)) this.#deleted.add(change.to);
      for (const run of this.#runs.values()) if (run.job === change.name) run.job = change.to;
    } else this.#runs.get(runStampOf(change) ?? (0n as Stamp))?.take(change);
  }

  #stored(runStamp: Stamp): Run | undefined {
    const job = this.#runs.get(runStamp)?.job;
    return job && this.#reader.get('runs', keyOfRun(job, runStamp));
  }

  #began(change: Extract<Change, { type: 'launchBegan' }>): void {
    const model = new RunModel(change);
    this.#runs.set(change.runStamp, model);
    const run = this.#stored(change.runStamp);
    if (run === undefined) return;
    [model.isTrial, model.isRepetition] = [isTrialRun(run), isRepetition(run) || isPart(run.purpose)];
    const child = this.#reader.job(change.job);
    // After a pause, a job follows runs that have ended before, perhaps before the job was changed.
    for (const parent of run.rerun === undefined ? (run.startedBy?.parents ?? []) : []) {
      const { result, wasCorrected = false } = this.#runs.get(parent.runStamp) ?? {};
      if (result == null || wasCorrected || child === undefined) continue;
      this.#expect(parent.status, effects[result][0], `the status of ${parent.job} that ${child.name} has received`);
      if (parentsOf(child).length === 1)
        this.#expect(true, isMatching(child, result), `the start of ${child.name} after ${result}`);
    }
  }

  /** Returns the result that a run must have. */
  #expectedResult(model: RunModel, stored: Run | undefined, announced: RunResult | null): RunResult | null {
    // No change tells that a waiting attempt was dropped because a newer run replaces it, or a rollout has ended.
    // Neither do changes tell what remains of a run whose job was deleted, and then created again.
    if (model.hasLostJob || (model.unstarted.size > 0 && stored === undefined)) return announced;
    if (model.unstarted.size > 0 && stored?.stop === 'replaced') model.stops.add('replaced');
    // A run whose stop has left out a certain node is known to be incomplete, even if all its attempts were lost.
    const hasMoreNodes = stored !== undefined && stored.succeeded + stored.failed > model.last.length;
    const isCutShort = model.stops.size > 0 && [...model.unstarted.values()].includes(true) && hasMoreNodes;
    return model.expectedResult(leavesOutNodes(stored?.reason) || isCutShort);
  }

  #judgeEnd(change: RunEnded, following: readonly Change[]): void {
    const { job, runStamp, result, status, isCorrection = false } = change;
    const model = this.#runs.get(runStamp);
    if (model === undefined || change.dropped !== undefined) return;
    const stored = this.#stored(runStamp);
    const about = `run ${runStamp} of ${job}`;
    this.#expect(model.result !== undefined, isCorrection, `whether ${about} has ended before`);
    model.result = result;
    model.wasCorrected = isCorrection;
    // If a user stops a rerun on failed nodes between two nodes, only its record has a result.
    if (result === null && stored?.result === 'stopped' && stored.rerun !== undefined) {
      model.stops.add('request');
      model.result = 'stopped';
      return;
    }
    this.#expect(result, this.#expectedResult(model, stored, result), `the result of ${about}`);
    if (result === null) {
      this.#expect(status, '', `the status of ${about}, which has not started,`);
      return;
    }
    const [wantedStatus] = effects[result];
    // The same entry may have opened the run again, to retry a late failure.
    if (stored !== undefined)
      this.#expect(stored.result ?? stored.reopened?.result, result, `the stored result of ${about}`);
    this.#expect(status, wantedStatus, `the status after ${about}`);
    if (result === 'succeeded') this.#failing.delete(job);
    else if (effects[result][1].includes('failure') && !model.isTrial && !isCorrection) this.#failing.add(job);
    // Whether a repetition or a late success starts children depends on earlier runs, which only the model follows.
    // So does a run that a repetition of its work has overtaken, because the children must not follow both.
    const work = stored?.purpose && `${job} ${stored.purpose.forMs} ${stored.purpose.id}`;
    const isOvertaken = work !== undefined && this.#repeatedWork.has(work);
    if (work !== undefined && model.isRepetition && result === 'succeeded') this.#repeatedWork.add(work);
    if (!isCorrection && !model.isRepetition && !isOvertaken) this.#judgeChildren(change, model, result, following);
    this.#countCases(model, result);
  }

  #judgeChildren({ job, runStamp }: RunEnded, model: RunModel, result: RunResult, following: readonly Change[]): void {
    for (const name of this.#reader.job(job)?.dependentJobs ?? []) {
      const child = this.#reader.job(name);
      if (child === undefined || parentsOf(child).join() !== job) continue;
      const isTriggered = following.some((change) => {
        if (change.type === 'launchNoted' && change.note.job === name)
          return !isBlocked(change.note.reason) && follows(change.note, runStamp);
        if (change.type !== 'launchBegan' || change.job !== name) return false;
        const run = this.#reader.get('runs', keyOfRun(change.job, change.runStamp));
        return run === undefined ? change.cause === 'parent' && isMatching(child, result) : follows(run, runStamp);
      });
      const isWanted = !model.isTrial && isMatching(child, result);
      this.#expect(isTriggered, isWanted, `whether ${name} follows run ${runStamp} of ${job} (${result})`);
      this.#count(isWanted ? 'child started' : 'child not started');
    }
  }

  /** If a later run has ended, no change announces the correction. */
  #judgeLateSuccess(runStamp: Stamp): void {
    const [model, stored] = [this.#runs.get(runStamp), this.#stored(runStamp)];
    if (model === undefined) return;
    if (model.last.length > 1 && model.attempts.size > model.last.length)
      this.#count('late success in a run with retries on several nodes');
    model.wasCorrected = model.result !== undefined;
    if (model.result == null || stored === undefined || model.hasLostJob) return;
    // A run that was opened again gets its result when its retry has ended.
    if (stored.reopened !== undefined && stored.result === null) return;
    const result = this.#expectedResult(model, stored, model.result);
    this.#expect(stored.result, result, `the result of run ${runStamp} of ${model.job} after a late success`);
    const lost = model.last.filter(isLost);
    this.#expect(stored.lost, lost.length, `the number of lost nodes of run ${runStamp} after a late success`);
    this.#count('result corrected');
    model.result = result;
  }

  #judgeAbsence({ job, reason, result, startedBy }: RunNote): void {
    // Somebody counts on a planned run, so it is missed if its job was disabled. Nothing takes the place of a cycle either.
    const isOverlap = ['overlap', 'queue_limit', 'replaced'].includes(reason.code);
    const isOwed =
      reason.request === 'plan'
        ? reason.code === 'disabled' || isOverlap
        : isOverlap && (startedBy?.how === 'parents' || reason.request !== undefined) && reason.isOwed === true;
    // Nor does anything take the place of a manual run that has waited. A trial owes nothing.
    const wasRequested =
      startedBy?.how === 'request' && (isOverlap || reason.code === 'disabled') && reason.isOwed === true;
    const wanted = isOwed || wasRequested ? 'missed' : absenceResults[reason.code];
    this.#expect(result, wanted ?? result, `the result of a run of ${job} (${reason.code})`);
    this.#count(result);
  }

  /** A run that has no running or waiting attempt must have ended. */
  #checkUnfinished(): void {
    for (const run of this.#reader.latestEntries('open', { limit: Number.POSITIVE_INFINITY })) {
      const running = this.#reader.attemptsByRun(run).filter(({ state }) => state.result === 'running');
      const waiting = this.#reader.waitingWork(run.job).filter(({ runStamp }) => runStamp === run.runStamp);
      this.#expect(running.length + waiting.length > 0, true, `whether the unfinished run ${run.runStamp} has work`);
    }
  }

  #countCases(model: RunModel, result: RunResult): void {
    this.#count(result);
    if (result === 'stopped' && model.last.every(({ outcome }) => outcome === 'success'))
      this.#count('stop of a process that has succeeded');
    if (model.cause !== 'manual' || model.isRepetition) return;
    const isParallel = (other: RunModel): boolean =>
      other.job === model.job && other.scheduledAtMs === model.scheduledAtMs && other.cause === 'manual';
    if ([...this.#runs.values()].some((other) => isParallel(other) && (other.result ?? result) !== result))
      this.#count('manual runs at the same instant with different results');
  }

  /** The report must list each run that has ended, with its result, even if retention has deleted its record. */
  checkViews(): void {
    this.#count('entry of the timeline', checkTimeline(this.#reader));
    this.#checkUnfinished();
    const runs = [...this.#runs.values()];
    if (runs.length === 0) return;
    // A repetition can take the place of the first result of its due time.
    const repeated = new Set(runs.filter((run) => run.isRepetition).map((run) => `${run.job} ${run.scheduledAtMs}`));
    // So can a retry for which a late failure has opened the run again.
    for (const { job, scheduledAtMs, result, reopened } of this.#reader.list('runs'))
      if (reopened !== undefined && result === null) repeated.add(`${job} ${scheduledAtMs}`);
    const describe = (job: JobName, atMs: number, result: string | null | undefined): readonly string[] =>
      result == null ||
      ['missed', 'skipped'].includes(result) ||
      this.#deleted.has(job) ||
      repeated.has(`${job} ${atMs}`)
        ? []
        : [`${job} ${atMs} ${result === 'replaced' ? 'stopped' : result}`];
    const times = runs.map(({ scheduledAtMs }) => scheduledAtMs);
    const toMs = wallMs(Math.max(...times) + 1);
    // Results are stored for a week, and the clock may have been further ahead.
    const fromMs = wallMs(Math.max(Math.min(...times), toMs - 6 * 86_400_000));
    const rules = localRules('UTC')(new StoredCalendars(this.#reader), () => null, storedZones(this.#reader));
    const owners = { find: () => ({ owner: '' }), ownedBy: () => [] };
    const report = reportRuns({ state: this.#reader, rules }, owners, { fromMs, toMs, owner: '', prefix: '' });
    let step = report.next();
    while (step.done !== true) step = report.next();
    const listed = [...step.value.runs.values()].flat().flatMap((run) => describe(run.job, run.atMs, run.result));
    const ended = runs.flatMap((run) =>
      run.scheduledAtMs < fromMs ? [] : describe(run.job, run.scheduledAtMs, run.result),
    );
    if (listed.sort().join() !== ended.sort().join())
      expect(listed, `entry ${this.#replica.index}: the runs in the report`).toEqual(ended);
    this.#count('run found in the report', listed.length);
  }
}

interface LateResult {
  readonly runStamp: Stamp;
  readonly id: string;
  readonly outcome: 'success' | 'failed';
}

const follows = ({ startedBy }: Pick<Run, 'startedBy'>, parent: Stamp): boolean =>
  startedBy?.parents?.some(({ runStamp }) => runStamp === parent) === true;

const isMatching = ({ after }: JobRecord, result: RunResult): boolean =>
  effects[result][1].includes(after?.on ?? 'success');

/** Judges all runs in a log. Returns how often each case has occurred. */
export function judgeRuns(entries: Entries): ReadonlyMap<JudgedCase, number> {
  const judge = new RunJudge();
  for (const entry of entries) judge.take(entry);
  judge.checkViews();
  return judge.counts;
}
