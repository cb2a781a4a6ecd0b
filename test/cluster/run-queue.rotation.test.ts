import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cli } from '../support/cli/cli.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';

let node: NodeProcess;
beforeAll(async () => {
  node = await NodeProcess.start({ flags: [fewThreads, '--tag=fleet=db'] });
});
afterAll(() => node.dispose());

/** Commands that follow a run would flood the server without their pauses. */
const clock = { nowMs: Date.now, pause: (ms: number) => setTimeout(ms / 10) };
const carillon = (...words: readonly string[]) => cli(words, { environment: { CARILLON_API: node.url }, clock });

async function save(job: object): Promise<void> {
  const body = JSON.stringify({ schedule: '@manually', command: 'echo done', ...job });
  const answer = await node.request({ method: 'POST', path: '/v1/jobs', body });
  expect(answer.status, answer.text).toBe(201);
}

async function untilWaiting(): Promise<void> {
  const read = async () =>
    JSON.parse((await node.request({ method: 'GET', path: '/v1/executions?state=waiting' })).text);
  await expect.poll(read, { timeout: 20_000 }).toHaveLength(1);
}

/** A day of the week that is neither today nor tomorrow. */
const otherDay = new Date(Date.now() + 3 * 86_400_000).toUTCString().slice(0, 3);

it.each([
  ['--wait', /^night-wait succeeded\n$/],
  ['--follow', /^done\n$/],
  ['--wait --json', /"success_count":1/],
])('run --queue %s waits until the hours open', async (flags, out) => {
  const name = `night${flags.replace(/ ?--/g, '-')}`;
  await save({ name, hours: otherDay });
  expect(await carillon('run', name)).toMatchObject({ error: expect.stringContaining('use --queue') });
  const running = carillon('run', name, '--queue', ...flags.split(' '));
  await untilWaiting();
  await save({ name });
  expect(await running).toMatchObject({
    exitCode: 0,
    out: expect.stringMatching(out),
    error: expect.stringContaining('outside its hours until'),
  });
});

it.each([false, true])('run --queue waits for a cordoned node, with per_node: %s', async (isPerNode) => {
  const name = `away-${isPerNode}`;
  await save({ name, tags: { fleet: 'db' }, ...(isPerNode && { per_node: true }) });
  await expect.poll(async () => (await carillon('run', name)).exitCode, { timeout: 20_000 }).toBe(0);
  expect((await carillon('nodes', 'cordon', node.name)).exitCode).toBe(0);
  const running = carillon('run', name, '--queue');
  await untilWaiting();
  await carillon('nodes', 'uncordon', node.name);
  expect(await running).toMatchObject({
    exitCode: 0,
    out: 'done\n',
    error: expect.stringContaining(`${node.name} is offline or cordoned`),
  });
});
