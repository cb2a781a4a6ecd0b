import { expect, it } from 'vitest';
import { jobName, wallNsOf } from '../../../../../src/common/units.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import { rerunLimits } from '../../../../../src/state/reruns/limits.ts';
import { commandsToStart } from '../../../../../src/state/reruns/start-commands.ts';
import { changeLimits } from '../../../../support/changed-limits.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

/** Starts and stops a rerun that needs three commands. The server restarts before the command at this position. */
function startAndStop(restartAt: number | null) {
  changeLimits(rerunLimits, { stepsPerCommand: 2 });
  const state = new StateHarness();
  const { nowMs } = state;
  const nowNs = wallNsOf(nowMs);
  const names = ['sync-mail', 'sync-b', 'sync-a', 'sync-b', 'sync-more'].map(jobName);
  for (const name of names) state.setJob(name);
  const request = {
    fromMs: nowMs,
    toMs: nowMs,
    causes: ['failed'],
    selector: everyJob,
    skipsRecovered: false,
  } as const;
  const steps = names.map((job) => ({ job, scheduledAtMs: nowMs, cause: 'failed', after: [] }) as const);
  const start = commandsToStart({ nowNs, plan: 'p', who: 'ann', request, atOnce: 1, steps });
  const by = { who: 'ann', from: '', atMs: nowMs };
  for (const [at, command] of [...start, { type: 'stopRerun', nowNs, id: 1, by } as const].entries()) {
    if (at === restartAt) state.restart();
    state.apply(command);
  }
  const [rerun] = state.reader.list('reruns');
  return {
    total: rerun?.total,
    prefix: rerun?.jobsPrefix,
    audited: state.reader.list('audit').map(({ jobs }) => jobs),
  };
}

it.each([null, 1, 2, 3])('a large rerun has the same jobs if the server restarts before command %s', (restartAt) => {
  expect(startAndStop(restartAt)).toEqual({ total: 5, prefix: 'sync-', audited: ['sync-mail and 3 more'] });
});
