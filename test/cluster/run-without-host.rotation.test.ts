import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { run } from './support/cli-process.ts';
import { call, createToken, resultsOf, startJob, startOutbound, untilStatus } from './support/outbound.ts';

it('carillon run names a host that is away, and --failed-nodes completes the run there', {
  timeout: 180_000,
}, async () => {
  const [port] = await freePorts(1);
  const server = await NodeProcess.start({ flags: [fewThreads, '--tag=kind=web', `--inbound-addr=127.0.0.1:${port}`] });
  onTestFinished(() => server.dispose());
  const host = await startOutbound(
    'web2',
    server.url,
    await createToken(server, { name: 'web2', tags: { kind: 'web' } }),
  );
  onTestFinished(() => host.dispose());
  const untilReached = async () => resultsOf(server, await startJob(server, 'web2', 'true'));
  const carillon = (...words: readonly string[]) => run(server, server.dataDir, words);
  const job = {
    schedule: '@manually',
    tags: { kind: 'web' },
    executor: 'shell',
    executor_config: { command: 'printenv CARILLON_EXECUTION_ID' },
  };
  await untilReached();
  await host.kill();
  await untilStatus(server, 'web2', 'failed');
  for (const name of ['follow', 'wait', 'detach']) {
    await call(server, 'POST', '/v1/jobs', { ...job, name });
    const { code, error } = await carillon('run', name, `--${name}`);
    expect([code, error]).toEqual([0, expect.stringContaining('Warning: not started on web2, which was away')]);
    if (name !== 'detach') expect(error).toContain(`carillon rerun ${name} --failed-nodes`);
  }
  await host.boot();
  await untilReached();
  expect(await carillon('rerun', 'follow', '--failed-nodes', '--run', '--follow')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^\d+-web2\n$/),
  });
  expect(await call(server, 'GET', '/v1/not-repeated-runs?job=follow')).toMatchObject({ total: 0 });
});
