import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { Observer } from '../support/observer/observer.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { MessageReceivers } from '../support/services/message-receivers.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient, type ShownAttempt } from './support/dkron-client.ts';
import { createTicks, endTicks, ticksBetween } from './support/fleet/jobs.ts';
import { type Hit, judge } from './support/fleet/judge.ts';
import { leaderOf } from './support/fleet/leader.ts';
import { current, earlier, install, runProgram } from './support/installations.ts';

const perSecond = 2;

/** Returns the distinct timestamps of the lines in the latest output of a job. */
async function timesOf(node: NodeProcess, job: string): Promise<ReadonlySet<string>> {
  const { text } = await node.request({ method: 'GET', path: `/v1/executions?state=succeeded&job=${job}` });
  const [latest] = JSON.parse(text) as readonly { readonly id: string }[];
  const path = `/v1/jobs/${job}/executions/${latest?.id}/output?times`;
  const lines = (await node.request({ method: 'GET', path })).text.trim().split('\n');
  return new Set(lines.map((line) => line.slice(0, 24)).filter((time) => time.endsWith('Z')));
}

/** Starts a backfill that takes longer than the upgrade. Its runs write the number of their due time. */
async function beginBackfill(node: NodeProcess): Promise<void> {
  const hours = Array.from({ length: 500 }, (_, hour) => new Date(Date.UTC(2026, 0, 1, hour)).toISOString());
  await new DkronClient(node).create({
    name: 'hourly',
    schedule: '0 0 * * * *',
    tags: { region: 'global:1' },
    retention: { count: 500 },
    params: [{ name: 'number' }],
    executor_config: { command: 'echo $PARAM_NUMBER; sleep 2', shell: 'true' },
  });
  const dueTimes = hours.map((time, number) => ({ time, params: { number: String(number) } }));
  const body = JSON.stringify({ due_times: dueTimes });
  const { status, text } = await node.request({ method: 'POST', path: '/v1/jobs/hourly/backfill', body });
  expect(status, text).toBe(202);
}

/** Runs the first of two parents. The second one only runs after the upgrade. */
async function beginWaitingChild(node: NodeProcess): Promise<void> {
  const dkron = new DkronClient(node);
  const job = { tags: { region: 'global:1' }, executor_config: { command: 'true' } };
  for (const name of ['orders', 'prices']) await dkron.create({ ...job, name, schedule: '@manually' });
  await dkron.create({ ...job, name: 'report', schedule: '', after: { jobs: ['orders', 'prices'] } });
  await dkron.run('orders', '?wait');
}

/** Starts jobs on all nodes whose results show which defaults they have run with. */
async function beginProbes(node: NodeProcess, { url }: MessageReceivers): Promise<void> {
  const probes = {
    dump: { executor_config: { command: 'false | gzip > /dev/null', shell: 'true' } },
    call: { executor: 'http', executor_config: { method: 'GET', url: `${url}/status/500` } },
    // It fails if the new meaning of commas applies before the job is converted.
    kept: { executor_config: { command: 'test "$HOSTS" = a', shell: 'true', env: 'HOSTS=a,b' } },
  };
  const job = { schedule: '*/3 * * * * *', tags: { region: 'global' }, retention: { count: 10_000 } };
  for (const [name, probe] of Object.entries(probes)) await new DkronClient(node).create({ ...job, ...probe, name });
}

/** An attempt that was sent just before the new defaults began may start this much later on a busy machine. */
const IN_FLIGHT_MS = 5_000;

