import { expect } from 'vitest';
import { Prng } from '../../../bench/support/prng.ts';
import {
  type JobName,
  type NodeName,
  nodeName,
  type Stamp,
  wallMs,
  wallMsOf,
  wallNs,
} from '../../../src/common/units.ts';
import type { Change } from '../../../src/state/machine/changes.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { encodeEntry } from '../../../src/state/machine/log-entries.ts';
import { causeOf } from '../../../src/state/problems/causes.ts';
import { limits } from '../../../src/state/problems/problem-ledger.ts';
import { isAffected, jobsOf, openProblems, partKey, problemsOfJob } from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob, AffectedRun } from '../../../src/state/problems/records.ts';
import { emptyTotals } from '../../../src/state/runs/node-rows/records.ts';
import { countingNodes } from '../../../src/state/runs/node-rows/spread.ts';
import { isBlocked } from '../../../src/state/runs/reasons/reasons.ts';
import { keyOfRun } from '../../../src/state/runs/records.ts';
import { type Entries, Replica } from './replica.ts';

export const problemCases = [
  'failed run in one problem',
  'missed run in one problem',
  'overdue job in one problem',
  'dead node in one problem',
  'finding about a job in one problem',
  'acknowledgement ended with its problem',
] as const;
export type ProblemCase = (typeof problemCases)[number];

const ENTRIES_PER_CHECK = 100;
const nodes = ['s1', 's2', 's3'].map(nodeName);
const uploadCause = causeOf('uploads_refused', { error: 'refused', node: 's1', nodes: '1' }, '');
const foundCauses = [
  causeOf('no_node', { tags: 'gpu=yes' }),
  causeOf('not_started', { explanation: 'the leader is busy' }, ''),
];

/** The log of a simulated `cluster` contains the findings of its leaders. To random `commands`, the judge adds its own. */
type LogSource = 'cluster' | 'commands';

/**
 * Applies a log entry by entry, and plays a leader that finds trouble, and users who acknowledge problems. Checks that each
 * failed, missed or overdue run belongs to exactly one problem, and that no problem is open without a cause.
 */
class ProblemJudge {
  readonly counts = new Map<ProblemCase, number>();
  readonly #replica = new Replica();
  readonly #reader = this.#replica.reader;
  readonly #random: Prng;
  #nowMs = wallMs(0);
  #sequence = 0;
  /** Jobs that have failed, missed a run or become overdue since their last success. This doesn't read the problems. */
  readonly #troubled = new Set<JobName>();
  /** The latest due time that each job has missed. */
  readonly #missedMs = new Map<JobName, number>();
  readonly #replacedInRow = new Map<JobName, number>();
  /** Runs with another command than their job. */
  readonly #trials = new Set<Stamp>();

  /** What the leader has found, and not yet found to be over. */
  readonly #downNodes = new Set<NodeName>();
  readonly #withCondition = new Set<JobName>();
  #areUploadsRefused = false;
  /** The problems that were acknowledged since they were last resolved. */
  readonly #acknowledged = new Set<string>();

  readonly #source: LogSource;

  constructor(seed: number, source: LogSource) {
    this.#source = source;
    this.#random = new Prng(seed);
  }

