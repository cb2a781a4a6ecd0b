import { deepStrictEqual } from 'node:assert';
import { assertNever } from '../../../src/common/assert.ts';
import {
  epoch,
  type Instant,
  instantOfMs,
  jobName,
  nodeName,
  type Stamp,
  type WallMs,
  wallMs,
  wallMsOf,
  wallNs,
  wallNsOf,
} from '../../../src/common/units.ts';
import { everyJob } from '../../../src/state/jobs/job-selector.ts';
import type { AfterRule, PlacementRule, Priority, SubmittedJob } from '../../../src/state/jobs/records.ts';
import type { Change } from '../../../src/state/machine/changes.ts';
import type { Command as JobCommand } from '../../../src/state/machine/commands.ts';
import { readBackfill } from '../../../src/state/reruns/backfill.ts';
import type { RerunStep } from '../../../src/state/reruns/records.ts';
import { stepsPrefix } from '../../../src/state/reruns/step-keys.ts';
import { firstResultOf, plainStates } from '../../../src/state/runs/attempts/attempt-state.ts';
import { awaitedParents } from '../../../src/state/runs/chains/after.ts';
import type { LaunchItem } from '../../../src/state/runs/command-fields.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import { readOutcomes } from '../../../src/state/runs/history/stored-outcomes.ts';
import { noRetry, retryPauses } from '../../../src/state/runs/launch/launch-rules.ts';
import type { AttemptRecord, Target, UnplacedWork } from '../../../src/state/runs/records.ts';
import { retryPauseMs } from '../../../src/state/runs/retries/retry-pauses.ts';
import { backupBytes, restoreBytes } from '../state/backups.ts';
import { StateHarness, T0 } from '../state/state-harness.ts';
import { readTimeline } from '../state/timeline.ts';
import { catchupOf, comeBack } from './job-script-wheel.ts';

type Command = (script: JobScript, words: readonly string[]) => void;

/**
 * The commands of the tests in test/interaction/jobs, one per line. Times are relative to the start of the test:
 * `+10s`, `+1500ms`.
 */
