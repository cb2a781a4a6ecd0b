import { type ChildProcess, fork } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rolldown } from 'rolldown';
import { expect, it } from 'vitest';
import type { HostsWanted, SimulatedHost } from '../support/cluster/simulated-hosts.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { start } from './support/cli-process.ts';

/** With `HOSTS=100`, the test prints how long each command takes. */
const count = Number(process.env.HOSTS ?? 5);
const isCampaign = process.env.HOSTS !== undefined;
const linesPerHost = 74;

/** Most lines are the same on all hosts or on those with the same role. The others are different on each host. */
function crontabOf(index: number): string {
  const line = (number: number, program: string): string =>
    `${number % 60} ${number % 24} * * * root /srv/${program}-${number}.sh --mode=${number}\n`;
  const own = (number: number): string => (number < 40 ? 'common' : number < 60 ? `role${index % 3}` : `host${index}`);
  // Some hosts have more lines that can't move.
  const daemons = Array.from({ length: index % 40 }, (_, number) => `@reboot root /srv/start-${number}\n`);
  return [...Array.from({ length: linesPerHost }, (_, number) => line(number, own(number))), ...daemons].join('');
}

async function isConnected(server: NodeProcess, hosts: readonly SimulatedHost[]): Promise<boolean> {
  const path = `/v1/crontabs?nodes=${hosts.map(({ name }) => name).join()}`;
  const { status, text } = await server.request({ method: 'GET', path }, { timeoutMs: 60_000 });
  return status === 200 && JSON.parse(text).hosts.every(({ state }: { state: string }) => state === 'cron');
}

it(`the crontabs of ${count} hosts are planned, switched, checked and returned`, { timeout: 900_000 }, async () => {
  const folder = new TemporaryFolder();
  let simulated: ChildProcess | undefined;
  const server = await NodeProcess.start({
    name: 's1',
    flags: ['--insecure-open', ...(isCampaign ? [] : [fewThreads])],
  });
  try {
    const file = join(folder.path, 'hosts.mjs');
    const bundle = await rolldown({
      input: 'test/support/cluster/simulated-hosts.ts',
      platform: 'node',
      external: ['lmdb'],
    });
    await bundle.write({ file, format: 'esm' });
    await bundle.close();
    const ports = await freePorts(count * 2);
    const hosts = Array.from({ length: count }, (_, index): SimulatedHost => {
      const name = `web${index + 1}`;
      const root = join(folder.path, name);
      mkdirSync(join(root, 'etc'), { recursive: true });
      writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/root:/bin/sh\n');
      writeFileSync(join(root, 'etc/debian_version'), '12\n');
      symlinkSync('/usr/share/zoneinfo/UTC', join(root, 'etc/localtime'));
      writeFileSync(join(root, 'etc/crontab'), crontabOf(index));
      return { name, root, gossipPort: ports[index * 2] ?? 0, rpcPort: ports[index * 2 + 1] ?? 0 };
    });
    simulated = fork(file, { execArgv: [] });
    simulated.send({ hosts, server: Number(server.gossipAddress.split(':')[1]) } satisfies HostsWanted);
    await waitUntil(() => isConnected(server, hosts), {
      what: 'the server is connected to the hosts',
      deadlineMs: 120_000,
      intervalMs: 1_000,
    });
    const carillon = async (...args: readonly string[]): Promise<string> => {
      const startedMs = performance.now();
      const [, ended] = start(server, folder.path, args);
      const { code, out, error } = await ended;
      if (isCampaign) {
        const ms = Math.round(performance.now() - startedMs);
        console.log(`${args.join(' ')}: ${ms} ms, ${out.split('\n').length} lines, ${out.length} characters`);
        console.log(out.slice(0, 6_000), error.slice(0, 3_000));
      }
      expect(code, error).toBe(0);
      return out;
    };
    const lines = count * linesPerHost;
    expect(await carillon('fleet', 'plan')).toContain(`Can move to Carillon: ${lines} lines`);
    expect(await carillon('fleet', 'switch', '--all', '--yes', '--without-email')).toContain(
      `${lines} lines of ${count} hosts moved`,
    );
    expect(readFileSync(join(folder.path, 'web1/etc/crontab'), 'utf8')).toMatch(/^#carillon/);
    await carillon('fleet', 'status');
    await carillon('problems', 'list');
    expect(await carillon('fleet', 'undo', '--all', '--yes')).toContain(`${lines} lines of ${count} hosts returned`);
    expect(readFileSync(join(folder.path, 'web1/etc/crontab'), 'utf8')).toBe(crontabOf(0));
  } finally {
    simulated?.kill();
    await server.dispose();
    folder.remove();
  }
});