/** The new defaults must begin at one time for all jobs and nodes, and only after the last server's upgrade. */
async function judgeProbes(node: NodeProcess, lastUpgradeMs: number): Promise<void> {
  const dkron = new DkronClient(node);
  const isRed = ({ success, output = '' }: ShownAttempt): boolean =>
    !success && /^exit status 1\b|^received response code does not match/.test(output);
  const startOf = ({ started_at: at }: ShownAttempt): number => Date.parse(at);
  const hasBoth = (attempts: readonly ShownAttempt[], name: string): boolean => {
    const own = attempts.filter((attempt) => attempt.node_name === name);
    return own.some(({ success }) => success) && own.some(isRed);
  };
  const untilBoth = (job: string, names: readonly string[]) =>
    dkron.untilAttempts(job, 'each node has had both defaults', (all) => names.every((name) => hasBoth(all, name)));
  const upgraded = ['s1', 's2', 's3', 'a2'];
  const calls = await untilBoth('call', [...upgraded, 'a1']);
  // The agent a1 keeps the previous release, which may lack pipefail.
  const dumps = (await untilBoth('dump', upgraded)).filter(({ node_name: name }) => name !== 'a1');
  const firstRedMs = Math.min(...[...calls, ...dumps].filter(isRed).map(startOf));
  expect(firstRedMs).toBeGreaterThan(lastUpgradeMs);
  expect([...calls, ...dumps].filter((one) => one.success && startOf(one) > firstRedMs + IN_FLIGHT_MS)).toEqual([]);
  const kept = await dkron.executions('kept');
  expect([kept.filter(isRed), kept.some((one) => one.success && startOf(one) > firstRedMs)]).toEqual([[], true]);
}

/** Waits until each node has started a job. */
async function untilAllRun(nodes: readonly NodeProcess[], observer: Observer): Promise<void> {
  const heard = observer.starts.length;
  const idle = (): readonly NodeProcess[] => {
    const starts = observer.starts.slice(heard);
    return nodes.filter(({ name }) => !starts.some(({ execution }) => execution.endsWith(`-${name}`)));
  };
  await waitUntil(() => idle().length === 0, {
    what: 'all nodes run jobs',
    deadlineMs: 60_000,
    seen: () =>
      idle()
        .map(({ name, log }) => `${name} has started no job:\n${log}`)
        .join('\n'),
  });
}

