import fc from 'fast-check';
import { expect, it } from 'vitest';
import { jobName, logIndex, stamp, type WallMs, wallMs } from '../../../../../src/common/units.ts';
import { Ledger } from '../../../../../src/state/machine/ledger.ts';
import { StateReader } from '../../../../../src/state/machine/state-reader.ts';
import { stateWrites } from '../../../../../src/state/machine/state-writes.ts';
import { runOfAbsence, skippedAt } from '../../../../../src/state/runs/absences/absences.ts';
import { reasonText } from '../../../../../src/state/runs/explanations/reason-texts.ts';
import type { OutcomeRange } from '../../../../../src/state/runs/history/history-records.ts';
import { addOutcome } from '../../../../../src/state/runs/history/outcome-ranges.ts';
import { StoredOutcomes } from '../../../../../src/state/runs/history/stored-outcomes.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { because, type Reason } from '../../../../../src/state/runs/reasons/reasons.ts';
import { newRun, type RunResult } from '../../../../../src/state/runs/records.ts';
import { testRules } from '../../../../support/api/api-harness.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { T0 } from '../../../../support/state/state-harness.ts';

const job = jobName('job1');
const noLeader = because('not_in_time', 'skip');
const DAY_MS = 86_400_000;

/** Adds deleted runs to the history, and also in a plain list. */
class Recorder {
  readonly #store = new MemoryStore();
  readonly #reader = new StateReader(this.#store);
  readonly expected = new Map<number, string>();
  #ledger = new Ledger(this.#reader);

  commit(): void {
    this.#store.publish(stateWrites(this.#ledger.drain(), logIndex(1)));
  }

  restart(): void {
    this.commit();
    this.#ledger = new Ledger(this.#reader);
  }

  /** Does what happens when a run ends and retention deletes it. */
  ended(name: string, dueMs: number, result: RunResult, nowMs = dueMs, isRepetition = false): void {
    const run = { ...newRun(jobName(name), stamp(1n), wallMs(dueMs), isRepetition ? 'manual' : 'schedule', 0), result };
    const { history } = this.#ledger.runs;
    history.add(isRepetition ? { ...run, startedBy: { how: 'rerun', who: '' } } : run);
    history.removeExpired(wallMs(nowMs));
    if (name === job) this.expected.set(dueMs, result);
  }

  noted(dueTimes: readonly number[], reason: Reason): void {
    const [fromMs, toMs] = [wallMs(dueTimes[0] ?? 0), wallMs(dueTimes.at(-1) ?? 0)];
    const run = runOfAbsence({ ...skippedAt(job, fromMs, reason), toMs, count: dueTimes.length }, stamp(1n));
    this.#ledger.runs.history.add(run);
    for (const dueMs of dueTimes) this.expected.set(dueMs, run.result + reasonText(reason));
  }

