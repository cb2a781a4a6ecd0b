import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { declaredLimits, limitNamed } from '../support/repository/limits.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DeadMount } from './support/dead-mount.ts';
import { DkronClient } from './support/dkron-client.ts';

/** More runs than the thread pool for file operations has threads. */
const runs = 2 * limitNamed(declaredLimits(), 'poolThreads').value;

describe('a node with jobs on a mount whose server does not respond', () => {
  it('if a mount does not respond, only the jobs that use it fail', {
    timeout: 120_000,
  }, async ({ skip }) => {
    const mount = await DeadMount.mount();
    if (typeof mount === 'string') return skip(mount);
    await withNode({}, async (node) => {
      try {
        await useMount(node, mount.directory);
      } finally {
        await mount.unmount();
      }
      // The blocked threads have continued, so the node can stop normally.
      expect((await node.stop()).code).toBe(0);
    });
  });
});

async function scriptRunBy(interpreter: string, { dataDir }: NodeProcess): Promise<string> {
  const path = join(dataDir, 'script');
  await writeFile(path, `#!${interpreter}\n`, { mode: 0o755 });
  return path;
}

async function useMount(node: NodeProcess, directory: string): Promise<void> {
  const dkron = new DkronClient(node);
  const silent = `${directory} did not respond within 10 s: check its disk or file server`;
  await dkron.create({ name: 'tick', schedule: '@every 1s', executor_config: { command: 'date' } });
  await dkron.create({ name: 'directory', executor_config: { command: 'date', cwd: directory } });
  await dkron.create({ name: 'program', executor_config: { command: `${directory}/job.sh` } });
  await dkron.create({ name: 'script', executor_config: { command: await scriptRunBy(`${directory}/python`, node) } });
  const config = { method: 'GET', url: `${node.url}/health`, tlsRootCAsFile: `${directory}/ca.pem` };
  await dkron.create({ name: 'certificates', executor: 'http', executor_config: config });
  const processors = { files: { log_dir: directory, forward: 'false' } };
  await dkron.create({ name: 'output', processors, executor_config: { command: 'echo kept' } });
  const failing = ['directory', 'program', 'script', 'certificates'];
  for (const name of failing) await dkron.run(name);
  for (let run = 0; run < runs; run += 1) await dkron.run('output');

  for (const name of failing) {
    const [attempt] = await dkron.untilEnded(name, 1);
    expect(attempt).toMatchObject({ success: false, output: `${silent}\n` });
  }
  await waitUntil(async () => (await dkron.job('output')).success_count === runs, { what: 'all outputs are stored' });
  const outputs = await dkron.executions('output');
  expect(new Set(outputs.map(({ output }) => output))).toEqual(new Set(['kept\n']));
  // The node now knows that the mount doesn't respond, so later jobs fail immediately.
  await dkron.run('directory', '?wait');
  const ticks = (await dkron.job('tick')).success_count;
  expect(ticks).toBeGreaterThan(5);
  await dkron.untilEnded('tick', ticks + 2);
  expect(node.log).not.toContain('actorFailed');
}
