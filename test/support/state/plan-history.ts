import { Prng } from '../../../bench/support/prng.ts';
import { epoch, jobName, monoMs, nodeName, type Stamp, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { everyJob } from '../../../src/state/jobs/job-selector.ts';
import type { SubmittedJob } from '../../../src/state/jobs/records.ts';
import type { Change } from '../../../src/state/machine/changes.ts';
import type { CommandResult } from '../../../src/state/machine/command-results.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { encodeEntry } from '../../../src/state/machine/log-entries.ts';
import type { FinishItem } from '../../../src/state/runs/command-fields.ts';
import { isSameWork, repairing } from '../../../src/state/runs/launch/purposes.ts';
import { notDoneRuns } from '../../../src/state/runs/not-done/not-done-reads.ts';
import { readPlan } from '../../../src/state/runs/planned/find-plan.ts';
import { SweepSteps } from '../../../src/state/runs/planned/sweep-steps.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { backupBytes, restoreBytes } from './backups.ts';
import { startDuePlans } from './due-plans.ts';
import { withEnding } from './endings.ts';
import { finishItem, NODE, StateHarness, submitted, T0 } from './state-harness.ts';

const keys = ['k1', 'k2', 'k3', 'k4', 'k5', 'k6'];
const MINUTE_MS = 60_000;

/** Draws what an application, its operators, the leader and the nodes do with the planned runs of one job. */
export class PlanHistory {
  state: StateHarness;
  job = jobName('remind');
  jobId = '';
  /** The log of the first cluster. */
  readonly entries: Uint8Array[] = [];
  /** The keys that were accepted, and those of them that have a cause to be settled. */
  readonly accepted = new Set<string>();
  readonly excused = new Set<string>();
  afterCommand: (command: Command, result: CommandResult, changes: readonly Change[]) => void = () => undefined;
  readonly #random: Prng;
  readonly #level: number;
  readonly #settings: Partial<SubmittedJob>;
  readonly #keys = new Map<Stamp, string>();
  readonly #lost: AttemptRecord[] = [];
  #backup: {
    readonly bytes: Uint8Array;
    readonly accepted: readonly string[];
    readonly excused: readonly string[];
  } | null = null;

  constructor(seed: number, level: number) {
    this.#random = new Prng(seed);
    this.#level = level;
    this.state = new StateHarness(undefined, level);
    this.#settings = {
      schedule: '@every 1h',
      retries: this.#pick(0, 1, 3),
      retention: { count: this.#pick(1, 1, 100), age: null },
      latestOnly: this.#pick(null, null, false, true),
      onLost: this.#pick(null, 'rerun'),
      maxExecutions: this.#pick(null, 1),
      concurrency: this.#pick('allow', 'allow', 'replace'),
    };
    this.#apply({ type: 'adoptRules', level });
    this.#save({});
    this.jobId = this.state.reader.get('jobIds', this.job) ?? '';
  }

  play(steps: number): this {
    const usual = [this.#plan, this.#startDue, this.#assign, this.#finish];
    const rare = [
      this.#cancel,
      this.#stop,
      this.#dismiss,
      this.#repeat,
      this.#reportLate,
      this.#changeJob,
      this.#repair,
      this.#repair,
    ];
    const current = [
      this.#pause,
      this.#stopJob,
      this.#sweep,
      this.#restore,
      this.#cancelPrefix,
      this.#hurryRetries,
      this.#sweep,
    ];
    for (let step = 0; step < steps; step += 1) {
      const minutes = this.#random.below(50) === 0 ? this.#pick(90, 1_500) : this.#pick(0, 0, 1);
      this.state.nowMs = wallMs(this.state.nowMs + minutes * MINUTE_MS + 1);
      this.#any([...usual, ...usual, ...usual, ...usual, ...rare, ...current])?.call(this);
    }
    return this;
  }

  /** Ends all that holds runs back, and lets each attempt succeed. */
  calmDown(): void {
    this.#repair();
    for (const { id } of this.state.reader.list('schedulePauses'))
      this.#apply({ type: 'resumeSchedules', id, nowNs: this.#nowNs, jobs: 100 });
    for (const _ of [...keys, ...keys, ...keys]) {
      this.state.nowMs = wallMs(this.state.nowMs + 60 * MINUTE_MS);
      this.#sweep();
      this.#startDue();
      this.#assign(true);
      for (const attempt of this.state.running(this.job)) this.#end(attempt, 'success');
    }
  }

  get #nowNs() {
    return wallNsOf(this.state.nowMs);
  }

  get #by() {
    return { by: { who: 'ann', from: '', atMs: this.state.nowMs } };
  }

  #any<Item>(items: readonly Item[]): Item | undefined {
    return items.length === 0 ? undefined : items[this.#random.below(items.length)];
  }

  #pick<const Items extends readonly [unknown, ...unknown[]]>(...items: Items): Items[number] {
    return this.#any(items);
  }

  #apply(command: Command, done: () => void = () => undefined): void {
    const origin = { node: NODE, actor: 'api', epoch: 1, sequence: this.entries.length + 1 };
    this.entries.push(encodeEntry(origin, command));
    const result = this.state.apply(command);
    if (result.type !== 'refused') done();
    const changes = this.state.changes.splice(0);
    for (const change of changes)
      if (change.type === 'launchBegan') this.#keys.set(change.runStamp, change.planKey ?? '');
    this.afterCommand(command, result, changes);
  }

  #save(fields: Partial<SubmittedJob>): void {
    const job = submitted(this.job, { ...this.#settings, ...fields });
    this.#apply({ type: 'setJob', nowMs: this.state.nowMs, job, next: null, ...(this.jobId && { jobId: this.jobId }) });
  }

  #plan(): void {
    const id = this.#any(keys) ?? '';
    const { nowMs } = this.state;
    const atMs = wallMs(nowMs + this.#pick(0, 1, 1, 600) * MINUTE_MS);
    const run = { job: this.job, id, atMs, input: null, by: 'shop', failure: '' };
    this.#apply({ type: 'setPlannedRun', run, timeText: String(atMs), nowMs }, () => {
      this.accepted.add(id);
      this.excused.delete(id);
    });
  }

  #startDue(): void {
    const { reader, nowMs } = this.state;
    const command = startDuePlans(reader, nowMs);
    if (command !== null) this.#apply(command);
  }

  #sweep(): void {
    const { reader, nowMs } = this.state;
    const command = new SweepSteps(reader).takeDue(nowMs, monoMs(0), nowMs);
    if (command !== null) this.#apply(command);
  }

  #assign(hasNode = this.#random.below(10) > 0): void {
    const due = this.state.reader.list('work').filter(({ dueAtMs, isHeld }) => dueAtMs <= this.state.nowMs && !isHeld);
    const items = due.map(({ job, stamp, node, attempt }) => {
      const nodes = node === null && attempt === 1 ? this.#pick(['a'], ['a'], ['a', 'b']) : [node ?? 'a'];
      return { job, stamp, targets: hasNode ? nodes.map((name) => ({ node: nodeName(name), epoch: epoch(1) })) : [] };
    });
    if (items.length > 0) this.#apply({ type: 'assign', nowNs: this.#nowNs, items });
  }

  #finish(): void {
    for (const attempt of this.state.running(this.job))
      if (this.#pick(true, true, false))
        this.#end(attempt, this.#pick('success', 'failed', 'failed', 'failed', 'lost'));
  }

  #end(attempt: AttemptRecord, outcome: FinishItem['outcome']): void {
    const { nowMs } = this.state;
    // An attempt that is being stopped can still do the work.
    if (outcome === 'success' && attempt.stop !== null) this.excused.add(this.#keys.get(attempt.runStamp) ?? '');
    if (outcome === 'lost') this.#lost.push(attempt);
    // With latest_only, a success also settles the earlier runs.
    if (outcome === 'success' && this.#settings.latestOnly) for (const id of this.accepted) this.excused.add(id);
    const item = {
      ...finishItem(attempt, outcome, '', nowMs),
      retryAtMs: wallMs(nowMs + this.#pick(1, 9) * MINUTE_MS),
    };
    this.#apply({ type: 'finish', nowNs: this.#nowNs, items: [withEnding(item)] });
  }

  #reportLate(): void {
    const attempt = this.#lost.pop();
    if (attempt !== undefined) this.#end(attempt, this.#pick('success', 'failed'));
  }

  #cancel(): void {
    const { job, jobId } = this;
    const id = this.#any(keys) ?? '';
    const atMs = readPlan(this.state.reader, { jobId, id })?.plan.startsAtMs ?? wallMs(0);
    const command = this.#pick(
      { type: 'cancelPlannedRun', job, id, atMs, jobId },
      { type: 'cancelPlannedRuns', job, ids: [id] },
    );
    this.#apply({ ...command, ...this.#by }, () => this.excused.add(id));
  }

  #cancelPrefix(): void {
    const prefix = this.#pick('k', 'k1');
    this.#apply({ type: 'cancelPrefix', job: this.job, prefix, nowNs: this.#nowNs, ...this.#by }, () => {
      for (const id of this.accepted) if (id.startsWith(prefix)) this.excused.add(id);
    });
  }

  #hurryRetries(): void {
    const key = this.#pick(undefined, this.#any(keys));
    this.#apply({ type: 'hurryRetries', job: this.job, nowNs: this.#nowNs, ...(key && { key }) });
  }

  #stop(): void {
    const run = this.#any(this.state.reader.openRuns(this.job));
    if (run !== undefined) this.#apply({ type: 'stopRun', job: this.job, runStamp: run.runStamp, nowNs: this.#nowNs });
  }

  #stopJob(): void {
    const items = [{ job: this.job, scope: this.#pick('runs', 'due'), runStamps: [] }];
    this.#apply({ type: 'stopJob', name: this.job, items, nowNs: this.#nowNs });
  }

  #dismiss(): void {
    const listed = this.#any(notDoneRuns(this.state.reader, this.job));
    if (listed === undefined) return;
    this.excused.add(listed.purpose.key ?? '');
    const items = [{ job: this.job, works: [listed.purpose], includesCounted: false }];
    this.#apply({ type: 'dismiss', items, nowMs: this.state.nowMs });
  }

  #repeat(): void {
    const { job } = this;
    // Like the plan of a rerun, this leaves out the work that an earlier one is still repeating.
    const open = this.state.reader.openRuns(job).flatMap(({ purpose }) => purpose ?? []);
    const idle = notDoneRuns(this.state.reader, job).filter(
      ({ purpose }) => !open.some((one) => isSameWork(one, purpose)),
    );
    const steps = idle.map(
      ({ atMs, purpose }) =>
        ({ job, scheduledAtMs: atMs, cause: 'failed', after: [], purpose: repairing(purpose) }) as const,
    );
    const request = { fromMs: T0, toMs: T0, causes: [], selector: everyJob, skipsRecovered: false };
    if (steps.length > 0)
      this.#apply({ type: 'startRerun', nowNs: this.#nowNs, plan: 'x', who: 'ann', request, atOnce: 2, steps });
  }

  #changeJob(): void {
    const { job: name, state } = this;
    const stored = state.reader.job(name);
    if (stored === undefined) return;
    const change = this.#pick('disable', 'delete', 'rename', 'launch');
    const to = jobName(`${name}x`);
    const due = { name, scheduleRevision: stored.scheduleRevision, scheduledAtMs: state.nowMs, next: null };
    if (change === 'disable') this.#save({ disabled: true });
    else if (change === 'delete')
      this.#apply({ type: 'deleteJob', name, running: this.#pick('kept', 'stopped'), ...this.#by, keepsFormer: true });
    else if (change === 'launch')
      this.#apply({
        type: 'launch',
        nowNs: this.#nowNs,
        items: [{ ...due, targets: [{ node: NODE, epoch: epoch(1) }] }],
      });
    else
      this.#apply({ type: 'renameJob', name, to, nowMs: state.nowMs }, () => {
        this.job = to;
      });
  }

  /** Enables the job, or undoes its deletion. */
  #repair(): void {
    if (this.state.reader.job(this.job)?.disabled !== false) this.#save({});
  }

  #pause(): void {
    const { reader, nowMs } = this.state;
    const [active] = reader.list('schedulePauses');
    const times = { fromMs: nowMs, untilMs: wallMs(nowMs + 10_000 * MINUTE_MS), isEnded: false };
    const pause = {
      id: 'p',
      selector: everyJob,
      reason: '',
      by: '',
      onResume: this.#pick('run-once', 'skip'),
      ...times,
    };
    if (active === undefined) this.#apply({ type: 'pauseSchedules', pause: { ...pause, holdsPlanned: true } });
    else this.#apply({ type: 'resumeSchedules', id: active.id, nowNs: this.#nowNs, jobs: 100 });
  }

  /** Makes a backup or, if there is one, goes on in a new cluster. */
  #restore(): void {
    const backup = this.#backup;
    if (backup === null) {
      if (this.state.reader.job(this.job) !== undefined)
        this.#backup = { bytes: backupBytes(this.state), accepted: [...this.accepted], excused: [...this.excused] };
      return;
    }
    const state = new StateHarness();
    state.nowMs = this.state.nowMs;
    restoreBytes(state, backup.bytes, (command) => state.apply(command));
    this.state = state;
    this.job = state.reader.jobNamesAfter('', 1)[0] ?? this.job;
    this.#backup = null;
    this.#lost.length = 0;
    for (const name of ['accepted', 'excused'] as const) {
      this[name].clear();
      for (const id of backup[name]) this[name].add(id);
    }
    this.#apply({ type: 'adoptRules', level: this.#level });
  }
}