describe.runIf(earlier !== '')('three servers of an earlier release', () => {
  it('three servers miss no runs while they are upgraded one by one, even if the leader is killed', {
    timeout: 900_000,
  }, async () => {
    const folder = new TemporaryFolder();
    const observer = new Observer(folder.path);
    const nodes = await NodeProcess.startCluster({
      servers: 3,
      agents: 2,
      flags: [fewThreads],
      servesWithinMs: 180_000,
      ownOptions: (name) => ({ program: install(folder, name, name === 'a2' ? current : earlier) }),
    });
    const servers = nodes.filter(({ isAgent }) => !isAgent);
    const receivers = new MessageReceivers();
    await receivers.start();
    let lastUpgradeMs = 0;
    const hits: Hit[] = [];
    const hit = async (node: NodeProcess, act: () => void = () => undefined, isKilled = false): Promise<void> => {
      const begun: Hit = { node: node.name, fromMs: Date.now(), toMs: Number.POSITIVE_INFINITY };
      hits.push(begun);
      await (isKilled ? node.kill() : node.stop());
      act();
      await node.boot();
      begun.toMs = Date.now();
      await untilAllRun(nodes, observer);
    };
    try {
      const ticks = await createTicks(await leaderOf(nodes), observer, perSecond);
      await new DkronClient(await leaderOf(nodes)).create({
        name: 'slow',
        schedule: '@every 2s',
        executor_config: { command: 'echo a; sleep 1.2; echo b', shell: 'true' },
      });
      await beginProbes(await leaderOf(nodes), receivers);
      await beginBackfill(await leaderOf(nodes));
      await beginWaitingChild(await leaderOf(nodes));
      const fromMs = Math.ceil(Date.now() / 1_000) * 1_000 + 1_000;
      for (const agent of nodes.filter(({ isAgent }) => isAgent)) await hit(agent);
      for (const node of servers) {
        lastUpgradeMs = Date.now();
        await hit(node, () => install(folder, node.name, current));
        // All servers can read the changes of the upgraded one.
        const name = `after-${node.name}`;
        await new DkronClient(node).create({ name, executor_config: { command: 'echo both' } });
        for (const asked of servers) {
          const has = async (): Promise<boolean> =>
            (await asked.request({ method: 'GET', path: `/v1/jobs/${name}` })).status === 200;
          await waitUntil(has, { what: `${asked.name} has ${name}`, deadlineMs: 30_000, seen: () => asked.log });
        }
        // After the last server, this interrupts the copying of the leader's state.
        if (node !== servers[0]) await hit(await leaderOf(nodes), undefined, true);
      }
      await waitUntil(() => servers.filter(({ log }) => log.includes('copied the state')).length >= 2, {
        what: 'the followers have replaced their converted states',
        deadlineMs: 120_000,
        seen: () => servers.map(({ log }) => log).join('\n'),
      });
      for (const agent of nodes.filter(({ isAgent }) => isAgent)) await hit(agent);
      const due = ticksBetween(ticks, fromMs, Date.now() - 1_000);
      const asked = await leaderOf(nodes);
      await waitUntil(async () => (await timesOf(asked, 'slow')).size === 2, {
        what: 'the timestamps of an output are stored',
        deadlineMs: 30_000,
      });
      // The backfill continues when all servers apply the rules of this release.
      const repeated = async (): Promise<readonly number[]> =>
        (await new DkronClient(asked).executions('hourly')).flatMap(({ output = '' }) =>
          output.trim() === '' ? [] : [Number.parseInt(output, 10)],
        );
      const before = (await repeated()).length;
      await waitUntil(async () => (await repeated()).length >= before + 3, {
        what: 'the backfill continues after the upgrade',
        deadlineMs: 60_000,
        seen: () => asked.log,
      });
      const numbers = await repeated();
      expect(numbers).toEqual([...new Set(numbers)].sort((a, b) => a - b));
      const dkron = new DkronClient(asked);
      expect(await dkron.executions('report')).toEqual([]);
      await dkron.run('prices', '?wait');
      await waitUntil(async () => (await dkron.job('report')).success_count === 1, {
        what: 'the child runs with the result from before the upgrade',
        deadlineMs: 30_000,
      });
      await judgeProbes(asked, lastUpgradeMs);
      await endTicks(asked, ticks);
      expect((await judge(asked, observer, due, hits)).slice(0, 20)).toEqual([]);
    } finally {
      await Promise.all(nodes.map((node) => node.dispose()));
      await receivers.close();
      observer.close();
      folder.remove();
    }
  });
});

describe.runIf(earlier !== '')('a downgrade', () => {
  it('keeps jobs and attempts with a backup in the previous format, while the data directory is refused', {
    timeout: 180_000,
  }, async () => {
    const folder = new TemporaryFolder();
    const nodes = [await NodeProcess.start({ flags: [fewThreads], program: install(folder, 'n0', current) })];
    const [newer] = nodes as [NodeProcess];
    const historyOf = async (node: NodeProcess) =>
      (await new DkronClient(node).executions('twice')).map(({ id, attempt, success, output }) => ({
        id,
        attempt,
        success,
        output,
      }));
    try {
      const dkron = new DkronClient(newer);
      await dkron.create({ name: 'twice', retries: 1, executor_config: { command: 'echo no; exit 3', shell: 'true' } });
      await dkron.run('twice', '?wait');
      const history = await historyOf(newer);
      expect(history).toHaveLength(2);
      const file = path.join(folder.path, 'backup');
      await runProgram(current, newer, 'backup', '--previous-format', '-o', file);
      await newer.stop();
      install(folder, 'n0', earlier);
      await expect(newer.boot()).rejects.toThrow(/requires Carillon [\d.]+ or newer/);
      const older = await NodeProcess.start({ flags: [fewThreads], program: earlier });
      nodes.push(older);
      await runProgram(earlier, older, 'restore', file);
      expect(await historyOf(older)).toEqual(history);
    } finally {
      await Promise.all(nodes.map((node) => node.dispose()));
      folder.remove();
    }
  });
});
