import { spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { withNode } from '../support/processes/node-process.ts';
import { declaredLimits, limitNamed } from '../support/repository/limits.ts';
import { DkronClient } from './support/dkron-client.ts';

const repository = path.resolve(import.meta.dirname, '../..');
/** A loopback address that only this test run uses, because several test runs may take place on the same machine. */
const address = `127.53.${process.pid % 250}.${1 + (Math.floor(process.pid / 250) % 250)}`;
const directory = mkdtempSync(path.join(tmpdir(), 'carillon-names-'));
const resolvConf = path.join(directory, 'resolv.conf');
/** Starts the node in a mount namespace in which the system uses another DNS server. */
const startedBy = ['unshare', '--mount', 'sh', '-c', `mount --bind ${resolvConf} /etc/resolv.conf && exec "$@"`, 'sh'];
writeFileSync(resolvConf, `nameserver ${address}\n`);
const mayMount =
  process.platform === 'linux' && spawnSync(startedBy[0] ?? '', [...startedBy.slice(1), 'true']).status === 0;
if (!mayMount) console.log("skipped: this process can't mount files, so it can't change the DNS server of a node");

describe.runIf(mayMount)('host names whose DNS servers do not respond', () => {
  const silent = createSocket('udp4');
  beforeAll(async () => {
    silent.bind(53, address);
    await once(silent, 'listening');
  });
  afterAll(() => {
    silent.close();
    rmSync(directory, { recursive: true });
  });

  it.each([
    ['dist/bundle/actors/main.js', 'poolThreads'],
    ['bin/carillon.cjs', 'agentPoolThreads'],
  ])(
    'do not delay jobs of %s that use other hosts, with %s',
    {
      timeout: 120_000,
    },
    async (program, pool) => {
      const env = { UV_THREADPOOL_SIZE: String(limitNamed(declaredLimits(), pool).value) };
      await withNode({ startedBy, env, program: path.join(repository, program) }, async (node) => {
        const dkron = new DkronClient(node);
        const request = { method: 'GET', timeout: '25' };
        // More connections than the thread pool has threads, but only eight different names.
        const names = Array.from({ length: 80 }, (_, at) => `dead-${at % 8}`);
        for (const [at, name] of names.entries()) {
          const job = {
            name: `to-${at}`,
            executor: 'http',
            executor_config: { ...request, url: `http://${name}.example/` },
          };
          await dkron.create(job);
          await dkron.run(job.name);
        }
        const url = `http://localhost:${node.httpPort}/health`;
        await dkron.create({ name: 'healthy', executor: 'http', executor_config: { ...request, url } });
        await dkron.run('healthy', '?wait');
        expect(await dkron.executions('healthy')).toMatchObject([{ success: true }]);
      });
    },
  );
});
