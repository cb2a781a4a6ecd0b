import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { Prng } from '../../../../../bench/support/prng.ts';
import {
  epoch,
  jobName,
  nodeName,
  stamp,
  type WallMs,
  wallMs,
  wallNs,
  wallNsOf,
} from '../../../../../src/common/units.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import type { JobRecord, SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import type { Command } from '../../../../../src/state/machine/commands.ts';
import { hashedRanges, isHashedKey } from '../../../../../src/state/machine/keys.ts';
import type { ExecutionRecord, Target } from '../../../../../src/state/runs/records.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

/** The program of an earlier release, which was built by `npm run upgrade`. */
const program = process.env.UPGRADE_FROM ?? '';
const sequences = 100;
const commandsPerSequence = 80;
const names = ['a', 'b', 'c'].map(jobName);

const load = async <Module>(file: string): Promise<Module> =>
  (await import(/* @vite-ignore */ pathToFileURL(path.resolve(program, '../../../..', file)).href)) as Module;

/** The names that fields have in the code of earlier releases, and in this one. */
const renamedFields = [
  ['group', 'runStamp'],
  ['openLaunches', 'openRuns'],
  ['launchesWaiting', 'runsWaiting'],
] as const;
const currentNames = new Map<string, string>(renamedFields);
const earlierNames = new Map<string, string>(renamedFields.map(([earlier, current]) => [current, earlier]));

function withNames<Value>(value: Value, newNames: ReadonlyMap<string, string>): Value {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  if (Array.isArray(value)) return value.map((item) => withNames(item, newNames)) as Value;
  const entries = Object.entries(value).map(([key, item]) => [newNames.get(key) ?? key, withNames(item, newNames)]);
  return Object.fromEntries(entries);
}

/** Returns the part of the state that servers compare. */
function hashedState({ store }: StateHarness): ReadonlyMap<string, string> {
  const state = new Map<string, string>();
  for (const range of hashedRanges)
    store.range(range, (key, value) => {
      if (isHashedKey(key)) state.set(Buffer.from(key).toString('latin1'), Buffer.from(value).toString('latin1'));
      return true;
    });
  return state;
}

/** Draws commands that fit the current state. */
class Random {
  readonly #random: Prng;
  readonly #state: StateHarness;
  readonly #planned: { readonly atMs: WallMs; readonly job: JobRecord['name']; readonly id: string }[] = [];
  #pauses = 0;
  nowMs = T0;

  constructor(seed: number, state: StateHarness) {
    this.#random = new Prng(seed);
    this.#state = state;
  }

  /** Returns true with a probability of 1 / `count`. */
  isOneIn(count: number): boolean {
    return this.#random.below(count) === 0;
  }

