import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess, withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { run } from './support/cli-process.ts';
import { DkronClient } from './support/dkron-client.ts';
import { call, createToken, startJob, startOutbound, untilStatus } from './support/outbound.ts';
import { SmallDisk } from './support/small-disk.ts';

const memoryMb = ({ pid }: NodeProcess, field: 'VmRSS' | 'VmHWM'): number =>
  (Number(new RegExp(`${field}:\\s*(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1_024) / 1e6;

describe('whole outputs of an outbound agent', { ...needsProc, timeout: 600_000 }, () => {
  const folder = new TemporaryFolder();
  let servers: NodeProcess[] = [];
  /** The agent is connected to another server than this one. */
  let server: NodeProcess;
  let agent: NodeProcess;
  const logs = (job: string, startedBy: readonly string[] = []) =>
    run(server, folder.path, ['logs', '--full', job], startedBy);
  const outputs = (): string => path.join(agent.dataDir, 'data/outputs');
  const numbers = Array.from({ length: 100_000 }, (_, at) => `${at + 1}\n`).join('');

  async function runToEnd(command: string, keys = {}, node = 'web1'): Promise<string> {
    const job = await startJob(server, node, command, keys);
    const hasEnded = async () => (await new DkronClient(server).executions(job)).some(({ success }) => success);
    await waitUntil(hasEnded, { what: `${job} has succeeded`, deadlineMs: 180_000, intervalMs: 250 });
    return job;
  }

  beforeAll(async () => {
    const ports = await freePorts(3);
    const flags = [`--encrypt=${Buffer.alloc(32, 9).toString('base64')}`];
    const ownOptions = (name: string) => ({ flags: [`--inbound-addr=127.0.0.1:${ports[Number(name[1]) - 1]}`] });
    servers = await NodeProcess.startCluster({ servers: 3, flags, ownOptions, servesWithinMs: 120_000 });
    server = servers[1]!;
    const token = await waitUntil(() => createToken(server, { name: 'web1' }).catch(() => null), { what: 'a token' });
    agent = await startOutbound('web1', `http://127.0.0.1:${ports[0]}`, token);
    await untilStatus(server, 'web1', 'alive');
  }, 240_000);

  afterAll(async () => {
    await agent?.dispose();
    await Promise.all(servers.map((node) => node.dispose()));
    folder.remove();
  });

  it("secrets are masked, and files are deleted with their job or after a processor's note", async () => {
    await call(server, 'PUT', '/v1/secrets/db', { value: 'correct horse' });
    const job = await runToEnd('echo "$PASSWORD"; seq 100000', { env_secrets: { PASSWORD: 'db' } });
    expect((await logs(job)).out).toBe(`***\n${numbers}`);
    const noted = await runToEnd('seq 100000', { processors: { files: { log_dir: folder.path } } });
    expect((await logs(noted)).out).toContain(folder.path);
    await call(server, 'DELETE', `/v1/jobs/${job}`);
    await waitUntil(() => readdirSync(outputs()).length === 0, { what: 'the files are deleted', deadlineMs: 90_000 });
  });

  it('servers also keep their own outputs, including the responses of HTTP jobs', async () => {
    expect((await logs(await runToEnd('seq 100000', {}, server.name))).out).toBe(numbers);
    const application = createServer((_, response) => response.setHeader('connection', 'close').end(numbers));
    await once(application.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(application.address() as AddressInfo).port}`;
    const keys = { executor: 'http', executor_config: { method: 'GET', url } };
    const job = await runToEnd('', keys, servers[2]!.name).finally(() => application.close());
    expect((await logs(job)).out).toBe(numbers);
  });

  it('200 MB arrive whole, while another job misses no second, and no server grows by more than 50 MB', async () => {
    const ticks = path.join(folder.path, 'ticks');
    const executor_config = { command: `echo "$CARILLON_SCHEDULED_AT $(date +%s%3N)" >> ${ticks}`, shell: 'true' };
    await new DkronClient(server).create({
      name: 'tick',
      schedule: '* * * * * *',
      tags: { node: 'web1' },
      executor_config,
    });
    await waitUntil(() => existsSync(ticks), { what: 'the other job runs' });
    // Resets the peak of each process.
    for (const { pid } of servers) writeFileSync(`/proc/${pid}/clear_refs`, '5');
    const beforeMb = servers.map((node) => memoryMb(node, 'VmRSS'));
    const command = 'seq 100000001 120000000';
    const { out, error } = await logs(await runToEnd(command), ['sh', '-c', '"$@" | cksum', 'sh']);
    const grownMb = servers.map((node, at) => Math.round(memoryMb(node, 'VmHWM') - beforeMb[at]!));
    await call(server, 'DELETE', '/v1/jobs/tick');
    const starts = readFileSync(ticks, 'utf8')
      .trim()
      .split('\n')
      .map((line) => line.split(' '));
    const dueMs = starts.map(([due = '']) => Date.parse(due));
    const lateMs = Math.max(...starts.map(([, atMs], at) => Number(atMs) - dueMs[at]!));
    process.stdout.write(
      `The servers grew by ${grownMb.join(', ')} MB. ${starts.length} runs were at most ${lateMs} ms late\n`,
    );
    expect([out, error]).toEqual([execFileSync('sh', ['-c', `${command} | cksum`], { encoding: 'utf8' }), '']);
    expect(out).toContain(' 200000000');
    expect(Math.max(...grownMb)).toBeLessThanOrEqual(50);
    expect(dueMs).toHaveLength((Math.max(...dueMs) - Math.min(...dueMs)) / 1_000 + 1);
  });

  it('the answer says if the file is gone, or the node is away', async () => {
    const job = await runToEnd('seq 100000');
    rmSync(outputs(), { recursive: true });
    const gone = await logs(job);
    expect(gone.error).toContain("The node web1 doesn't have the whole output");
    await agent.stop();
    const away = await logs(job);
    expect(away.error).toContain('Only the node web1 can have the whole output, but it is offline');
    for (const { code, out } of [gone, away]) expect([code === 0, out]).toEqual([false, '']);
  });
});

it('whole outputs give way on a low disk, and jobs still succeed', { ...needsProc, timeout: 300_000 }, async ({
  skip,
}) => {
  // The reserve leaves about 50 MB of this for whole outputs.
  const disk = process.env.SMALL_DISK === undefined ? await SmallDisk.mount(600 << 20) : 'SMALL_DISK is too small';
  if (typeof disk === 'string') return skip(disk);
  onTestFinished(() => disk.unmount());
  const data = path.join(disk.directory, 'data');
  await withNode({ flags: [fewThreads, '--keep-jobs', `--data-dir=${data}`] }, async (node) => {
    const print = async (megabytes: number): Promise<string> => {
      const job = await startJob(node, node.name, `yes 123456789 | head -c ${megabytes}000000`);
      const [attempt] = await new DkronClient(node).untilEnded(job, 1);
      expect(attempt).toMatchObject({ success: true, output: expect.stringContaining('123456789') });
      return `/v1/jobs/${job}/executions/${attempt?.id}/output?full=true`;
    };
    const read = async (target: string): Promise<string> => (await node.request({ method: 'GET', path: target })).text;
    const expectGone = async (target: string) =>
      expect((await read(target)).slice(0, 500)).toContain("doesn't have the whole output");

    const older = await print(10);
    const flood = await read(await print(70));
    expect(flood).toMatch(/^123456789\n/);
    expect(flood.slice(-100)).toContain('[carillon: the rest is missing');
    expect((await read(older)).length).toBe(10e6);
    for (let runs = 0; runs < 6; runs += 1) expect((await read(await print(10))).length).toBe(10e6);
    await expectGone(older);

    disk.fill(500 << 20);
    const isEmpty = () => readdirSync(path.join(data, 'outputs')).length === 0;
    await waitUntil(isEmpty, { what: 'the output has given way to other data', deadlineMs: 90_000 });
    // Only the space of the deleted outputs is left, which is less than this output needs.
    expect((await read(await print(20))).slice(-300)).toMatch(/the rest is missing|doesn't have the whole output/);
  });
});
