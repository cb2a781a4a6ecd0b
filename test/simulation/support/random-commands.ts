import { Prng } from '../../../bench/support/prng.ts';
import {
  epoch,
  type JobName,
  jobName,
  nodeName,
  stamp,
  type WallMs,
  wallMs,
  wallNs,
  wallNsOf,
} from '../../../src/common/units.ts';
import { everyJob } from '../../../src/state/jobs/job-selector.ts';
import type { JobRecord, SubmittedJob } from '../../../src/state/jobs/records.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { encodeEntry } from '../../../src/state/machine/log-entries.ts';
import type { FinishItem } from '../../../src/state/runs/command-fields.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import type { AttemptRecord, PlannedRunRef, Target, UnplacedWork } from '../../../src/state/runs/records.ts';
import { missedReason } from '../../../src/state/schedules/catchup.ts';
import { withEnding } from '../../support/state/endings.ts';
import { submitted } from '../../support/state/state-harness.ts';
import { type Entries, Replica } from './replica.ts';

/** An hour before simulations begin, so that a simulated cluster can continue with such a log. */
const START_MS = wallMs(Date.UTC(2025, 11, 31, 23));

/** `c` and `d` can follow earlier jobs. `e` is the name that one of them can get. */
const names = ['a', 'b', 'c', 'd', 'e'].map(jobName);
const nodes = ['s1', 's2', 's3'];

/** Draws commands that fit the state, and produces races far more often than a simulated cluster does. */
class RandomCommands {
  readonly #random: Prng;
  readonly #replica: Replica;
  readonly #planned: PlannedRunRef[] = [];
  /** The attempts that were recorded as lost. Their nodes also report results if their records no longer exist. */
  readonly #lost: AttemptRecord[] = [];
  /** Whether jobs are rarely changed, so that their runs can take many steps. */
  readonly #isCalm: boolean;
  #pauses = 0;
  #nowMs = START_MS;

  constructor(random: Prng, replica: Replica) {
    this.#random = random;
    this.#replica = replica;
    this.#isCalm = random.below(2) === 0;
  }