  pick<const Item>(...items: readonly [Item, ...Item[]]): Item {
    return items[this.#random.below(items.length)] ?? items[0];
  }

  fields(name: string): Partial<SubmittedJob> {
    const day = { name: 'day', default: this.pick('x', null), choices: null, help: null };
    return {
      concurrency: this.pick('allow', 'allow', 'forbid', 'queue', 'replace'),
      retries: this.pick(0, 1),
      params: this.pick(null, null, [day]),
      ...this.pick({}, {}, {}, { ephemeral: true }, { maxExecutions: 1 }, { pool: 'p' }, { onLost: 'rerun' as const }),
      ...this.pick({}, {}, { rollout: { atOnce: 1, stopAfter: this.pick(1, null) } }),
      ...(name === 'c' ? this.pick({}, this.#parents()) : {}),
    };
  }

  #parents(): Partial<SubmittedJob> {
    const jobs = this.pick(['a'], ['b'], ['a', 'b']);
    const after = { jobs, when: this.pick('all', 'any'), on: this.pick('success', 'failure', 'end'), within: '1m' };
    return { after, parentJob: jobs[0] ?? '', schedule: '' };
  }

  command(job: JobRecord): Command | null {
    const { name } = job;
    const nowMs = this.nowMs;
    const nowNs = wallNsOf(nowMs);
    const targets = this.#targets();
    const id = String(this.#random.word());
    const dueTimes = [4, 3, 2, 1].slice(this.#random.below(4)).map((minutes) => wallMs(T0 - minutes * 60_000));
    const by = this.pick({}, { by: { who: 'ann', from: '', atMs: nowMs } });
    const common = { scheduleRevision: job.scheduleRevision, next: null };
    const commands: readonly [() => Command | null, number][] = [
      [() => ({ type: 'launch', nowNs, items: [{ name, scheduledAtMs: nowMs, targets, ...common }] }), 3],
      [() => ({ type: 'run', nowNs, name, targets, notesRefusal: true, ...by }), 1],
      [() => ({ type: 'run', nowNs, name, targets, series: { first: stamp(nowNs), succeeded: [] }, ...by }), 1],
      [() => this.#finish(), 6],
      [() => this.#finishLost(name), 1],
      [() => this.#stop(), 1],
      [() => ({ type: 'missed', items: [{ name, fromMs: nowMs, toMs: nowMs, count: 1, reason: 'x', ...common }] }), 1],
      [() => ({ type: 'prune', items: [{ job: name, endedBeforeMs: this.pick(null, nowMs) }] }), 1],
      [() => ({ type: 'deleteExecutions', name }), 1],
      [() => ({ type: 'setPool', name: 'p', size: this.pick(1, 2, null) }), 1],
      [() => this.#assign(targets), 5],
      [() => this.#backfill(job, dueTimes), 2],
      [() => ({ type: 'stopBackfill', name }), 1],
      [() => ({ type: 'continueBackfill', name, nowNs }), 1],
      [() => ({ type: 'setDisabled', nowMs, name, disabled: this.pick(true, false), next: null }), 1],
      [() => ({ type: 'deleteJob', name, running: this.pick('kept', 'stopped') }), 1],
      [() => this.#pause(), 1],
      [() => ({ type: 'resumeSchedules', id: `p${this.#random.below(this.#pauses + 1)}`, nowNs, jobs: 2 }), 1],
      [() => this.#plan(name, id), 1],
      [() => ({ type: 'startPlannedRuns', nowNs, runs: this.#planned.filter(({ atMs }) => atMs <= nowMs) }), 1],
      [() => this.#rerun(dueTimes), 1],
      [() => ({ type: 'stopRerun', nowNs, id: this.pick(1, 2, 3) }), 1],
    ];
    const [first = () => null, ...others] = commands.flatMap(([make, weight]) => Array<typeof make>(weight).fill(make));
    return this.pick(first, ...others)();
  }

  #targets(): readonly Target[] {
    const nodes = this.pick(['n0'], ['n0'], ['n0'], ['n0', 'n1'], []);
    return nodes.map((node) => ({ node: nodeName(node), epoch: epoch(1) }));
  }

  #finish(): Command | null {
    const [first, ...others] = names.flatMap((name) => this.#state.running(name));
    if (first === undefined) return null;
    return this.#end(this.pick(first, ...others), this.pick('success', 'success', 'failed', 'lost'));
  }

  /** A node that was considered lost reports how its execution ended. */
  #finishLost(name: JobRecord['name']): Command | null {
    const [first, ...others] = this.#state.executions(name).filter(({ outcome }) => outcome === 'lost');
    return first === undefined ? null : this.#end(this.pick(first, ...others), this.pick('success', 'failed'));
  }

  #stop(): Command | null {
    const [first, ...others] = names.flatMap((name) => this.#state.running(name));
    if (first === undefined) return null;
    const { job, stamp, node } = this.pick(first, ...others);
    return { type: 'stop', nowNs: wallNsOf(this.nowMs), job, stamp, node };
  }

  #end({ job, stamp, node, startedAtNs }: ExecutionRecord, outcome: 'success' | 'failed' | 'lost'): Command {
    const finishedAtNs = wallNs(startedAtNs + 5_000_000n);
    const end = { outcome, output: new Uint8Array(), droppedBytes: 0, retryAtMs: wallMs(this.nowMs + 1_000) } as const;
    const items = [{ job, stamp, node, startedAtNs, finishedAtNs, ...end }];
    return { type: 'finish', nowNs: wallNsOf(this.nowMs), items };
  }

  #assign(targets: readonly Target[]): Command | null {
    const items: Extract<Command, { type: 'assign' }>['items'][number][] = [];
    this.#state.reader.eachWork(({ job, stamp }) => items.push({ job, stamp, targets }));
    return items.length === 0 ? null : { type: 'assign', nowNs: wallNsOf(this.nowMs), items };
  }

  #backfill({ name, params }: JobRecord, dueTimes: readonly WallMs[]): Command {
    const input = params === null ? {} : this.pick({}, { input: { params: { day: 'y' } } });
    const ownParams = params === null ? {} : this.pick({}, { ownParams: dueTimes.map((at) => ({ day: String(at) })) });
    const given = { name, dueTimes, atOnce: this.pick(1, 2, 3), ...input, ...ownParams };
    return { type: 'backfill', nowNs: wallNsOf(this.nowMs), ...given };
  }

  #pause(): Command {
    this.#pauses += 1;
    const times = { fromMs: this.nowMs, untilMs: wallMs(this.nowMs + 20_000), isEnded: false };
    const onResume = this.pick('run-once', 'skip');
    const pause = { id: `p${this.#pauses}`, selector: everyJob, reason: '', onResume, by: 'ann', ...times };
    return { type: 'pauseSchedules', pause };
  }

  #plan(job: JobRecord['name'], id: string): Command {
    const run = { atMs: wallMs(this.nowMs + 5_000), job, id };
    this.#planned.push(run);
    return { type: 'planRun', run: { ...run, input: null, by: 'ben', failure: '' } };
  }

  #rerun(dueTimes: readonly WallMs[]): Command {
    const steps = names.flatMap((job, first) =>
      dueTimes.map((scheduledAtMs, at) => {
        const position = first * dueTimes.length + at;
        return { job, scheduledAtMs, cause: 'failed', after: at === 0 ? [] : [position - 1] } as const;
      }),
    );
    const request = { fromMs: T0, toMs: T0, causes: ['failed'], selector: everyJob, skipsRecovered: false } as const;
    const given = { plan: 'x', who: 'ann', request, atOnce: this.pick(1, 2, 3), steps };
    return { type: 'startRerun', nowNs: wallNsOf(this.nowMs), ...given };
  }
}

describe.runIf(program !== '')('until the rules of this release are adopted', () => {
  it('all commands change the state in the same way as in an earlier release', { timeout: 900_000 }, async () => {
    const earlier = await load<{ readonly StateHarness: typeof StateHarness }>('test/support/state-harness.ts');
    const { commandLevel } = await load<{ readonly commandLevel: number }>('src/jobs/command-levels.ts');
    for (let seed = 1; seed <= sequences; seed += 1) {
      const both = [new earlier.StateHarness(), new StateHarness()] as const;
      const random = new Random(seed, both[1]);
      const applied: string[] = [];
      const apply = (what: string, change: (state: StateHarness) => object): void => {
        applied.push(what);
        const [expected, result] = both.map((state) => {
          state.nowMs = random.nowMs;
          return change(state);
        });
        // This release may have added fields to the job in the result.
        expect(result, `seed ${seed}: ${applied.slice(-5).join(', ')}`).toMatchObject(
          withNames(expected ?? {}, currentNames),
        );
      };
      // Release 0.4 doesn't have this command.
      if (commandLevel >= 7) apply('adoptRules', (state) => state.apply({ type: 'adoptRules', level: commandLevel }));
      for (let count = 0; count < commandsPerSequence; count += 1) {
        random.nowMs = wallMs(random.nowMs + random.pick(0, 1, 1_000, 5_000, 30_000));
        const name = random.pick('a', 'b', 'c');
        const job = both[1].reader.job(jobName(name));
        const fields = random.fields(name);
        const command = job === undefined || random.isOneIn(10) ? null : random.command(job);
        if (command !== null)
          apply(command.type, (state) => state.apply(state === both[0] ? withNames(command, earlierNames) : command));
        else apply(`set ${name}`, (state) => state.setJob(name, fields));
        expect(hashedState(both[1]), `seed ${seed}: ${applied.slice(-5).join(', ')}`).toEqual(hashedState(both[0]));
      }
    }
  });
});