const commands: Readonly<Record<string, Command>> = {
  /** set JOB [FIELD=VALUE...]: creates or replaces a job. Some fields, such as `disabled`, have no value. */
  set: (script, [name = '', ...fields]) =>
    script.set(name, Object.assign({}, ...fields.map((field) => fieldOf(field)))),
  /**
   * follow JOB PARENT,PARENT... [when=any] [on=failure|end] [within=DURATION] [FIELD=VALUE...]: like `set`, but the job
   * runs after the parents (`after`).
   */
  follow: (script, [name = '', parents = '', ...words]) => {
    const fields = words.filter((word) => !/^(?:when|on|within)=/.test(word)).map((word) => fieldOf(word));
    script.set(name, Object.assign(afterOf(parents.split(','), ruleOf(words)), ...fields));
  },
  /**
   * launch JOB TIME [on NODE... | nowhere]: launches a job that is due at this time, as the scheduler does. Advances
   * the clock to this time if necessary.
   */
  launch: (script, [name = '', at = '', ...where]) => script.launch(name, timeOf(at), targetsOf(where)),
  /** launch-absent JOB TIME NODE...: like `launch`, but the job should also run on these nodes, which are offline. */
  'launch-absent': (script, [name = '', at = '', ...nodes]) =>
    script.launch(name, timeOf(at), targetsOf([]), { absentNodes: nodes.map((node) => nodeName(node)) }),
  /** launch-offline JOB TIME: like `launch`, but all nodes of the job are offline, so that it waits for them. */
  'launch-offline': (script, [name = '', at = '']) => script.launch(name, timeOf(at), [], { awaitsNode: true }),
  /** launch-planned JOB TIME REVISION: like `launch`, but planned for this revision of the schedule. */
  'launch-planned': (script, [name = '', at = '', revision]) =>
    script.launch(name, timeOf(at), targetsOf([]), { scheduleRevision: Number(revision) }),
  /** launch-early JOB TIME [on NODE...]: like `launch`, but commits the launch now, before the job is due. */
  'launch-early': (script, [name = '', at = '', ...where]) => script.launchEarly(name, timeOf(at), targetsOf(where)),
  /**
   * away JOB TIME: simulates that there was no leader until this time, and that a new leader now handles the missed due
   * times.
   */
  away: (script, [name = '', until = '']) => comeBack(script, name, timeOf(until)),
  /** missed JOB FROM TO COUNT: records due times that were not launched in time. */
  missed: (script, [name = '', from = '', to = '', count]) =>
    script.missed(name, timeOf(from), timeOf(to), Number(count)),
  /** run JOB [on NODE... | nowhere]: runs a job manually. */
  run: (script, [name = '', ...where]) =>
    script.apply({ type: 'run', nowNs: script.nowNs, name: jobName(name), targets: targetsOf(where) }),
  /** run-failed JOB on NODE...: runs a job again on these nodes, on which its latest run has not succeeded. */
  'run-failed': (script, [name = '', ...where]) => script.runFailed(name, targetsOf(where)),
  /** reruns: shows the progress of all requested runs. */
  reruns: (script) => script.showReruns(),
  'stop-rerun': (script, [id]) => script.apply({ type: 'stopRerun', nowNs: script.nowNs, id: Number(id) }),
  rename: (script, [name = '', to = '']) =>
    script.apply({ type: 'renameJob', name: jobName(name), to: jobName(to), nowMs: script.harness.nowMs }),
  /** backfill JOB TIME... [at_once=N]: runs a job again for these due times. */
  backfill: (script, [name = '', ...words]) => {
    const dueTimes = words.filter((word) => word.startsWith('+')).map((word) => timeOf(word));
    const atOnce = Number(words.find((word) => word.startsWith('at_once='))?.slice('at_once='.length) ?? 1);
    script.apply({ type: 'backfill', nowNs: script.nowNs, name: jobName(name), dueTimes, atOnce });
  },
  'stop-backfill': (script, [name = '']) => script.apply({ type: 'stopBackfill', name: jobName(name) }),
  /** left JOB: shows the progress of a backfill. */
  left: (script, [name = '']) => script.showBackfill(name),
  /** run-other JOB: runs a job manually, with a different command. */
  'run-other': (script, [name = '']) =>
    script.apply({
      type: 'run',
      nowNs: script.nowNs,
      name: jobName(name),
      targets: targetsOf([]),
      input: { params: {}, command: 'date' },
    }),
  /**
   * finish JOB success|failed|lost|unrepeatable [on NODE]: ends the oldest running attempt of a job, or the oldest one
   * on this node. `unrepeatable` is a failure that forbids a retry.
   */
  finish: (script, [name = '', outcome, ...where]) => script.finish(name, outcomeOf(outcome), where[1]),
  /**
   * finish-again JOB success|failed|lost [on NODE]: reports the end of the newest finished attempt of a job, or of the
   * newest one on this node, a second time. They may have been deleted since.
   */
  'finish-again': (script, [name = '', outcome, ...where]) => script.finishAgain(name, outcomeOf(outcome), where[1]),
  /** assign [on NODE... | nowhere]: assigns all waiting work to these nodes, even if it isn't due yet. */
  assign: (script, where) => script.assign(script.waiting(), () => targetsOf(where)),
  /**
   * retry: advances the clock until the first waiting work is due. Assigns all due work to the nodes that it requires.
   */
  retry: (script) => script.retry(),
  /**
   * reassign JOB EPOCH: assigns the running attempts to a new epoch of their nodes, because the nodes were restarted
   * before the attempts began.
   */
  reassign: (script, [name = '', life]) => script.reassign(name, Number(life)),
  /**
   * prune JOB [TIME]: deletes the attempts that exceed the retention count of a job, and those that ended before this
   * time.
   */
  prune: (script, [name = '', before]) => {
    const endedBeforeMs = before === undefined ? null : timeOf(before);
    script.apply({ type: 'prune', items: [{ job: jobName(name), endedBeforeMs }] });
  },
  /**
   * stop JOB [on NODE]: stops the newest attempt of a job, or the newest one on this node, even if it has already
   * ended.
   */
  stop: (script, [name = '', ...where]) => script.stop(name, where[1]),
  /** stop-run JOB: stops the latest run of a job that runs or waits, on all nodes. */
  'stop-run': (script, [name = '']) => script.stopRun(name),
  toggle: (script, [name = '']) => script.toggle(name),
  /** delete JOB [kept|stopped]: deletes a job. Its running attempts can be retained, or stopped. */
  delete: (script, [name = '', running]) =>
    script.apply({
      type: 'deleteJob',
      name: jobName(name),
      ...(running === 'kept' || running === 'stopped' ? { running } : {}),
    }),
  /** wipe JOB: deletes the history and the counters of a job. */
  wipe: (script, [name = '']) => script.apply({ type: 'deleteExecutions', name: jobName(name) }),
  /** save: creates a backup of the current state. */
  save: (script) => script.save(),
  /** restore: restores the backup that `save` created. */
  restore: (script) => script.restore(),
  /** roll-back TIME: simulates that the state is an older copy. Runs until this time may already have taken place. */
  'roll-back': (script, [until = '']) =>
    script.apply({
      type: 'noteRollback',
      untilMs: timeOf(until),
      stamp: script.harness.reader.meta().lastStamp,
    }),
  /** set-back JOB TIME: corrects the clock, which was ahead, to this time. */
  'set-back': (script, [name = '', at = '']) => script.setBack(name, timeOf(at)),
  /** adopt-rules: applies the rules of this release from now on, as when the last server has been upgraded. */
  'adopt-rules': (script) => script.harness.adoptRules(),
  /**
   * pause ID FROM UNTIL run-once|skip [JOBS]: pauses all schedules, or only those of jobs whose names begin with JOBS.
   * `run-once`: jobs that were due run once after the pause.
   */
  pause: (script, [id = '', from = '', until = '', onResume, jobs]) =>
    script.apply(pauseOf(id, { fromMs: timeOf(from), untilMs: timeOf(until) }, onResume, jobs)),
  /** resume ID [COUNT]: advances the clock to the end of a pause, and ends it. Each command resumes COUNT jobs. */
  resume: (script, [id = '', count = '5']) => script.resume(id, Number(count)),
  /** zone ZONE: sets the default time zone. The leader does this when all servers have been upgraded to 0.4.0. */
  zone: (script, [timezone = '']) => {
    script.harness.apply({ type: 'setTimezone', timezone, changedAtMs: null });
  },
  /** pool NAME SIZE|none */
  pool: (script, [name = '', size]) =>
    script.apply({ type: 'setPool', name, size: size === 'none' ? null : Number(size) }),
  /** pools: shows what is running and waiting in each pool. */
  pools: (script) => script.showPools(),
  clock: (script, [at = '']) => script.advanceTo(timeOf(at)),
  /** anew: continues with an empty state. */
  anew: (script) => {
    script.harness = new StateHarness();
  },
  /** restart: simulates a restart of the server. Only committed data is preserved. */
  restart: (script) => script.harness.restart(),
  jobs: (script) => script.showJobs(),
  executions: (script, [name = '']) => script.showAttempts(name),
  notes: (script, [name = '']) => script.showNotes(name),
  /** results JOB: shows the stored results of the job's due times. */
  results: (script, [name = '']) => script.showResults(name),
  waiting: (script) => script.say(...script.waiting().map((work) => `${work.job}: ${workText(work)}`)),
};

