import { describe, expect, it } from 'vitest';
import { withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { HeavyCampaign, type HeavyCase, type HeavyOptions } from './support/load/heavy.ts';
import { areOnTime, type Beats, judgeBeats, onTimeWithinMs } from './support/load/heavy-beats.ts';

/** A small version of the test. `npm run campaign heavy` runs the full version, and prints the measurements. */
const small: HeavyOptions = { outputBytes: 300_000_000, runsInARow: 30, dueAtOnce: 50, beats: 3 };
const asked = process.env.HEAVY;
const options: HeavyOptions = asked === undefined ? small : JSON.parse(asked);
/**
 * Maximum increase of the node's memory. It would be much higher if the node kept the outputs, runs or processes in
 * memory.
 */
const maxGrowthMiB = 200;
const maxStoredBytes = 256_000;

/** Only `npm run campaign heavy` fails if jobs start late. On a busy machine, any test of delays could fail. */
const verdictOn = (beats: Beats): string =>
  `other jobs: ${beats.due} due times, ${beats.missed} missed, ${beats.doubled} started twice, ` +
  `delay p50 ${beats.p50Ms} ms, maximum ${beats.mostMs} ms; ` +
  `target of ${onTimeWithinMs} ms: ${areOnTime(beats) ? 'met' : 'missed'}`;

function print(one: HeavyCase): void {
  const { what, seconds, memoryBeforeMiB, memoryMostMiB, memoryAfterMiB, zombies, beats, loadAverage } = one;
  console.log(
    `${what}: ${one.told} in ${seconds.toFixed(1)} s; memory ${memoryBeforeMiB} MiB before, ${memoryMostMiB} at most, ${memoryAfterMiB} after; ` +
      `${zombies} zombies; load average ${loadAverage.toFixed(1)}; ${verdictOn(beats)}`,
  );
}

describe('resource-hungry jobs', needsProc, () => {
  it("resource-hungry jobs leave no zombies, cause no missed runs, and need a limited amount of the node's memory", {
    timeout: 1_800_000,
  }, async () => {
    await withNode({}, async (node) => {
      const campaign = new HeavyCampaign(node, options);
      const cases: HeavyCase[] = [];
      let whole: Beats;
      try {
        whole = await campaign.run((one) => {
          cases.push(one);
          if (asked !== undefined) print(one);
        });
      } finally {
        campaign.close();
      }
      if (asked !== undefined) console.log(`the whole time: ${verdictOn(whole)}`);
      const { outputBytes, runsInARow, dueAtOnce } = options;
      expect(cases.map(({ told }) => told.replace(/, the last .*/, ''))).toEqual([
        '',
        `success, ${Math.min(outputBytes, maxStoredBytes)} of ${outputBytes} bytes kept`,
        `${runsInARow} of ${runsInARow} succeeded`,
        'success, the grandchild went on',
        `${dueAtOnce} of ${dueAtOnce} started, ${dueAtOnce} times`,
      ]);
      for (const { what, zombies, beats, memoryBeforeMiB, memoryMostMiB } of cases) {
        expect({ zombies, ...beats }, what).toMatchObject({ zombies: 0, missed: 0, doubled: 0 });
        expect(memoryMostMiB - memoryBeforeMiB, `memory growth: ${what}`).toBeLessThan(maxGrowthMiB);
      }
      expect(whole, 'the whole time').toMatchObject({ missed: 0, doubled: 0 });
      if (asked === undefined) return;
      const late = [...cases, { what: 'the whole time', beats: whole }].filter(({ beats }) => !areOnTime(beats));
      expect(
        late.map(({ what }) => what),
        `cases in which other jobs were more than ${onTimeWithinMs} ms late`,
      ).toEqual([]);
    });
  });
});

describe('the check of jobs that are due every second', () => {
  const span = { jobs: ['a', 'b'], fromMs: 9_500, toMs: 12_000 };
  const start = (job: string, second: number, lateMs = 5) => {
    const scheduledAtMs = second * 1_000;
    return { job, scheduledAtMs, atMs: scheduledAtMs + lateMs };
  };
  const all = ['a', 'b'].flatMap((job) => [10, 11, 12].map((second) => start(job, second)));

  it('the check of jobs that are due every second accepts late starts, and ignores starts outside the given period', () => {
    const starts = [...all.slice(0, -1), start('b', 12, 700), start('a', 9), start('b', 13), start('other', 11)];
    expect(judgeBeats(starts, span)).toEqual({ due: 6, missed: 0, doubled: 0, p50Ms: 5, mostMs: 700 });
  });

  it.each([
    ['the first start', all.slice(1), { missed: 1, doubled: 0 }],
    ['the last start', all.slice(0, -1), { missed: 1, doubled: 0 }],
    ['all starts of one job', all.slice(0, 3), { missed: 3, doubled: 0 }],
    ['one start, while another one happened twice', [...all.slice(1), start('b', 12, 90)], { missed: 1, doubled: 1 }],
  ])('detects a missing start: %s', (_, starts, found) => {
    expect(judgeBeats(starts, span)).toMatchObject(found);
  });
});