  stored(): StoredOutcomes {
    this.commit();
    return new StoredOutcomes(this.#reader, job, testRules);
  }

  records(name: string) {
    this.commit();
    return this.#reader.list('history', `${name}\0`);
  }
}

const told = (range: OutcomeRange | null): string | null =>
  range === null ? null : range.kind + reasonText(range.reason);

/** Several consecutive due times with the same outcome, whose runs end in any order. */
const period = fc.record({
  count: fc.integer({ min: 1, max: 12 }),
  stepMs: fc.constantFrom(1_000, 1_000, 60_000, 90_000),
  kinds: fc.constantFrom<readonly RunResult[]>(
    ['succeeded'],
    ['failed'],
    ['succeeded', 'failed'],
    ['lost', 'succeeded', 'stopped'],
  ),
  noted: fc.constantFrom(null, null, null, null, noLeader, because('paused', 'a'), because('paused', 'b')),
  order: fc.infiniteStream(fc.nat()),
  restarts: fc.boolean(),
});

it('each due time has the outcome that was recorded for it, regardless of the order in which the runs ended', () => {
  fc.assert(
    fc.property(fc.array(period, { minLength: 1, maxLength: 60 }), (periods) => {
      const recorder = new Recorder();
      let dueMs: number = T0;
      for (const { count, stepMs, kinds, noted, order, restarts } of periods) {
        const times = Array.from({ length: count }, () => (dueMs += stepMs));
        if (noted !== null) recorder.noted(times, noted);
        else {
          const ends = times.map((time, at) => ({ time, kind: kinds[at % kinds.length] ?? 'succeeded' }));
          while (ends.length > 0) {
            const [end] = ends.splice((order.next().value ?? 0) % Math.min(4, ends.length), 1);
            if (end !== undefined) recorder.ended(job, end.time, end.kind, dueMs);
          }
        }
        if (restarts) recorder.restart();
      }
      const stored = recorder.stored();
      for (const [time, outcome] of recorder.expected)
        expect([time, told(stored.of(wallMs(time)))]).toEqual([time, outcome]);
      expect(stored.of(wallMs(dueMs + 1))).toBeNull();
    }),
    { numRuns: 60 },
  );
});

it('a failed repetition replaces the outcome in the middle of a range', () => {
  const recorder = new Recorder();
  for (let at = 0; at < 9; at += 1) recorder.ended(job, T0 + at * 1_000, 'succeeded');
  recorder.ended(job, T0 + 4_000, 'failed', T0 + 9_000, true);
  const stored = recorder.stored();
  const kinds = Array.from({ length: 9 }, (_, at) => told(stored.of(wallMs(T0 + at * 1_000))));
  expect(kinds).toEqual([...Array(4).fill('succeeded'), 'failed', ...Array(4).fill('succeeded')]);
});

it('a job that is due every second needs one range while all runs have the same outcome', () => {
  const ranges: OutcomeRange[] = [];
  // Retention deletes runs in the order in which they began.
  for (let second = 0; second < 3_600; second += 1)
    addOutcome(ranges, { kind: 'succeeded' }, wallMs(T0 + second * 1_000));
  expect(ranges).toMatchObject([{ firstMs: T0, lastMs: T0 + 3_599_000, count: 3_600 }]);
});

it('a job that skips every second due time needs two ranges', () => {
  const ranges: OutcomeRange[] = [];
  for (let at = 0; at < 100; at += 1)
    addOutcome(ranges, { kind: at % 2 === 0 ? 'succeeded' : 'skipped' }, wallMs(T0 + at * 1_000));
  expect(ranges.map(({ kind, count }) => [kind, count])).toEqual([
    ['succeeded', 50],
    ['skipped', 50],
  ]);
});

it('the number of ranges per job is limited, and the oldest outcomes are dropped first', () => {
  const recorder = new Recorder();
  const kinds: readonly RunResult[] = ['succeeded', 'failed', 'lost', 'stopped'];
  let dueMs: number = T0;
  // The due times are so irregular that a range contains at most two of them.
  for (let at = 0; at < 9_000; at += 1) {
    dueMs += 1_000 + ((at * at) % 977);
    recorder.ended(job, dueMs, kinds[(at * 7 + (at >> 3)) % 4] ?? 'succeeded');
  }
  const times = [...recorder.expected.keys()];
  expect(recorder.records(job).length).toBe(runLimits.outcomeRecordsPerJob + 1);
  const stored = recorder.stored();
  const found = times.map((time) => told(stored.of(wallMs(time))));
  const firstStored = found.findIndex((outcome) => outcome !== null);
  expect(firstStored).toBeGreaterThan(0);
  expect(found.slice(firstStored + 100)).toEqual(
    times.slice(firstStored + 100).map((time) => recorder.expected.get(time)),
  );
});

it('outcomes are removed after 7 days, even if their job never runs again', () => {
  const recorder = new Recorder();
  recorder.ended(job, T0, 'succeeded');
  recorder.ended('other', T0, 'failed');
  const endMs: WallMs = wallMs(T0 + runLimits.outcomeDays * DAY_MS);
  recorder.ended('busy', endMs, 'succeeded');
  recorder.commit();
  recorder.ended('busy', endMs + 120_000, 'succeeded');
  expect(told(recorder.stored().of(T0))).toBe('succeeded');
  recorder.ended('busy', endMs + 240_000, 'succeeded');
  recorder.commit();
  recorder.ended('busy', endMs + 360_000, 'succeeded');
  expect([recorder.records(job), recorder.records('other')]).toEqual([[], []]);
  expect(recorder.records('busy')).toHaveLength(1);
});

it('a clock that is ahead for a moment removes no outcomes', () => {
  const recorder = new Recorder();
  const yearMs = 365 * DAY_MS;
  const others = ['a', 'b', 'c'];
  for (const name of others) recorder.ended(name, T0, 'succeeded');
  recorder.commit();
  for (const endMs of [T0 + yearMs, T0 + yearMs + 600_000]) {
    recorder.noted([endMs - 60_000, endMs], noLeader);
    recorder.commit();
  }
  // The clock is ahead during the first two runs, which end in different minutes.
  for (const nowMs of [T0 + yearMs + 29_000, T0 + yearMs + 30_000, T0 + 300_000]) {
    recorder.ended(job, nowMs, 'succeeded');
    recorder.commit();
  }
  expect(others.map((name) => recorder.records(name).length)).toEqual([1, 1, 1]);
});

it('outcomes that expired during a long outage are removed soon after it', () => {
  const recorder = new Recorder();
  recorder.ended('other', T0, 'succeeded');
  for (const minute of [0, 2]) {
    recorder.commit();
    recorder.ended(job, T0 + 30 * DAY_MS + minute * 60_000, 'succeeded');
  }
  expect(recorder.records('other')).toEqual([]);
});

it('a successful repetition is stored in addition to the first result, and a failed one replaces it', () => {
  const recorder = new Recorder();
  const [failed, paused, stopped] = [T0, T0 + 60_000, T0 + 120_000];
  recorder.ended(job, failed, 'failed');
  recorder.noted([paused], because('paused', ''));
  recorder.ended(job, stopped, 'lost');
  const repeat = (dueMs: number, result: RunResult): void => recorder.ended(job, dueMs, result, T0 + 600_000, true);
  repeat(failed, 'succeeded');
  repeat(paused, 'failed');
  repeat(stopped, 'stopped');
  const stored = recorder.stored();
  expect([failed, paused, stopped].map((dueMs) => told(stored.of(wallMs(dueMs))))).toEqual([
    'failed',
    'failed',
    'lost',
  ]);
  expect([failed, paused, stopped].map((dueMs) => stored.isRepeated(wallMs(dueMs)))).toEqual([true, false, false]);
});
