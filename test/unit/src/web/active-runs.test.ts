import { describe, expect, it } from 'vitest';
import { activeRunsIn, jobWords, notEnded, startedIn } from '../../../../src/web/api/active-runs.ts';

type Listed = Parameters<typeof activeRunsIn>[0][number];

const running = (job: string, run: string, node = 'a', cause = 'manual') =>
  ({ id: `${run}-${node}`, job_name: job, run, cause, state: 'running' }) as Listed;
const waiting = (job: string, run?: string, attempts?: number) =>
  ({ job_name: job, state: 'waiting', run, attempts }) as Listed;
const toStop = (...listed: readonly Listed[]) =>
  activeRunsIn(listed, ['report', 'backup']).map(
    (run) => `${run.jobOrInstance} ${run.id}${run.isWaiting ? ' waits' : ''}`,
  );

describe('the runs that can be stopped together', () => {
  it('only runs of the selected jobs and their instances are stopped', () => {
    expect(toStop(running('report', '1'), running('other', '2'), running('backup@a', '3'))).toEqual([
      'report 1',
      'backup@a 3',
    ]);
  });

  it('a run on several nodes counts once', () => {
    expect(toStop(running('report', '1'), running('report', '1', 'b'), waiting('report', '1'))).toEqual([
      'report 1 waits',
    ]);
  });

  it('a run that waits is stopped, unless it has not been launched yet', () => {
    expect(toStop(waiting('report', '1', 3), waiting('backup', '2'), waiting('backup'))).toEqual([
      'report 1 waits',
      'backup 2 waits',
    ]);
  });

  it('names each job once, with the number of its runs', () => {
    const runs = activeRunsIn(
      [running('report', '1'), running('backup', '2'), running('report', '3')],
      ['report', 'backup'],
    );
    expect(jobWords(runs)).toEqual(['backup', 'report (2 runs)']);
  });

  it('a run has ended as soon as none of its attempts is running', () => {
    const all = activeRunsIn(
      [running('report', '1'), running('report', '1', 'b'), running('backup', '2')],
      ['report', 'backup'],
    );
    const left = activeRunsIn([running('report', '1', 'b')], ['report']);
    expect(notEnded(all, left).map(({ id }) => id)).toEqual(['1']);
    expect(notEnded(all, [])).toEqual([]);
    // The run has waited for another node, and was stopped as a whole.
    expect(notEnded(activeRunsIn([running('report', '1'), waiting('report', '1')], ['report']), left)).toHaveLength(1);
  });
});

it('the runs that a user has started together include neither earlier nor scheduled ones', () => {
  const active = activeRunsIn(
    [running('report', '1'), running('report', '2'), running('report', '3', 'a', 'schedule'), waiting('backup', '4')],
    ['report', 'backup'],
  );
  const started = { id: 'x', jobs: ['report', 'backup'], total: 2, earlier: new Set('1') };
  expect(startedIn(active, started).map(({ id }) => id)).toEqual(['2', '4']);
});
