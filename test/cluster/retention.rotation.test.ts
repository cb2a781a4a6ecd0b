import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { scheduleLimits } from '../../src/state/schedules/limits.ts';
import { fewThreads } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient, isRunning } from './support/dkron-client.ts';
import { SharedNode } from './support/shared-node.ts';

describe('attempt retention', () => {
  const node = new SharedNode({ flags: [fewThreads] });
  const dkron = new DkronClient(node);
  const job = { executor_config: { command: 'echo hi' } };

  it('keeps the configured number of latest attempts, and deletes more if the number is lowered', async () => {
    await dkron.create({ ...job, name: 'counted', retention: { count: 5 } });
    for (let run = 0; run < 7; run += 1) await dkron.run('counted', '?wait');
    const five = await dkron.executions('counted');
    expect(five).toHaveLength(5);
    await dkron.create({ ...job, name: 'counted', retention: { count: 2 } });
    expect(await dkron.executions('counted')).toEqual(five.slice(-2));
    const listed = await node.request({ method: 'GET', path: '/v1/jobs/counted/executions' });
    expect(listed.headers['x-total-count']).toBe('2');
    expect(await dkron.job('counted')).toMatchObject({ success_count: 7, status: 'success' });
  });

  it('deletes attempts beyond the maximum age, even after a restart, but never running ones', {
    timeout: 90_000,
  }, async () => {
    const folder = new TemporaryFolder();
    const begun = `${folder.path}/begun`;
    const sleeps = { command: `touch ${begun}; sleep 300`, shell: 'true' };
    await dkron.create({ ...job, name: 'aged', retention: { age: '3s' } });
    await dkron.run('aged', '?wait');
    await dkron.create({ name: 'aged', executor_config: sleeps, retention: { age: '3s' } });
    await dkron.run('aged');
    // If the attempt had not begun yet, it would begin after the restart.
    await waitUntil(() => existsSync(begun), { what: 'the execution has begun' });
    // The running attempt is recorded as lost. It expires, too.
    await node.killAndBoot();
    await dkron.run('aged');
    // The node deletes nothing until its clock has been stable for half a minute.
    const left = await waitUntil(
      async () => {
        const attempts = await dkron.executions('aged');
        return attempts.length === 1 && attempts;
      },
      { what: 'only the running execution is left', deadlineMs: scheduleLimits.clockSettlesMs + 30_000 },
    );
    expect(left.map(isRunning)).toEqual([true]);
    expect(await dkron.job('aged')).toMatchObject({ success_count: 1, error_count: 1 });
    folder.remove();
  });
});
