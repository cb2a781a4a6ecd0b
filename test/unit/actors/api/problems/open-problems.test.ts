import { beforeEach, expect, it, vi } from 'vitest';
import { OpenProblems, type ProblemWithJobs } from '../../../../../actors/api/problems/open-problems.ts';
import { wallMs } from '../../../../../src/common/units.ts';
import { RECORDS_PER_SLICE } from '../../../../../src/state/problems/problem-reads.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

const count = RECORDS_PER_SLICE + 10;
let state: StateHarness;
let problems: OpenProblems;
let turns: (() => void)[];

function run(name: string, outcome: 'success' | 'failed'): void {
  state.changes.length = 0;
  state.nowMs = wallMs(state.nowMs + 1_000);
  state.launch(name, 0);
  for (const record of state.running(name)) state.finish(record, outcome, 'db-4 refused connections\n');
  problems.changed(state.changesOf('problemChanged').map(({ id }) => id));
}

/** `meanwhile` is called after the first slice. */
function readJobs(meanwhile = (): void => undefined): ProblemWithJobs['jobs'] {
  let jobs: ProblemWithJobs['jobs'] = [];
  problems.read((open) => {
    jobs = open.flatMap((one) => one.jobs);
  });
  meanwhile();
  while (turns.length > 0) turns.shift()?.();
  return jobs;
}

beforeEach(() => {
  [state, turns] = [new StateHarness(), []];
  state.adoptRules();
  let version = 0;
  problems = new OpenProblems({
    state: state.reader,
    jobOwner: (name) => state.reader.listedJob(name)?.owner,
    version: () => String(version++),
    nowMs: () => state.nowMs,
    after: (_, turn) => {
      turns.push(turn);
      return () => undefined;
    },
  });
  state.setJob('healthy');
  for (let at = 0; at < count; at += 1) {
    state.setJob(`job${at}`);
    run(`job${at}`, 'failed');
  }
});

it("the jobs of a problem aren't read again because another job has run", () => {
  expect(readJobs()).toHaveLength(count);
  run('healthy', 'success');
  const scan = vi.spyOn(state.reader, 'scan');
  expect(readJobs()).toHaveLength(count);
  expect(scan.mock.calls.map(([table]) => table)).not.toContain('affectedJobs');
});

it('a job that has recovered is no longer listed, even if it recovered while the jobs were read', () => {
  readJobs(() => run('job0', 'success'));
  expect(readJobs()).toHaveLength(count - 1);
  run('job1', 'success');
  expect(readJobs()).toHaveLength(count - 2);
});

it('a job that has moved to another team is listed for that team', () => {
  readJobs();
  state.setJob('job7', { owner: 'billing' });
  expect(readJobs().filter(({ owner }) => owner === 'billing')).toMatchObject([{ job: 'job7' }]);
});
