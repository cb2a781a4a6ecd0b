import { expect, it } from 'vitest';
import { attemptIdOf, idOfStamp, jobName } from '../../../../../../src/common/units.ts';
import type { SubmittedJob } from '../../../../../../src/state/jobs/records.ts';
import { createParentVariables } from '../../../../../../src/state/runs/chains/after.ts';
import { ParentRuns } from '../../../../../../src/state/runs/chains/parent-runs.ts';
import { StateHarness } from '../../../../../support/state/state-harness.ts';

function chain(child: Partial<SubmittedJob>): StateHarness {
  const state = new StateHarness();
  state.setJob('dump');
  state.setJob('upload', { parentJob: 'dump', ...child });
  return state;
}

function dumpOn(state: StateHarness, nodes: readonly string[]): void {
  state.launch('dump', 1_000, nodes);
  for (const attempt of state.running('dump'))
    state.finish(attempt, 'success', `dumped ${attempt.node}`, { file: `${attempt.node}.sql` });
}

/** Returns the waiting attempts of the child, each with its node. */
function uploads(state: StateHarness) {
  state.assignAll([]);
  return state.reader.waitingWork(jobName('upload')).map(({ job, runStamp, node }) => ({
    job,
    runStamp,
    node: node ?? expect.fail('the attempt has no node'),
  }));
}

it('with placement: parent, each node gets its own values, output and attempt', () => {
  const state = chain({ placement: 'parent' });
  dumpOn(state, ['db1', 'db2']);
  const parents = new ParentRuns(state.reader);
  expect(uploads(state).map((upload) => parents.of(upload))).toEqual(
    state.attemptsOfJob('dump').map(({ stamp, node }) => [
      {
        job: 'dump',
        status: 'success',
        executions: [attemptIdOf(stamp, node)],
        output: `dumped ${node}`,
        values: { file: `${node}.sql` },
      },
    ]),
  );
});

it('the attempts of a parent are read once for all nodes of its child', () => {
  const state = chain({ placement: 'parent' });
  state.runOnMany('dump', 300);
  const [parents, all] = [new ParentRuns(state.reader), uploads(state)];
  const before = state.store.reads;
  for (const upload of all) parents.of(upload);
  expect(all).toHaveLength(300);
  expect(state.store.reads - before).toBeLessThan(300 * 10);
});

it('a collecting child gets the ID of the run if those of its attempts do not fit into a variable', () => {
  const state = chain({});
  state.launch(
    'dump',
    1_000,
    Array.from({ length: 2_200 }, (_, at) => `${'long-name-'.repeat(5)}${at}`),
  );
  state.finishAll('dump');
  const work = state.reader.waitingWork(jobName('upload'))[0] ?? expect.fail('the child has not started');
  const variables = createParentVariables(new ParentRuns(state.reader).of({ job: work.job, runStamp: work.runStamp }));
  expect(Object.fromEntries(variables).CARILLON_PARENT_ID).toBe(idOfStamp(state.job('dump').latestRun));
});