/** Runs commands on the state machine, with a store in memory. The result of a command has one line for each change. */
export class JobScript {
  harness = new StateHarness();
  #result: string[] = [];
  #backup: Uint8Array = new Uint8Array();
  /** The attempts that have ended, even if their records were deleted. */
  readonly #ended: AttemptRecord[] = [];

  play(line: string): readonly string[] {
    const [name = '', ...words] = wordsOf(line);
    return this.run(name, words);
  }

  run(name: string, words: readonly string[]): readonly string[] {
    const command = commands[name];
    if (command === undefined) throw new Error(`unknown command ${name}`);
    this.#result = [];
    command(this, words);
    const { stored, expected } = readTimeline(this.harness.reader);
    deepStrictEqual(stored, expected, 'the timeline must contain all stored runs');
    return this.#result;
  }

  sayChange(change: Change): void {
    const text = changeText(change);
    if (text !== null) this.say(text);
  }

  say(...lines: readonly string[]): void {
    this.#result.push(...(lines.length === 0 ? ['none'] : lines));
  }

  get nowNs() {
    return wallNsOf(this.harness.nowMs);
  }

  advanceTo(at: WallMs): void {
    this.harness.nowMs = wallMs(Math.max(this.harness.nowMs, at));
  }

  apply(command: JobCommand): void {
    const before = this.harness.changes.length;
    const result = this.harness.apply(command);
    if (result.type === 'refused') this.say(`refused: ${result.code}, ${result.message}`);
    for (const change of this.harness.changes.slice(before)) this.sayChange(change);
  }

