import { describe, expect, it } from 'vitest';
import { jobName, type WallMs, wallMs, wallNs } from '../../../../../src/common/units.ts';
import type { ImportItem } from '../../../../../src/state/backups/command-fields.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import { singleKey, tableRange } from '../../../../../src/state/machine/keys.ts';
import { PREVIOUS_STATE_FORMAT } from '../../../../../src/state/machine/state-meta.ts';
import { singles } from '../../../../../src/state/machine/tables.ts';
import { readDays } from '../../../../../src/state/runs/days/read-days.ts';
import { resultsByDay } from '../../../../../src/state/runs/days/results-by-day.ts';
import { localDay } from '../../../../../src/state/schedules/local-time.ts';
import type { StoreWrite } from '../../../../../src/store/port.ts';
import { testRules } from '../../../../support/api/api-harness.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { DAY_MS, OwedWork } from '../../../../support/state/owed-work.ts';
import { finishItem, T0 } from '../../../../support/state/state-harness.ts';

const backup = jobName('backup');
const daysOf = (state: OwedWork, name: string = backup) =>
  readDays(state.reader, testRules, state.job(name), state.nowMs);
const resultsOf = (state: OwedWork, name?: string) => daysOf(state, name).days.map(({ storedRuns: _, ...day }) => day);

/** Runs the job at intervals, and returns the due times. Each tenth run fails. */
function play(state: OwedWork, runs: number, everyMs = DAY_MS): readonly WallMs[] {
  return Array.from({ length: runs }, (_, at) => {
    state.nowMs = wallMs(state.nowMs + everyMs);
    state.launch(backup, 0);
    const items = state.running(backup).map((attempt) => ({
      ...finishItem(attempt, at % 10 === 9 ? 'failed' : 'success', '', state.nowMs),
      finishedAtNs: wallNs(attempt.startedAtNs + BigInt(600 + at) * 1_000_000_000n),
    }));
    state.apply({ type: 'finish', nowNs: state.nowNs, items });
    return state.nowMs;
  });
}

function withJob(fields: Partial<SubmittedJob> = {}): OwedWork {
  const state = new OwedWork();
  state.setJob(backup, { retention: { count: 3, age: null }, ...fields });
  return state;
}

