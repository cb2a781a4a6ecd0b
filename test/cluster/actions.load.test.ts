import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { closedLoop } from '../../bench/support/closed-loop.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { run } from './support/cli-process.ts';
import { leaderOf } from './support/fleet/leader.ts';
import { call, untilStatus } from './support/outbound.ts';

const hosts = ['a1', 'a2', 'a3', 'a4', 'a5'];
const reminders = Array.from({ length: 5_000 }, (_, at) => `customer-${at}`);
const patiently = { deadlineMs: 180_000, intervalMs: 250 };

/** `parts`: the hosts or keys for which the job has work. `atOnce`: how many of them can run at the same time. */
const jobs = [
  { name: 'upgrade', parts: hosts, runs: 1, atOnce: 1, keys: { rollout: { at_once: 1 } } },
  { name: 'purge', parts: hosts, runs: hosts.length, atOnce: 2, keys: { per_node: true, pool: 'disks' } },
  {
    name: 'remind',
    parts: reminders,
    runs: reminders.length,
    atOnce: 20,
    keys: { schedule: '@manually', tags: { kind: 'host:1' }, pool: 'mail' },
  },
] as const;
type Job = (typeof jobs)[number];

/** Writes down its start and its success, and hangs while the file `hang` exists. */
const commandOf = ({
  name,
}: Job): string => `work="\${CARILLON_RUN_KEY:-\${CARILLON_EXECUTION_ID#*-}} $CARILLON_SCHEDULED_AT"
echo "$work" >> ${name}.started
while [ -e hang ]; do sleep 1; done
echo "$work" >> ${name}.done`;

/** Three servers and five agents, and a user with a terminal. */
async function startCluster(folder: TemporaryFolder, transcript: string[]) {
  const nodes = await NodeProcess.startCluster({
    servers: 3,
    agents: hosts.length,
    servesWithinMs: patiently.deadlineMs,
    // On a busy host, the default timeouts would cause elections, and nodes would count as failed.
    flags: [fewThreads, '--raft-multiplier=5', '--profile=wan'],
    ownOptions: (name) => ({ flags: hosts.includes(name) ? ['--tag=kind=host'] : [] }),
  });
  const destroy = async () => void (await Promise.all(nodes.map((node) => node.dispose())));
  onTestFinished(destroy, 60_000);
  const leader = await leaderOf(nodes.filter(({ isAgent }) => !isAgent));
  for (const host of hosts) await untilStatus(leader, host, 'alive');
  const carillon = async (line: string): Promise<string> => {
    const { code, out, error } = await run(leader, folder.path, line.split(' '));
    transcript.push(`$ carillon ${line}\n${(out + error).slice(0, 2_000)}`);
    expect(code, line).toBe(0);
    return out + error;
  };
  const ask = <Body>(method: string, target: string, body?: object) => call<Body>(leader, method, target, body);
  const countNotDone = async () => (await ask<{ total: number }>('GET', '/v1/not-repeated-runs?limit=1')).total;
  return { carillon, ask, countNotDone, destroy };
}

it('the files of a rollout, a per_node job and 5,000 reminders agree with pause, stop, rerun and restore', {
  timeout: 1_200_000,
}, async () => {
  const folder = new TemporaryFolder();
  const transcript: string[] = [];
  onTestFinished(() => folder.remove());
  onTestFailed(() => console.log(transcript.join('')));
  const linesOf = ({ name }: Job, what: 'started' | 'done'): readonly string[] => {
    const file = path.join(folder.path, `${name}.${what}`);
    return existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1).sort() : [];
  };
  const allRuns = jobs.reduce((sum, { runs }) => sum + runs, 0);
  let cluster = await startCluster(folder, transcript);

  const save = (job: Job, schedule: string) =>
    cluster.ask('POST', '/v1/jobs', {
      name: job.name,
      schedule,
      tags: { kind: 'host' },
      latest_only: false,
      retries: 1,
      executor: 'shell',
      executor_config: { command: commandOf(job), shell: 'true', cwd: folder.path },
      ...job.keys,
    });
  await cluster.carillon('pools set disks 2');
  await cluster.carillon('pools set mail 20');
  for (const job of jobs) await save(job, '@manually');

  // All work becomes due during a pause.
  expect(await cluster.carillon('pause --until 1h --hold-planned')).toContain('run once when the pause ends');
  const dueAt = new Date(Math.ceil(Date.now() / 1_000) * 1_000 + 10_000).toISOString();
  for (const job of jobs) await save(job, `@at ${dueAt}`);
  const unplanned = [...reminders];
  await closedLoop(16, reminders.length, async () => {
    await cluster.ask('PUT', `/v1/jobs/remind/planned-runs/${unplanned.pop()}?create`, { at: dueAt });
  });
  const [pause] = await cluster.ask<readonly { id: string }[]>('GET', '/v1/schedule-pauses');
  const areHeld = async () =>
    (await cluster.ask<readonly string[]>('GET', `/v1/schedule-pauses/${pause?.id}/jobs`)).length > hosts.length;
  await waitUntil(areHeld, { what: 'the jobs were due during the pause', ...patiently });
  expect(jobs.flatMap((job) => linesOf(job, 'started'))).toEqual([]);

  // After the pause, the first attempts hang, and the others wait for them.
  folder.write('hang', '');
  expect(await cluster.carillon('resume')).toContain('now run once: purge@a1, purge@a2, purge@a3 and 3 more');
  const areHanging = () => jobs.every((job) => linesOf(job, 'started').length >= job.atOnce);
  await waitUntil(areHanging, { what: 'the first attempts have started', ...patiently });
  expect(await cluster.carillon('backup -o night.backup')).toContain('Wrote 3 jobs');

  /** Apart from the stopped attempts, each part has started and succeeded this often, with its original date. */
  const expectDone = (job: Job, times: number): void => {
    const work = job.parts.flatMap((part) => Array<string>(times).fill(`${part} ${dueAt}`));
    expect(linesOf(job, 'done'), job.name).toEqual(work.sort());
    expect(linesOf(job, 'started').length, job.name).toBe(job.atOnce + work.length);
  };
  const repeatEachJob = async (times: number): Promise<void> => {
    await expect.poll(cluster.countNotDone, { timeout: patiently.deadlineMs, interval: 500 }).toBe(allRuns);
    for (const job of jobs) {
      expectDone(job, times - 1);
      const printed = await cluster.carillon(`rerun --not-done --job ${job.name} --at-once 20 --run --wait`);
      expect(printed).toContain(`: ${job.runs} succeeded, 0 failed, 0 cancelled`);
      expectDone(job, times);
    }
    expect(await cluster.carillon('rerun --not-done')).toContain('There is nothing to repeat');
    for (const job of jobs) expectDone(job, times);
  };

  for (const job of jobs) {
    const printed = await cluster.carillon(`stop ${job.name} --all --waiting --wait`);
    expect(printed).toContain(`Nothing else of ${job.name} is running or waiting`);
    expect(printed.match(/-a\d was stopped/g)).toHaveLength(job.atOnce);
    expect(printed.replaceAll(',', '')).toContain(`Not done: ${job.runs} run`);
  }
  // An attempt that had survived its stop would now succeed.
  folder.delete('hang');
  await repeatEachJob(1);

  // The backup can't know that the work was done since. So none of it starts until the user repeats it.
  await cluster.destroy();
  cluster = await startCluster(folder, transcript);
  const restored = await cluster.carillon('restore night.backup');
  expect(restored).toContain('Restored 3 jobs');
  expect(restored.replaceAll(',', '')).toContain(`${allRuns} runs that it shows as unfinished`);
  await repeatEachJob(2);
});