  /** Returns commands that are committed directly one after the other. */
  next(): readonly Command[] {
    this.#nowMs = wallMs(this.#nowMs + this.#pick(0, 0, 1, 1_000, 1_000, 5_000));
    const name = this.#any(names.slice(0, this.#pick(2, 4, 5))) ?? jobName('a');
    const job = this.#replica.reader.job(name);
    if (job === undefined) return name === 'e' ? [] : [this.#setJob(name)];
    const choices = [
      ...this.#usualChoices(job),
      ...(this.#isCalm && this.#pick(true, true, false) ? [] : this.#rareChoices(job)),
    ];
    const make = this.#any(choices.flatMap(([weight, each]) => Array<typeof each>(weight).fill(each)));
    return [make?.() ?? []].flat();
  }

  #usualChoices(job: JobRecord): readonly Choice[] {
    const { name, scheduleRevision } = job;
    const nowNs = wallNsOf(this.#nowMs);
    const run = (): Command => ({ type: 'run', nowNs, name, targets: this.#targets(), notesRefusal: true });
    const item = { name, scheduleRevision, scheduledAtMs: this.#nowMs, next: null };
    return [
      [8, () => ({ type: 'launch', nowNs, items: [{ ...item, targets: this.#targets() }] })],
      [
        1,
        () => ({
          type: 'launch',
          nowNs,
          items: [{ ...item, targets: this.#targets(), absentNodes: [nodeName('a1')] }],
        }),
      ],
      [2, run],
      [1, () => [run(), run(), run()]],
      [30, () => this.#finish()],
      [6, () => this.#finishLost()],
      [16, () => this.#assign()],
      [2, () => this.#stop(name)],
      [1, () => this.#stopRun(name)],
    ];
  }

  #rareChoices(job: JobRecord): readonly Choice[] {
    const { name, scheduleRevision } = job;
    const nowMs = this.#nowMs;
    const nowNs = wallNsOf(nowMs);
    const past = [4, 3, 2, 1].slice(this.#random.below(4)).map((minutes) => wallMs(START_MS - minutes * 60_000));
    const times = { fromMs: nowMs, toMs: nowMs, count: 1, reason: reasonText(missedReason(job.catchup)), next: null };
    const trial = { params: {}, command: 'other' };
    const series = { first: stamp(nowNs), succeeded: [] };
    return [
      [2, () => this.#setJob(name)],
      [1, () => ({ type: 'run', nowNs, name, targets: this.#targets(), input: trial })],
      [1, () => ({ type: 'run', nowNs, name, targets: this.#targets(), series })],
      [1, () => ({ type: 'missed', items: [{ name, scheduleRevision, ...times }] })],
      [1, () => ({ type: 'prune', items: [{ job: name, endedBeforeMs: this.#pick(null, nowMs) }] })],
      [1, () => this.#pick<Command>({ type: 'deleteExecutions', name }, { type: 'resumeJob', name })],
      [1, () => ({ type: 'setPool', name: 'p', size: this.#pick(1, 2, null) })],
      [1, () => ({ type: 'backfill', nowNs, name, dueTimes: past, atOnce: this.#pick(1, 2) })],
      [
        1,
        () =>
          this.#pick<Command>(
            { type: 'stopBackfill', name },
            { type: 'stopRerun', nowNs, id: this.#random.between(1, 8) },
          ),
      ],
      [2, () => ({ type: 'setDisabled', nowMs, name, disabled: this.#pick(true, false, false), next: null })],
      [1, () => ({ type: 'deleteJob', name, running: this.#pick('kept', 'stopped') })],
      [
        1,
        () =>
          this.#pick<Command>(
            { type: 'renameJob', name, to: this.#any(names) ?? name, nowMs },
            { type: 'releaseName', name: this.#any(names) ?? name },
          ),
      ],
      [1, () => this.#pause()],
      [3, () => ({ type: 'resumeSchedules', id: `p${this.#pauses - this.#pick(0, 0, 1)}`, nowNs, jobs: 5 })],
      [1, () => this.#plan(name)],
      [1, () => ({ type: 'startPlannedRuns', nowNs, runs: this.#planned.filter(({ atMs }) => atMs <= nowMs) })],
      [1, () => (this.#pick(true, false) ? this.#rerun(past.slice(-2)) : this.#cancelPlan())],
      [1, () => (this.#pick(true, false, false) ? this.#rewind() : [])],
    ];
  }

  #any<Item>(items: readonly Item[]): Item | undefined {
    return items.length === 0 ? undefined : items[this.#random.below(items.length)];
  }

  #pick<const Item>(...items: readonly [Item, ...Item[]]): Item {
    const at = this.#random.below(items.length);
    return items[at] as Item;
  }

  #setJob(name: JobName): Command {
    type Fields = Partial<SubmittedJob>;
    const fields: Fields = {
      schedule: '@every 20s',
      catchup: { policy: 'skip', window: '60s', cap: 10 },
      executor: 'simulated',
      executorConfig: { run_ms: '100' },
      concurrency: this.#pick('allow', 'allow', 'allow', 'forbid', 'queue', 'replace'),
      retries: this.#pick(0, 1, 1, 2),
      pauseAfterFailures: this.#pick(null, 50, 50, 3),
      retention: this.#pick(null, null, null, { count: this.#pick(1, 4), age: null }),
      ...this.#pick<Fields>({}, {}, { onLost: 'rerun' }),
      ...this.#pick<Fields>({}, {}, {}, {}, { ephemeral: true }, { maxExecutions: 1 }, { pool: 'p' }),
      ...this.#pick<Fields>({}, {}, {}, { rollout: { atOnce: 1, stopAfter: this.#pick(1, null) } }),
      ...(name === 'c' || name === 'd' ? this.#parents(name) : {}),
    };
    return { type: 'setJob', nowMs: this.#nowMs, job: submitted(name, fields), next: null };
  }

  #parents(name: string): Partial<SubmittedJob> {
    const jobs = name === 'c' ? this.#pick(['a'], ['b'], ['a', 'b']) : this.#pick(['a'], ['b'], ['c'], ['a', 'c']);
    const after = { jobs, when: this.#pick('all', 'any'), on: this.#pick('success', 'failure', 'end'), within: '1m' };
    return { after: this.#pick(after, after, after, null), parentJob: jobs[0], schedule: '' };
  }

  #targets(): readonly Target[] {
    return nodes.slice(0, this.#pick(1, 1, 1, 2, 2, 2, 3, 0)).map(targetOf);
  }

  #running(): readonly AttemptRecord[] {
    const running: AttemptRecord[] = [];
    this.#replica.reader.eachOpenAttempt((record) => running.push(record));
    return running;
  }

  #finish(): readonly Command[] {
    const record = this.#any(this.#running());
    if (record === undefined) return [];
    const outcome = this.#pick('success', 'success', 'failed', 'lost');
    if (outcome === 'lost') this.#lost.push(record);
    return [this.#end(record, outcome)];
  }

  #finishLost(): readonly Command[] {
    const [record] = this.#lost.splice(Math.max(0, this.#lost.length - this.#pick(1, 1, 2, 4)), 1);
    return record === undefined ? [] : [this.#end(record, this.#pick('success', 'success', 'success', 'failed'))];
  }

  #end({ job, stamp, node, startedAtNs }: AttemptRecord, outcome: FinishItem['outcome']): Command {
    const times = {
      startedAtNs,
      finishedAtNs: wallNs(startedAtNs + 5_000_000n),
      retryAtMs: wallMs(this.#nowMs + 1_000),
    };
    const output = new Uint8Array(this.#pick(0, 0, 2, 300));
    const items = [withEnding({ job, stamp, node, ...times, outcome, output, droppedBytes: 0 })];
    return { type: 'finish', nowNs: wallNsOf(this.#nowMs), items };
  }

  #stop(job: JobName): readonly Command[] {
    const record = this.#any(this.#replica.reader.attemptsOfJob(job).slice(-3));
    if (record === undefined) return [];
    const stop = { type: 'stop', nowNs: wallNsOf(this.#nowMs), job, stamp: record.stamp, node: record.node } as const;
    // The process may have succeeded while the request was on its way.
    const success = this.#end(record, 'success');
    return this.#pick<readonly Command[]>([stop], [stop], [stop, success], [success, stop]);
  }

  #stopRun(job: JobName): readonly Command[] {
    const run = this.#any(this.#replica.reader.openRuns(job));
    return run === undefined ? [] : [{ type: 'stopRun', nowNs: wallNsOf(this.#nowMs), job, runStamp: run.runStamp }];
  }

  #assign(): readonly Command[] {
    const waiting = this.#replica.reader.list('work').filter(() => this.#pick(true, false));
    const items = waiting.map((work) => ({ job: work.job, stamp: work.stamp, targets: this.#targetsOf(work) }));
    return items.length === 0 ? [] : [{ type: 'assign', nowNs: wallNsOf(this.#nowMs), items }];
  }

  /** Like the dispatcher, only assigns the first attempt of a whole run to several nodes. */
  #targetsOf({ attempt, node }: UnplacedWork): readonly Target[] {
    if (attempt === 1 && node === null) return this.#targets();
    const isMoved = node === null || (attempt > 1 && this.#random.below(5) === 0);
    return this.#random.below(12) === 0 ? [] : [targetOf(isMoved ? (this.#any(nodes) ?? '') : node)];
  }

  #pause(): Command {
    this.#pauses += 1;
    const times = { fromMs: this.#nowMs, untilMs: wallMs(this.#nowMs + 15_000), isEnded: false };
    const onResume = this.#pick('run-once', 'skip');
    const pause = { id: `p${this.#pauses}`, selector: everyJob, reason: '', onResume, by: 'ann', ...times };
    return { type: 'pauseSchedules', pause };
  }

  #plan(job: JobName): Command {
    const run = { atMs: wallMs(this.#nowMs + 5_000), job, id: String(this.#random.word()) };
    this.#planned.push(run);
    const jobId = this.#replica.reader.get('jobIds', job) ?? '';
    return { type: 'planRun', run: { ...run, input: null, by: 'ben', failure: '', jobId } };
  }

  #cancelPlan(): readonly Command[] {
    return this.#planned.slice(-1).map((run) => ({ type: 'cancelPlannedRun', ...run }));
  }

  #rerun(dueTimes: readonly WallMs[]): Command {
    const steps = names.slice(0, 3).flatMap((job, first) =>
      dueTimes.map((scheduledAtMs, at) => {
        const position = first * dueTimes.length + at;
        return { job, scheduledAtMs, cause: 'failed', after: at === 0 ? [] : [position - 1] } as const;
      }),
    );
    const period = { fromMs: START_MS, toMs: START_MS };
    const request = { ...period, causes: ['failed'], selector: everyJob, skipsRecovered: false } as const;
    const given = { plan: 'x', who: 'ann', request, atOnce: this.#pick(1, 2, 3), steps };
    return { type: 'startRerun', nowNs: wallNsOf(this.#nowMs), ...given };
  }

  #rewind(): Command {
    this.#nowMs = wallMs(this.#nowMs - this.#pick(3_000, 20_000));
    return { type: 'rewindClock', nowMs: this.#nowMs, items: names.map((job) => ({ job, next: null })) };
  }
}

type Choice = readonly [weight: number, make: () => Command | readonly Command[]];

const targetOf = (node: string): Target => ({ node: nodeName(node), epoch: epoch(1) });

/** Returns a log of random commands for a cluster that has adopted the rules of this level. */
export function randomLog(seed: number, level: number, length: number): Entries {
  const replica = new Replica();
  const commands = new RandomCommands(new Prng(seed), replica);
  const entries: Uint8Array[] = [];
  const append = (command: Command): void => {
    const entry = encodeEntry({ node: nodeName('s0'), actor: 'api', epoch: 1, sequence: entries.length + 1 }, command);
    entries.push(entry);
    replica.apply(entry);
  };
  append({ type: 'adoptRules', level });
  while (entries.length < length) for (const command of commands.next()) append(command);
  return entries;
}