  set(name: string, fields: Partial<SubmittedJob>): void {
    const before = this.harness.changes.length;
    const result = this.harness.setJob(name, fields);
    if (result.type === 'refused') this.say(`refused: ${result.code}, ${result.message}`);
    for (const change of this.harness.changes.slice(before)) this.sayChange(change);
  }

  launch(name: string, at: WallMs, targets: readonly Target[], details?: Partial<LaunchItem>): void {
    this.advanceTo(at);
    this.launchEarly(name, at, targets, details);
  }

  launchEarly(name: string, at: WallMs, targets: readonly Target[], details: Partial<LaunchItem> = {}): void {
    const { scheduleRevision } = this.harness.job(name);
    const item = { name: jobName(name), scheduleRevision, scheduledAtMs: at, targets, next: null, ...details };
    this.apply({ type: 'launch', nowNs: this.nowNs, items: [item] });
  }

  setBack(name: string, at: WallMs): void {
    this.harness.nowMs = at;
    const next = instantOfMs(wallMs(at + 10_000));
    this.apply({ type: 'rewindClock', nowMs: at, items: [{ job: jobName(name), next }] });
  }

  missed(name: string, fromMs: WallMs, toMs: WallMs, count: number): void {
    this.advanceTo(toMs);
    const { scheduleRevision } = this.harness.job(name);
    const reason = 'not launched in time';
    this.apply({
      type: 'missed',
      items: [{ name: jobName(name), scheduleRevision, fromMs, toMs, count, reason, next: null }],
    });
  }

  finish(name: string, outcome: Outcome, node: string | undefined): void {
    const [record] = this.harness.running(name).filter((running) => node === undefined || running.node === node);
    if (record === undefined) throw new Error(`no execution of ${name} is running`);
    this.#end(record, outcome);
  }

  finishAgain(name: string, outcome: Outcome, node: string | undefined): void {
    const isMeant = (one: AttemptRecord): boolean =>
      one.job === name && one.state.result !== 'running' && (node === undefined || one.node === node);
    const record = this.harness.attemptsOfJob(name).findLast(isMeant) ?? this.#ended.findLast(isMeant);
    if (record === undefined) throw new Error(`no execution of ${name} has ended`);
    this.#end(record, outcome);
  }

