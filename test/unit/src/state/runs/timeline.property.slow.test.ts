import fc from 'fast-check';
import { expect, it } from 'vitest';
import { jobName, logIndex, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { currentName } from '../../../../../src/state/jobs/former-names.ts';
import { applyCommand } from '../../../../../src/state/machine/apply.ts';
import { oldestLevel } from '../../../../../src/state/machine/command-levels.ts';
import type { CommandResult } from '../../../../../src/state/machine/command-results.ts';
import type { Command } from '../../../../../src/state/machine/commands.ts';
import { Ledger } from '../../../../../src/state/machine/ledger.ts';
import type { RunEntry } from '../../../../../src/state/machine/reads.ts';
import { StateReader } from '../../../../../src/state/machine/state-reader.ts';
import { stateWrites } from '../../../../../src/state/machine/state-writes.ts';
import type { AttemptRecord, AttemptStateName } from '../../../../../src/state/runs/records.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { withEndings } from '../../../../support/state/endings.ts';
import { NODE, StateHarness } from '../../../../support/state/state-harness.ts';
import { readTimeline, runLists } from '../../../../support/state/timeline.ts';

const names = ['a', 'b', 'c'];
const actions = [
  ...(['launch', 'launch', 'launch', 'late', 'run', 'miss', 'plan', 'assign', 'assign'] as const),
  ...(['success', 'success', 'failed', 'failed', 'lost', 'lost', 'correct', 'stop'] as const),
  ...(['set', 'prune', 'wipe', 'delete', 'rename', 'adopt'] as const),
];
const step = fc.record({
  action: fc.constantFrom(...actions),
  name: fc.constantFrom(...names).map(jobName),
  number: fc.nat({ max: 23 }),
  afterMs: fc.constantFrom(0, 1, 40, 5_000),
});
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

/** Turns steps into commands that fit the current state, and records them. */
class World extends StateHarness {
  readonly commands: Command[] = [];

  override apply(command: Command): CommandResult {
    this.commands.push(withEndings(command));
    return super.apply(command);
  }

  play({ action, name: given, number, afterMs }: Step): unknown {
    const name = currentName(this.reader, given);
    this.nowMs = wallMs(this.nowMs + afterMs);
    const { nowMs } = this;
    if (action === 'set' || this.reader.job(name) === undefined)
      this.setJob(name, {
        retries: number % 2,
        concurrency: (['allow', 'forbid', 'queue', 'replace'] as const)[(number >> 1) % 4] ?? 'allow',
        retention: { count: 1 + (number % 3) * 3, age: null },
      });
    if (this.reader.job(name) === undefined) return null;
    // Ten attempts don't fit into the record of their run.
    const nodes = Array.from({ length: [1, 1, 2, 0, 10][number % 5] ?? 1 }, (_, at) => `n${at}`);
    const one = (outcome: AttemptStateName): readonly AttemptRecord[] => {
      const records = this.attemptsOfJob(name).filter((record) => record.state.result === outcome);
      return number % 2 === 0 ? records : records.slice(-1);
    };
    switch (action) {
      case 'launch':
      case 'late':
        return this.launch(name, 0, nodes, action === 'late' ? -3_000 : 0);
      case 'run':
        return this.run(name, nodes);
      case 'miss': {
        const { scheduleRevision } = this.job(name);
        const item = { name, scheduleRevision, fromMs: nowMs, toMs: nowMs, count: 1, reason: '', next: null };
        return this.apply({ type: 'missed', items: [item] });
      }
      case 'plan':
        this.apply({
          type: 'planRun',
          run: { job: name, atMs: nowMs, id: `r${this.commands.length}`, input: null, by: '', failure: '' },
        });
        return this.startPlans();
      case 'assign':
        return this.assignAll(nodes.slice(0, 1));
      case 'success':
      case 'failed':
      case 'lost':
        return one('running').map((record) => this.finish(record, action));
      case 'correct':
        return one('lost').map((record) => this.finish(record, 'success'));
      case 'stop':
        return one('running').map(({ stamp, node }) =>
          this.apply({ type: 'stop', nowNs: wallNsOf(nowMs), job: name, stamp, node }),
        );
      case 'prune':
        return this.apply({ type: 'prune', items: [{ job: name, endedBeforeMs: nowMs }] });
      case 'wipe':
        return this.apply({ type: 'deleteExecutions', name });
      case 'delete':
        return this.apply({ type: 'deleteJob', name, running: 'kept' });
      case 'rename':
        return this.apply({ type: 'renameJob', name, to: jobName([...names, 'd'][number % 4] ?? ''), nowMs });
      case 'adopt':
        return this.adoptRules();
      case 'set':
        return null;
    }
  }
}

function applyInBatches(commands: readonly Command[], size: number): MemoryStore {
  const store = new MemoryStore();
  const ledger = new Ledger(new StateReader(store));
  ledger.adoptRules(oldestLevel);
  for (const [at, command] of commands.entries()) {
    const index = logIndex(at + 1);
    applyCommand(ledger, index, { node: NODE, actor: 'api', epoch: 1, sequence: index }, command, []);
    if (index % size === 0 || index === commands.length) store.publish(stateWrites(ledger.drain(), index));
  }
  return store;
}

const worlds = fc.array(step, { maxLength: 50, size: 'max' });

function played(steps: readonly Step[]): World {
  const world = new World(undefined, oldestLevel);
  for (const each of steps) world.play(each);
  return world;
}

it('the timeline lists exactly the stored runs, after any commands in batches of any size', () => {
  fc.assert(
    fc.property(worlds, fc.integer({ min: 2, max: 60 }), (steps, size) => {
      const world = played(steps);
      const { stored, expected } = readTimeline(world.reader);
      expect(stored).toEqual(expected);
      world.reader.eachJob(({ name, quarantine, openRuns, attemptsKept }) => {
        const open = world.reader.runs(name).filter(({ result }) => result === null);
        expect([quarantine, openRuns, attemptsKept]).toEqual([null, open.length, world.attemptsOfJob(name).length]);
      });
      const batched = new StateReader(applyInBatches(world.commands, size));
      expect(readTimeline(batched)).toEqual({ stored, expected });
      for (const table of ['runs', 'attempts', 'progress', 'work', 'deletedMinutes'] as const)
        expect(batched.list(table)).toEqual(world.reader.list(table));
    }),
    { numRuns: 60 },
  );
});

it('the pages of each list contain all entries of a period once, newest first', () => {
  fc.assert(
    fc.property(worlds, fc.integer({ min: 1, max: 5 }), fc.nat(), fc.nat(), (steps, limit, first, last) => {
      const { reader } = played(steps);
      for (const list of runLists) {
        const all = reader.latestEntries(list, { limit: Number.POSITIVE_INFINITY });
        expect(all.filter(({ at }, place) => at > (all[place - 1]?.at ?? at))).toEqual([]);
        // One more than there are entries, so that a period can also be open.
        const [from = null, to = null] = [first, last].map((place) => all[place % (all.length + 1)]?.at);
        const found: RunEntry[] = [];
        for (let count = -1; count < found.length && found.length <= all.length; ) {
          count = found.length;
          found.push(...reader.latestEntries(list, { from, to, limit, before: found.at(-1) }));
        }
        expect(found).toEqual(all.filter(({ at }) => at >= (from ?? at) && (to === null || at < to)));
      }
    }),
    { numRuns: 30 },
  );
});
