import { describe, expect, it } from 'vitest';
import { epoch, instantOfMs, jobName, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { readCycles } from '../../../../../src/state/runs/chains/cycle-reads.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';

const DAY_MS = 86_400_000;

/** The job `report` waits for the jobs `late` and `punctual`, which are due after the given numbers of days. */
class JoinWorld extends FateWorld {
  readonly #startMs = this.state.nowMs;
  readonly #intervals: Readonly<Record<string, number>>;
  #day = 0;

  constructor(intervals: Readonly<Record<string, number>>, lastStep: string) {
    super();
    this.#intervals = intervals;
    for (const [name, days] of Object.entries(intervals))
      this.save(name, { schedule: `@every ${days * 24}h`, latest_only: false });
    this.save('next-step', { parent_job: 'late' });
    this.save('report', { after: { jobs: [lastStep, 'punctual'] } });
  }

  /** Lets all runs succeed, except those of a job that hangs. */
  finish(hanging?: string): void {
    const names = ['late', 'next-step', 'punctual', 'report'].filter((name) => name !== hanging);
    while (names.flatMap((name) => this.drain(name)).length > 0);
  }

  runUntil(lastDay: number, hanging?: string): void {
    while (this.#day < lastDay) {
      this.#day += 1;
      this.pass(this.#startMs + this.#day * DAY_MS - this.state.nowMs);
      for (const [name, days] of Object.entries(this.#intervals)) if (this.#day % days === 0) this.#launch(name, days);
      this.finish(hanging);
    }
  }

  pauseUntil(lastDay: number): void {
    const { id } = this.ask('POST', '/v1/schedule-pauses', { selector: { names: ['late'] }, until: '4000h' });
    this.runUntil(lastDay);
    this.state.apply({ type: 'resumeSchedules', id, nowNs: wallNsOf(this.state.nowMs), jobs: 100 });
    this.finish();
  }

  #launch(job: string, daysToNext: number): void {
    const { name, scheduleRevision } = this.state.job(job);
    const scheduledAtMs = this.state.nowMs;
    const next = instantOfMs(wallMs(scheduledAtMs + daysToNext * DAY_MS));
    const targets = [{ node: nodeName('n0'), epoch: epoch(1) }];
    const items = [{ name, scheduleRevision, scheduledAtMs, targets, next }];
    this.state.apply({ type: 'launch', nowNs: wallNsOf(scheduledAtMs), items });
  }

  get reportedDays(): readonly number[] {
    const done = this.state.reader.runs(jobName('report')).filter(({ result }) => result === 'succeeded');
    return done.map(({ purpose }) => ((purpose?.forMs ?? 0) - this.#startMs) / DAY_MS).sort((a, b) => a - b);
  }
}

describe.each(['late', 'next-step'])('a job that waits for %s for longer than the history is kept', (lastStep) => {
  // The two cases differ in which parent starts first: the one that is named first.
  it.each([
    { late: 30, punctual: 30 },
    { punctual: 30, late: 30 },
  ])('is blocked for each cycle of a pause, and can be repeated: %o', (intervals) => {
    const world = new JoinWorld(intervals, lastStep);
    world.runUntil(30);
    world.pauseUntil(105);
    expect(world.notDone('report')).toEqual(['blocked', 'blocked']);
    expect(world.problems).toEqual(['Its parents ended more than 12h apart (after.within)']);
    for (const name of ['late', 'report']) {
      world.rerun(name);
      world.finish();
    }
    expect(world.reportedDays).toEqual([30, 60, 90]);
  });

  it('loses no cycle if the runs of its parent hang', () => {
    const world = new JoinWorld({ late: 1, punctual: 1 }, lastStep);
    world.runUntil(1);
    world.runUntil(12, 'late');
    world.finish();
    world.rerun('report');
    world.finish();
    expect(world.reportedDays).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
  });
});

it('blocks a monthly job whose daily parent is paused for two weeks, also if only its latest run counts', () => {
  const world = new JoinWorld({ late: 1, punctual: 30 }, 'late');
  world.save('late', { latest_only: true });
  world.runUntil(27);
  world.pauseUntil(41);
  expect(world.notDone('report')).toEqual(['blocked']);
});

it('deletes old results of one parent if the other parent has skipped these days', () => {
  const world = new JoinWorld({ late: 1, punctual: 1 }, 'late');
  world.runUntil(1);
  world.ask('POST', '/v1/schedule-pauses', { selector: { names: ['late'] }, until: '4000h', on_resume: 'skip' });
  world.runUntil(30);
  expect(readCycles(world.state.reader, jobName('report')).length).toBeLessThan(10);
});