  #end(record: AttemptRecord, outcome: Outcome): void {
    this.#ended.push({ ...record, state: plainStates[outcome === 'unrepeatable' ? 'failed' : outcome] });
    const { job, stamp, node, startedAtNs } = record;
    const end = { job, stamp, node, startedAtNs, finishedAtNs: this.nowNs };
    const pauses = retryPauses(this.harness.reader.job(job)?.retry ?? null);
    const pauseMs = pauses === null ? (record.attempt + 1) * 500 : retryPauseMs(pauses, record.attempt, noJitter);
    const result =
      outcome === 'unrepeatable'
        ? ({ outcome: 'failed', retryAtMs: noRetry } as const)
        : { outcome, retryAtMs: wallMs(this.harness.nowMs + pauseMs) };
    this.apply({
      type: 'finish',
      nowNs: this.nowNs,
      items: [{ ...end, ...result, output: new Uint8Array(), droppedBytes: 0 }],
    });
  }

  stop(name: string, node: string | undefined): void {
    const record = this.harness.attemptsOfJob(name).findLast((one) => node === undefined || one.node === node);
    if (record === undefined) throw new Error(`${name} has not run`);
    this.apply({ type: 'stop', nowNs: this.nowNs, job: record.job, stamp: record.stamp, node: record.node });
  }

  stopRun(name: string): void {
    const unfinished = [...this.harness.running(name), ...this.waiting()].filter(({ job }) => job === name);
    const groups = unfinished.map(({ runStamp }) => runStamp).sort((a, b) => (a < b ? -1 : 1));
    const runStamp = groups.at(-1) ?? this.harness.attemptsOfJob(name).at(-1)?.runStamp;
    if (runStamp === undefined) throw new Error(`${name} has not run`);
    this.apply({ type: 'stopRun', nowNs: this.nowNs, job: jobName(name), runStamp });
  }

  waiting(): readonly UnplacedWork[] {
    return this.harness.reader.list('work').toSorted((a, b) => a.dueAtMs - b.dueAtMs || (a.stamp < b.stamp ? -1 : 1));
  }

  assign(waiting: readonly UnplacedWork[], targetsFor: (work: UnplacedWork) => readonly Target[]): void {
    const items = waiting.map((work) => ({ job: work.job, stamp: work.stamp, targets: targetsFor(work) }));
    this.apply({ type: 'assign', nowNs: this.nowNs, items });
  }

  retry(): void {
    const [first] = this.waiting();
    if (first === undefined) throw new Error('no work is waiting');
    this.advanceTo(first.dueAtMs);
    const due = this.waiting().filter((work) => work.dueAtMs <= this.harness.nowMs);
    this.assign(due, ({ node }) => targetsOf(['on', node ?? 'n0']));
  }

  resume(id: string, jobs: number): void {
    this.advanceTo(this.harness.reader.get('schedulePauses', id)?.untilMs ?? T0);
    while (this.harness.reader.get('schedulePauses', id) !== undefined)
      this.apply({ type: 'resumeSchedules', id, nowNs: this.nowNs, jobs });
  }

  reassign(name: string, life: number): void {
    const items = this.harness.running(name).map(({ job, stamp, node }) => ({ job, stamp, node, epoch: epoch(life) }));
    this.apply({ type: 'reassign', nowNs: this.nowNs, items });
  }

  toggle(name: string): void {
    const disabled = this.harness.reader.job(name)?.disabled !== true;
    this.apply({ type: 'setDisabled', nowMs: this.harness.nowMs, name: jobName(name), disabled, next: null });
  }

  save(): void {
    this.#backup = backupBytes(this.harness);
  }

  restore(): void {
    restoreBytes(this.harness, this.#backup, (command) => this.apply(command));
  }

  showJobs(): void {
    const lines: string[] = [];
    this.harness.reader.eachJob((job) => {
      const { successCount, errorCount, openRuns, dependentJobs } = job;
      const awaited = awaitedParents(job);
      const words = [
        `${job.name}: ${job.disabled ? 'disabled' : 'enabled'}, status '${job.status}'`,
        `${successCount} ok, ${errorCount} not ok, ${openRuns} open, seen to ${seenText(job.highWaterMs)}`,
        ...(dependentJobs === null ? [] : [`then ${dependentJobs.join(' and ')}`]),
        ...(awaited === null ? [] : [`waits for ${awaited.jobs.join(' and ')} until ${timeText(awaited.untilMs)}`]),
      ];
      lines.push(words.join(', '));
    });
    this.say(...lines);
  }

  showPools(): void {
    const lines = this.harness.reader.list('pools').map(({ name, size, jobs, running, waitingForNode, waiting }) => {
      const counts = `${running} running, ${waitingForNode} waiting for a node, ${waiting} waiting`;
      return `${name}: ${size === null ? 'any number' : `at most ${size}`}, ${jobs} jobs, ${counts}`;
    });
    this.say(...lines);
  }

  showAttempts(name: string): void {
    const lines = this.harness.attemptsOfJob(name).map((record) => {
      const late = record.state.type === 'corrected' ? `, late: ${record.state.result}` : '';
      const stop = record.stop === null ? '' : `, stop: ${record.stop}`;
      return `${idText(record)} of ${stampText(record.runStamp)}: attempt ${record.attempt}, epoch ${record.epoch}, ${record.cause}, ${firstResultOf(record)}${late}${stop}`;
    });
    this.say(...lines);
  }

  runFailed(name: string, targets: readonly Target[]): void {
    const attempts = this.harness.attemptsOfJob(name);
    const first = attempts.at(-1)?.runStamp;
    if (first === undefined) throw new Error(`${name} has not run`);
    const ended = attempts.filter(({ runStamp, state }) => runStamp === first && state.result === 'success');
    const series = { first, succeeded: ended.map(({ node }) => node) };
    this.apply({ type: 'run', nowNs: this.nowNs, name: jobName(name), targets, series });
  }

  showReruns(): void {
    const { reader } = this.harness;
    const stepText = ({ planned, state, reason }: RerunStep) =>
      `${planned.job} ${state}${reason === undefined ? '' : `, ${reasonText(reason)}`}`;
    this.say(
      ...reader.list('reruns').map((rerun) => {
        const steps = reader.list('rerunSteps', stepsPrefix(rerun)).map(stepText);
        return `${rerun.id}: ${rerun.kind}, ${rerun.endedAtMs === null ? 'in progress' : 'ended'}: ${steps.join('; ')}`;
      }),
    );
  }

  showBackfill(name: string): void {
    const backfill = readBackfill(this.harness.reader, jobName(name));
    if (backfill === null) this.say();
    else {
      const { total, left, running } = backfill;
      this.say(`${name}: ${running} of ${total} running, left: ${left.map(timeText).join(' ') || 'none'}`);
    }
  }

  showResults(name: string): void {
    const ranges = readOutcomes(this.harness.reader, jobName(name)).ranges;
    this.say(
      ...ranges.map(({ kind, firstMs, lastMs, count }) =>
        count === 1
          ? `${timeText(firstMs)}: ${kind}`
          : `${timeText(firstMs)} to ${timeText(lastMs)}, ${count} times: ${kind}`,
      ),
    );
  }

  showNotes(name: string): void {
    this.say(...this.harness.reader.notes(jobName(name)).map((note) => noteText(note)));
  }
}

