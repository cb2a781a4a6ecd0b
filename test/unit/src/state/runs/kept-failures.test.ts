import { expect, it } from 'vitest';
import { jobName } from '../../../../../src/common/units.ts';
import { DAY_MS, OwedWork } from '../../../../support/state/owed-work.ts';

it.each([
  ['for 30 days', { latestOnly: true }, [10, 0]],
  ['while they are owed', { latestOnly: false }, [10, 10]],
  ['unless it sets retention', { retention: { count: 100, age: null } }, [0, 0]],
])('a job keeps its ten latest failed attempts %s', (_, fields, expected) => {
  const state = new OwedWork();
  const failuresAfter = (runs: number, outcome: 'success' | 'failed'): number => {
    for (let run = 0; run < runs; run += 1) {
      state.due('poll');
      state.end('poll', outcome);
    }
    return state.reader.attemptsOfJob(jobName('poll')).filter((one) => one.state.result === 'failed').length;
  };
  state.setJob('poll', fields);
  failuresAfter(12, 'failed');
  const onMonday = failuresAfter(150, 'success');
  expect(state.job('poll').attemptsKept).toBeLessThan(120);
  state.pass(31 * DAY_MS);
  expect([onMonday, failuresAfter(10, 'success')]).toEqual(expected);
});
