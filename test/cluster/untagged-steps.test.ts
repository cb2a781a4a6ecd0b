import { expect, it, onTestFinished } from 'vitest';
import { acceptsNodes, fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';

/** If each of these chose one of the two nodes by itself, they would agree with their parent once in 4,096 times. */
const steps = Array.from({ length: 12 }, (_, index) => `step-${index}`);
const command = { executor_config: { command: 'true' } };

it('steps without tags follow their parent in a cluster that was founded with --untagged-jobs=one', async () => {
  const server = await NodeProcess.start({ flags: [fewThreads, acceptsNodes, '--untagged-jobs=one'] });
  onTestFinished(() => server.dispose());
  const flags = [fewThreads, `--retry-join=${server.gossipAddress}`];
  const agent = await NodeProcess.start({ name: 'a1', isAgent: true, flags });
  onTestFinished(() => agent.dispose());
  const dkron = new DkronClient(server);
  await dkron.create({ ...command, name: 'probe', tags: { node: 'a1' } });
  const runsJobs = async () =>
    (await server.request({ method: 'POST', path: '/v1/jobs/probe/run?wait' })).status === 200;
  await waitUntil(runsJobs, { what: 'the agent runs jobs' });
  await dkron.create({ ...command, name: 'first' });
  for (const name of steps) await dkron.create({ ...command, name, schedule: '', parent_job: 'first' });

  await dkron.run('first');

  const nodeOf = async (name: string) => (await dkron.untilEnded(name, 1))[0]?.node_name;
  const first = await nodeOf('first');
  expect(await Promise.all(steps.map(nodeOf))).toEqual(steps.map(() => first));
}, 60_000);