export function pauseOf(
  id: string,
  times: { readonly fromMs: WallMs; readonly untilMs: WallMs },
  onResume = '',
  jobs = '',
): JobCommand {
  const rule = onResume === 'skip' ? 'skip' : 'run-once';
  const pause = { id, ...times, selector: { ...everyJob, jobs }, onResume: rule, isEnded: false } as const;
  return { type: 'pauseSchedules', pause: { ...pause, reason: 'upgrade', by: '' } };
}

type Outcome = 'success' | 'failed' | 'lost' | 'unrepeatable';

function outcomeOf(word: string | undefined): Outcome {
  if (word === 'success' || word === 'failed' || word === 'lost' || word === 'unrepeatable') return word;
  throw new Error(`unknown outcome ${word}`);
}

/** Splits a line into words. Words in double quotes can contain spaces. */
export const wordsOf = (line: string): string[] =>
  (line.match(/(?:"[^"]*"|\S)+/g) ?? []).map((word) => word.replaceAll('"', ''));

function timeOf(word: string): WallMs {
  const parts = /^\+(\d+(?:\.\d+)?)(ms|s)$/.exec(word);
  if (parts === null) throw new Error(`invalid time ${word}`);
  return wallMs(T0 + Number(parts[1]) * (parts[2] === 's' ? 1000 : 1));
}

/**
 * Parses `on NODE...` or `nowhere`. The default is `n0`. `n0/full` means that the node has no capacity left. All nodes
 * are in their first epoch.
 */
function targetsOf(words: readonly string[]): Target[] {
  if (words[0] === 'nowhere') return [];
  const names = words[0] === 'on' ? words.slice(1) : ['n0'];
  return names.map((word): Target => {
    const [name = '', full] = word.split('/');
    const target = { node: nodeName(name), epoch: epoch(1) };
    return full === undefined ? target : { ...target, waits: true };
  });
}

const noJitter = { below: () => 0 };

const instantAt = (word: string): Instant => instantOfMs(timeOf(word));

const fields: Readonly<Record<string, (value: string) => Partial<SubmittedJob>>> = {
  schedule: (schedule) => ({ schedule }),
  timezone: (timezone) => ({ timezone }),
  displayname: (displayname) => ({ displayname }),
  disabled: () => ({ disabled: true }),
  ephemeral: () => ({ ephemeral: true }),
  forbid: () => ({ concurrency: 'forbid' }),
  replace: () => ({ concurrency: 'replace' }),
  allow: () => ({ concurrency: 'allow' }),
  queue: (limit) => ({ concurrency: 'queue', queueLimit: limit === '' ? null : Number(limit) }),
  max_executions: (count) => ({ maxExecutions: Number(count) }),
  /** rollout=AT_ONCE[,STOP_AFTER] */
  rollout: (value) => {
    const [atOnce, stopAfter] = value.split(',');
    return { rollout: { atOnce: Number(atOnce), stopAfter: stopAfter === undefined ? null : Number(stopAfter) } };
  },
  pool: (pool) => ({ pool }),
  retries: (count) => ({ retries: Number(count) }),
  /** retry=INTERVAL,BACKOFF,MAX_INTERVAL[,elsewhere] */
  retry: (value) => {
    const [interval = '', backoff, maxInterval = '', elsewhere] = value.split(',');
    const retry = { interval, backoff: Number(backoff), maxInterval };
    return { retry: elsewhere === undefined ? retry : { ...retry, elsewhere: true } };
  },
  /** tags=NAME:VALUE[:COUNT][,NAME:VALUE...] */
  tags: (value) => ({ tags: Object.fromEntries(value.split(',').map((tag) => tag.split(/:(.*)/s, 2))) }),
  placement: (rule) => ({ placement: rule as PlacementRule }),
  priority: (priority) => ({ priority: priority as Priority }),
  /** kubernetes: the job runs as a Kubernetes Job, outside of the nodes. */
  kubernetes: () => ({ executor: 'kubernetes', executorConfig: { image: 'busybox' } }),
  /** url=URL: the job calls this URL. */
  url: (url) => ({ executor: 'http', executorConfig: { url, method: 'GET' } }),
  /** retention=COUNT[,AGE] */
  retention: (value) => {
    const [count, age = null] = value.split(',');
    return { retention: { count: Number(count), age } };
  },
  catchup: (value) => ({ catchup: catchupOf(value) }),
  parent: (parentJob) => ({ parentJob, schedule: '' }),
  on_lost: (value) => ({ onLost: value === 'rerun' ? 'rerun' : 'record' }),
  pause_after_failures: (count) => ({ pauseAfterFailures: Number(count) }),
  starts_at: (at) => ({ startsAt: instantAt(at) }),
  expires_at: (at) => ({ expiresAt: instantAt(at) }),
};

const afterOf = (jobs: readonly string[], rule: Partial<AfterRule>): Partial<SubmittedJob> => ({
  after: { jobs, when: 'all', on: 'success', within: '12h', ...rule },
  parentJob: jobs[0] ?? '',
  schedule: '',
});

/** Parses the options of `follow`. */
function ruleOf(fields: readonly string[]): Partial<AfterRule> {
  const given = new Map(fields.map((field) => field.split('=') as [string, string]));
  const [when, on, within] = ['when', 'on', 'within'].map((key) => given.get(key));
  return {
    ...(when === 'any' ? { when } : {}),
    ...(on === 'failure' || on === 'end' ? { on } : {}),
    ...(within === undefined ? {} : { within }),
  };
}

export function fieldOf(word: string): Partial<SubmittedJob> {
  const [name = '', value = ''] = word.split('=');
  const field = fields[name];
  if (field === undefined) throw new Error(`unknown field ${name}`);
  return field(value);
}

function changeText(change: Change): string | null {
  switch (change.type) {
    case 'jobSet': {
      const { name, active, scheduleRevision, effectiveFromMs, hasSurplus } = change.schedule;
      const due = active ? `due after ${timeText(effectiveFromMs)}, revision ${scheduleRevision}` : 'never due';
      return `${name}: ${due}${hasSurplus ? ', has more than it keeps' : ''}`;
    }
    case 'jobDeleted':
      return `${change.name}: deleted`;
    case 'jobRenamed':
      return `${change.name}: now ${change.to}`;
    case 'launchBegan':
      // The changes for its attempts contain the same information.
      return null;
    case 'workOpened':
      return `${change.work.job}: ${workText(change.work)}`;
    case 'attemptOpened': {
      const { job, attempt, epoch: life, cause, stop, assignedAtNs, scheduledAtMs } = change.start;
      const words = [`${job}: start ${idText(change.start)}`, `attempt ${attempt}`, `epoch ${life}`, cause];
      if (assignedAtNs < wallNsOf(scheduledAtMs)) words.push(`begins ${timeText(scheduledAtMs)}`);
      else if (cause === 'manual' && wallMsOf(assignedAtNs) - scheduledAtMs > 1_000)
        words.push(`for ${timeText(scheduledAtMs)}`);
      return [...words, ...(stop === null ? [] : ['not to begin'])].join(', ');
    }
    case 'attemptEnded': {
      const [stamp = '', node = ''] = change.id.split('-');
      const surplus = change.hasSurplus ? ', more than it keeps' : '';
      return `${change.job}: ${idText({ stamp: BigInt(stamp), node })} ended, ${change.outcome}${surplus}`;
    }
    case 'attemptStopping': {
      const [stamp = '', node = ''] = change.id.split('-');
      return `${change.job}: stop ${idText({ stamp: BigInt(stamp), node })}, ${change.reason}`;
    }
    case 'attemptWaiting':
      return `${change.job} waits for: ${change.reason}`;
    case 'attemptDropped': {
      const [stamp = '', node = ''] = change.id.split('-');
      return `${idText({ stamp: BigInt(stamp), node })} is nobody's any more`;
    }
    case 'launchEnded':
      return `${change.job}: launch ${stampText(change.runStamp)} ended, status '${change.status}'${change.isCorrection === true ? ', corrected' : ''}`;
    case 'audited':
      return `${change.record.who}: ${change.record.action} ${change.record.about}`;
    case 'bulkChangeBegan':
      return `bulk change ${change.id} began`;
    case 'problemChanged':
    case 'jobEvent':
    case 'duePassed':
    case 'attemptDetached':
      return null;
    case 'pauseChanged':
      return `pause ${change.pause.id} ${change.how}`;
    case 'rolledBack':
      return `may have run up to ${timeText(change.untilMs)}`;
    case 'timezoneSet':
      return `schedules without a time zone follow ${change.timezone}`;
    case 'agentChanged':
    case 'allowListSet':
      return `${change.node}: its registration or session has changed`;
    case 'cordonSet':
      return `${change.node}: ${change.value === null ? 'may start executions again' : 'starts no new executions'}`;
    case 'untaggedSet':
      return `jobs without tags run on ${change.untagged}`;
    case 'workSetAside':
      return 'an attempt no longer waits';
    case 'poolFreed':
      return `pool ${change.pool}: room for ${change.free} that wait`;
    case 'parentEnded':
      return `${change.job}: ${change.parent} ended, status '${change.status}'; it waits for the others`;
    case 'launchNoted':
      return `${change.note.job}: ${noteText(change.note)}`;
    default:
      return assertNever(change);
  }
}

function workText({ reason, attempt, dueAtMs, node, runStamp, waits }: UnplacedWork): string {
  const where = node === null ? 'any node' : node;
  return `${reason} of ${stampText(runStamp)}, attempt ${attempt}, due ${timeText(dueAtMs)}, for ${where}${waits === null ? '' : `, waits since ${timeText(waits.sinceMs)}: ${waits.for}`}`;
}

function noteText({ kind, fromMs, toMs, count, reason }: Extract<Change, { type: 'launchNoted' }>['note']): string {
  const range = fromMs === toMs ? timeText(fromMs) : `${timeText(fromMs)} to ${timeText(toMs)}, ${count} times`;
  return `${kind} ${range}: ${reasonText(reason)}`;
}

const timeText = (at: WallMs): string => `+${(at - T0) / 1000}s`;
const seenText = (at: WallMs): string => (at === 0 ? 'nothing' : timeText(at));

/** Shows a stamp as a time. `#N` is added if the stamp was increased by N to be unique. */
function stampText(stamp: Stamp | bigint): string {
  const sinceNs = wallNs(stamp) - wallNsOf(T0);
  const pushed = sinceNs % 1_000_000n;
  return `${timeText(wallMs(T0 + Number(sinceNs / 1_000_000n)))}${pushed === 0n ? '' : `#${pushed}`}`;
}

const idText = ({ stamp, node }: { readonly stamp: bigint; readonly node: string }): string =>
  `${stampText(stamp)}-${node}`;