  #count(what: ProblemCase): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  #expect(isTrue: boolean, what: string): void {
    if (!isTrue) expect.fail(`entry ${this.#replica.index}: ${what}`);
  }

  take(entry: Uint8Array): void {
    this.#apply(entry);
    if (this.#random.below(30) === 0) this.#raiseAlarm();
    if (this.#source === 'commands' && this.#random.below(15) === 0) this.#find();
    if (this.#random.below(15) === 0) this.#acknowledge();
    if (this.#random.below(4) === 0) this.#nowMs = wallMs(this.#nowMs + 1_000);
    if (this.#replica.index % ENTRIES_PER_CHECK === 0) this.checkRecords();
  }

  #propose(command: Command): void {
    this.#sequence += 1;
    this.#apply(
      encodeEntry({ node: nodeName('judge'), actor: 'notifier', epoch: 1, sequence: this.#sequence }, command),
    );
  }

  #apply(entry: Uint8Array): void {
    const { command, changes = [] } = this.#replica.apply(entry) ?? {};
    if (command?.type === 'recordFindings') this.#followFindings(command);
    if (command?.type === 'acknowledge') this.#acknowledged.add(command.cause);
    this.#nowMs = wallMs(Math.max(this.#nowMs, wallMsOf(wallNs(this.#reader.meta().lastStamp))));
    for (const change of changes) {
      this.#follow(change, changes);
      if (change.type === 'problemChanged') this.#problemChanged(change);
    }
  }

  #followFindings({ nodes, reports, jobs }: Extract<Command, { type: 'recordFindings' }>): void {
    const set = <Name>(names: Set<Name>, name: Name, isIn: boolean): unknown =>
      isIn ? names.add(name) : names.delete(name);
    for (const { node, tags } of nodes) set(this.#downNodes, node, tags !== null);
    for (const { job, found } of jobs) set(this.#withCondition, job, found !== null);
    for (const { isReported } of reports) this.#areUploadsRefused = isReported;
  }

  /** Some findings of a real leader are about disabled and deleted jobs, and outlast these changes. */
  #jobIsGone(job: JobName): void {
    this.#troubled.delete(job);
    if (this.#source === 'commands') this.#withCondition.delete(job);
  }

  #problemChanged(change: Extract<Change, { type: 'problemChanged' }>): void {
    const { id, resolvedMs, acknowledgements = [] } = this.#reader.get('problems', change.id) ?? {};
    if (id === undefined) return;
    if (resolvedMs !== null && this.#acknowledged.delete(id)) this.#count('acknowledgement ended with its problem');
    this.#expect(
      acknowledgements.length === 0 || this.#acknowledged.has(id),
      `an acknowledgement has outlived problem ${id}`,
    );
  }

  #any<Value>(values: readonly Value[]): Value | undefined {
    return values[this.#random.below(Math.max(1, values.length))];
  }

  /** Proposes that a node, a job or the storage has begun or ceased to have trouble that no run shows. */
  #find(): void {
    const none = { type: 'recordFindings', nowMs: this.#nowMs, nodes: [], reports: [], jobs: [], expired: [] } as const;
    const [node, job, cause] = [
      this.#any(nodes),
      this.#any(this.#reader.jobNamesAfter('', 100)),
      this.#any(foundCauses),
    ];
    const subject = this.#any(['node', 'node', 'job', 'job', 'uploads']);
    if (subject === 'uploads') {
      this.#propose({ ...none, reports: [{ cause: uploadCause, isReported: !this.#areUploadsRefused }] });
    } else if (subject === 'node' && node !== undefined) {
      this.#propose({ ...none, nodes: [{ node, tags: this.#downNodes.has(node) ? null : { node } }] });
    } else if (job !== undefined && cause !== undefined && this.#reader.job(job)?.disabled === false) {
      const isOver = this.#random.below(2) === 0;
      const unset = { explanation: '', node: nodeName(''), attemptId: '', owner: '' };
      const condition = { ...unset, state: 'never_runs', sinceMs: this.#nowMs } as const;
      this.#propose({ ...none, jobs: [{ job, found: isOver ? null : { cause, condition } }] });
    }
    this.#checkFindings();
  }

  #checkFindings(): void {
    const open = openProblems(this.#reader);
    const expectSame = (stored: readonly string[], found: Iterable<string>, what: string): void =>
      this.#expect(stored.toSorted().join() === [...found].sort().join(), `${what} are ${stored}, not ${[...found]}`);
    expectSame(
      open.flatMap(({ cause, downTags }) => (downTags === null ? [] : cause.key)),
      this.#downNodes,
      'the dead nodes in open problems',
    );
    const jobs = open.flatMap(({ id }) =>
      jobsOf(this.#reader, id).flatMap(({ job, condition }) => (condition ? job : [])),
    );
    // Other findings of a real leader, such as a slow run, also end without a further finding.
    const found = [...this.#withCondition].filter((job) => this.#source === 'commands' || jobs.includes(job));
    expectSame(jobs, found, 'the jobs with findings in open problems');
    const reported = open.filter(({ isReported }) => isReported).length;
    this.#expect(reported === Number(this.#areUploadsRefused), `refused uploads are ${reported} problems`);
    if (this.#downNodes.size > 0) this.#count('dead node in one problem');
    if (this.#withCondition.size > 0) this.#count('finding about a job in one problem');
  }

  #acknowledge(): void {
    const problem = this.#any(openProblems(this.#reader));
    if (problem === undefined) return;
    const [{ id: cause, openJobs }, nowMs] = [problem, this.#nowMs];
    const untilMs = this.#any([null, wallMs(nowMs + 10_000), wallMs(nowMs + 86_400_000)]) ?? null;
    const value = { cause, who: 'ann', note: '', atMs: nowMs, untilMs, jobs: Math.max(1, openJobs), prefix: '' };
    this.#propose({ type: 'acknowledge', cause, value: this.#random.below(5) === 0 ? null : value, nowMs });
  }

  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  #follow(change: Change, all: readonly Change[]): void {
    const isEnabled = (job: JobName): boolean => this.#reader.job(job)?.disabled === false;
    // The problem only stores the latest runs of each job.
    const isStored = (job: JobName): boolean =>
      all.filter((one) => (one.type === 'launchNoted' ? one.note.job : one.type === 'launchEnded' && one.job) === job)
        .length <=
      limits.runsPerAffectedJob / 2;
    if (change.type === 'launchBegan') {
      const input = this.#reader.get('runs', keyOfRun(change.job, change.runStamp))?.input;
      if ((input?.command ?? input?.env) !== undefined) this.#trials.add(change.runStamp);
    } else if (change.type === 'launchEnded' && !this.#trials.has(change.runStamp)) {
      const { job, runStamp, result } = change;
      if (result !== null) this.#followReplacements(job, result === 'replaced');
      // A success for an earlier time ends nothing. The model checks which successes end a failure.
      if (result === 'succeeded' && this.#isOver(job, runStamp)) this.#troubled.delete(job);
      if (!['failed', 'partially_failed', 'lost'].includes(result ?? '') || !isEnabled(job)) return;
      // Stops alert nobody, and whoever stops the retry of a planned run knows that it has failed.
      if (change.planKey !== undefined && this.#wasStopped(job, runStamp)) return;
      // The error of a lost attempt is trouble even if it arrives late.
      if (!change.isCorrection || change.hasNewError) this.#troubled.add(job);
      if (!change.isCorrection && isStored(job))
        this.#expectOne(job, 'failed run in one problem', (run) => run.runStamp === runStamp && run.state !== 'late');
    } else if (change.type === 'launchNoted' && change.note.result === 'missed' && isEnabled(change.note.job)) {
      const { job, fromMs, toMs, reason } = change.note;
      this.#missedMs.set(job, Math.max(toMs, this.#missedMs.get(job) ?? 0));
      this.#troubled.add(job);
      // Only these reasons are about whole due times. Otherwise, a time can be missed on several nodes, or repeatedly.
      if (reason.code === 'not_in_time' && isStored(job))
        this.#expectOne(
          job,
          'missed run in one problem',
          (run) => run.state === 'missed' && run.dueMs === fromMs && run.atMs === toMs,
        );
      // If a run has missed one of its nodes and succeeded on the others, this success ends the problem at once.
      else if (!all.some((one) => one.type === 'launchEnded' && one.job === job && one.result === 'succeeded'))
        this.#expect(
          isBlocked(reason) || problemsOfJob(this.#reader, job).length > 0,
          `a missed run of ${job} belongs to no problem`,
        );
    } else if (change.type === 'jobDeleted') {
      this.#jobIsGone(change.name);
    } else if (change.type === 'jobRenamed') {
      for (const jobs of [this.#troubled, this.#withCondition]) if (jobs.delete(change.name)) jobs.add(change.to);
    } else if (change.type === 'jobSet') {
      const { name } = change.schedule;
      if (!isEnabled(name)) this.#jobIsGone(name);
      // Whether the trouble from before is a problem again depends on which runs are still stored.
      else if (change.how === 'created' || change.how === 'enabled' || change.how === 'updated') {
        // If a job fails, is disabled and is enabled again, it returns to its problem with its old revision, not 0.
        const isFailing = this.#reader.job(name)?.failure !== null;
        const isFromBefore = ({ awaits, revision, failures, misses }: AffectedJob): boolean =>
          (revision === 0 ? awaits !== null : awaits === 'success' && isFailing) && failures + misses > 0;
        if (problemsOfJob(this.#reader, name).some(({ affected }) => isFromBefore(affected))) this.#troubled.add(name);
      }
    }
  }

  /** A job of which three runs in a row are replaced gets nothing done, although no run fails. */
  #followReplacements(job: JobName, isReplaced: boolean): void {
    const inRow = isReplaced ? (this.#replacedInRow.get(job) ?? 0) + 1 : 0;
    this.#replacedInRow.set(job, inRow);
    if (inRow >= 3) this.#troubled.add(job);
  }

  #isOver(job: JobName, success: Stamp): boolean {
    const run = this.#reader.get('runs', keyOfRun(job, success));
    const isLatest =
      run !== undefined && run.purpose === undefined && this.#reader.runs(job, 1)[0]?.runStamp === success;
    const isCaughtUp = run !== undefined && run.scheduledAtMs >= (this.#missedMs.get(job) ?? 0);
    // A node that took no part in the run may still fail.
    const hasFailingNode = countingNodes(this.#reader.get('nodeTotals', job) ?? emptyTotals) > 0;
    return isLatest && isCaughtUp && !hasFailingNode && this.#reader.job(job)?.failure === null;
  }

  /** A planned run that has ended has a record of its own. */
  #wasStopped(job: JobName, runStamp: Stamp): boolean {
    return this.#reader
      .list('runs')
      .some((run) => run.job === job && run.runStamp === runStamp && run.stop === 'request');
  }

  #partsOf(job: JobName): readonly AffectedJob[] {
    return this.#reader.list('problems').flatMap(({ id }) => this.#reader.get('affectedJobs', partKey(id, job)) ?? []);
  }

  #expectOne(job: JobName, what: ProblemCase, isRun: (run: AffectedRun) => boolean): void {
    const found = this.#partsOf(job).filter(({ runs }) => runs.some(isRun)).length;
    this.#expect(found === 1, `a run of ${job} belongs to ${found} problems (${what})`);
    this.#count(what);
  }

  #raiseAlarm(): void {
    const names = this.#reader.jobNamesAfter('', 100);
    const job = names[this.#random.below(names.length + 1)];
    if (job === undefined || this.#reader.job(job)?.disabled !== false) return;
    const sinceMs = wallMs(this.#nowMs + 3_600_000);
    const alarm = {
      event: 'overdue',
      sinceMs,
      raisedMs: this.#nowMs,
      limit: '1h',
      explanation: '',
      attemptId: '',
    } as const;
    this.#propose({ type: 'raiseAlarms', alarms: [{ job, alarm }] });
    // A slow run of the job is a problem of its own.
    const isOverdueIn = ({ alarms }: AffectedJob): boolean =>
      alarms.some((one) => !one.isOver && one.alarm.event === 'overdue');
    const found = this.#partsOf(job).filter(isOverdueIn).length;
    this.#expect(found === 1, `the overdue job ${job} belongs to ${found} problems`);
    this.#troubled.add(job);
    this.#count('overdue job in one problem');
  }

  checkRecords(): void {
    this.#checkFindings();
    const reader = this.#reader;
    const open = new Set(openProblems(reader).map(({ id }) => id));
    const linked = new Set<JobName>();
    for (const { id, jobs, openJobs, resolvedMs, downTags, isReported } of reader.list('problems')) {
      const all = jobsOf(reader, id);
      const affected = all.filter(({ end }) => end === null);
      this.#expect(all.length === jobs && affected.length === openJobs, `the counters of problem ${id} are wrong`);
      this.#expect(
        (resolvedMs === null) === (openJobs > 0 || downTags !== null || isReported),
        `problem ${id} is open without a cause, or resolved with one`,
      );
      this.#expect(open.has(id) === (resolvedMs === null), `the index contradicts problem ${id}`);
      for (const one of affected) {
        const { job, awaits, failures, misses, alarms } = one;
        this.#expect(isAffected(one), `${job} is in problem ${id} without a cause`);
        this.#expect(reader.get('jobProblems', job)?.includes(id) === true, `the index lacks ${job} in problem ${id}`);
        if (awaits !== null && failures + misses > 0) linked.add(job);
        if (
          (awaits !== null && failures + misses > 0) ||
          alarms.some(({ alarm, isOver }) => !isOver && alarm.event === 'overdue')
        )
          this.#expect(this.#troubled.has(job), `${job} is in problem ${id}, although it has succeeded, or is gone`);
      }
    }
    for (const { name, status, disabled } of reader.jobsAfter('', 1_000)) {
      const last = reader.runs(name, 1)[0];
      const isFailing =
        !disabled && status === 'failed' && last?.result === 'failed' && !this.#trials.has(last.runStamp);
      if (isFailing && this.#troubled.has(name))
        this.#expect(linked.has(name), `${name} is failing, but has no problem`);
    }
  }
}

/** Judges the problems that a log causes. Returns how often each case has occurred. */
export function judgeProblems(
  entries: Entries,
  seed: number,
  source: LogSource = 'cluster',
): ReadonlyMap<ProblemCase, number> {
  const judge = new ProblemJudge(seed, source);
  for (const entry of entries) judge.take(entry);
  judge.checkRecords();
  return judge.counts;
}