describe("the lines of a job's days", () => {
  it('keep a year of a daily job in less than 8 kB, and stop growing', () => {
    const state = withJob();
    const storedBytes = (): number => {
      let bytes = 0;
      state.store.range(tableRange('jobDays'), (key, value) => {
        bytes += key.length + value.length;
        return true;
      });
      return bytes;
    };
    play(state, 365);
    const { days } = daysOf(state);
    expect(days.map(({ runs }) => [runs.succeeded, runs.failed])).toEqual(
      Array.from({ length: 365 }, (_, at) => (at % 10 === 9 ? [0, 1] : [1, 0])),
    );
    expect(days[8]).toMatchObject({ usualMs: 608_000, longestMs: 608_000, storedRuns: 0 });
    expect(days[9]).toMatchObject({ usualMs: null, longestMs: 609_000 });
    expect(days.at(-1)).toMatchObject({ storedRuns: 1 });
    expect(storedBytes()).toBeLessThan(5_000);
    play(state, 400);
    expect(daysOf(state).days).toHaveLength(400);
    expect(storedBytes()).toBeLessThan(7_000);
  });

  it('follow the time zone of the job', () => {
    const state = withJob({ timezone: 'Asia/Tokyo' });
    // The first run is at 20:20 in Tokyo.
    play(state, 29, 3_600_000);
    expect(daysOf(state).days).toMatchObject([
      { runs: { succeeded: 4 }, usualMs: 601_500, longestMs: 603_000 },
      { runs: { succeeded: 22, failed: 2 } },
      { runs: { succeeded: 1 } },
    ]);
  });

  it('count a repair on the day of the failure', () => {
    const state = withJob({ latestOnly: false });
    play(state, 15);
    state.rerun();
    state.workOff();
    const repaired = { runs: { succeeded: 0, failed: 1, repeated: 1 } };
    expect(daysOf(state).days[9]).toMatchObject(repaired);
    play(state, 9);
    expect(daysOf(state).days[9]).toMatchObject({ ...repaired, storedRuns: 0 });
  });

  it('survive a rename, an undone deletion, and restoring twice', () => {
    const state = withJob();
    play(state, 40);
    const before = resultsOf(state);
    const restored = new OwedWork();
    restored.nowMs = state.nowMs;
    for (const _ of [1, 2]) restoreBytes(restored, backupBytes(state), (command) => restored.apply(command));
    expect(daysOf(restored)).toMatchObject({ days: before, completeSinceDay: daysOf(state).completeSinceDay });
    state.delete(backup)();
    state.apply({ type: 'renameJob', name: backup, to: jobName('copy'), nowMs: state.nowMs });
    expect(resultsOf(state, 'copy')).toEqual(before);
  });

  it('count no run twice if an old backup is restored into its own cluster', () => {
    const state = withJob();
    play(state, 5);
    const old = backupBytes(state);
    play(state, 9);
    const before = resultsOf(state);
    restoreBytes(state, old, (command) => state.apply(command));
    expect(resultsOf(state)).toEqual(before);
  });

  it('say since when they are complete if a backup lacks them', () => {
    const state = withJob();
    play(state, 8);
    const restored = new OwedWork();
    restored.nowMs = state.nowMs;
    const withoutDays = (item: ImportItem): ImportItem => {
      if (item.type !== 'job') return item;
      const { days: _, ...rest } = item;
      return rest;
    };
    restoreBytes(restored, backupBytes(state), (command) =>
      restored.apply(command.type === 'import' ? { ...command, items: command.items.map(withoutDays) } : command),
    );
    const { today, completeSinceDay, days } = daysOf(restored);
    expect([today - completeSinceDay, days.length]).toEqual([1, 3]);
  });

  it('stay as they are if the previous release has stored them', () => {
    const state = withJob();
    play(state, 400, 3_600_000);
    const before = daysOf(state);
    const counters = singles.counters.encode({ ...state.reader.meta(), format: PREVIOUS_STATE_FORMAT });
    state.store.publish([{ key: singleKey('counters'), value: counters }]);
    const upgraded = new OwedWork(state.store);
    upgraded.nowMs = state.nowMs;
    const { days, completeSinceDay } = daysOf(upgraded);
    expect([days, completeSinceDay]).toEqual([before.days, before.completeSinceDay]);
  });

  it('begin with the history that an earlier release has stored', () => {
    const state = withJob();
    play(state, 96, 3_600_000);
    const before = daysOf(state).days.map(({ runs }) => runs);
    const counters = singles.counters.encode({ ...state.reader.meta(), format: 5 });
    const writes: StoreWrite[] = [{ key: singleKey('counters'), value: counters }];
    state.store.range(tableRange('jobDays'), (key) => writes.push({ key, value: null }) > 0);
    state.store.publish(writes);
    const upgraded = new OwedWork(state.store);
    upgraded.nowMs = state.nowMs;
    const { days, zone, completeSinceDay } = daysOf(upgraded);
    expect(days.map(({ runs }) => runs)).toEqual(before);
    expect(completeSinceDay).toBe(localDay(zone, T0) + 1);
  });

  it('are removed a week after their job', () => {
    const state = withJob();
    play(state, 5);
    state.apply({ type: 'renameJob', name: backup, to: jobName('old'), nowMs: state.nowMs });
    state.delete('old');
    state.setJob('other');
    for (let day = 1; day <= 10; day += 1) {
      expect(state.reader.list('jobDays').length > 0, `day ${day}`).toBe(day < 10);
      state.pass(DAY_MS);
      state.runOnMany('other', 1);
    }
  });

  it('tell a backfill which forgotten runs have succeeded, or may have', () => {
    const state = withJob({ schedule: '@daily' });
    const daily = play(state, 10);
    const hourly = play(state, 60, 3_600_000);
    const times = [wallMs(T0 - DAY_MS), ...daily.slice(0, 2), ...hourly.slice(20, 21)];
    const results = resultsByDay(state.reader, testRules, state.job(backup), {
      dueTimes: times,
      nowMs: wallMs(T0 + 30 * DAY_MS),
    });
    expect(times.map((at) => results.get(at))).toEqual([undefined, 'succeeded', 'succeeded', 'uncertain']);
  });
});
