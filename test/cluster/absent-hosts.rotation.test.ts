import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needs, needsFeature } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { leaderOf } from './support/fleet/leader.ts';
import { PrivateNetwork } from './support/fleet/private-network.ts';
import { call, createToken, startOutbound, untilStatus } from './support/outbound.ts';

const current = path.resolve(import.meta.dirname, '../../dist/bundle/actors/main.js');
/** With `npm run campaign upgrade`, the servers begin with the previous release, and one host keeps it. */
const earlier = process.env.UPGRADE_FROM ?? current;
const hosts = ['steady', 'slow', 'restarting', 'away'] as const;
type Host = (typeof hosts)[number];

const made = await PrivateNetwork.make(hosts);
afterAll(async () => {
  if (typeof made !== 'string') await made.release();
});

interface Execution {
  readonly id: string;
  readonly node_name: Host;
  readonly state: string;
  readonly scheduled_at: string;
  readonly late_end?: string;
  readonly values?: Readonly<Record<string, string>>;
}

interface NotDone {
  readonly runs: readonly { readonly scheduled_at: string; readonly nodes?: readonly string[] }[];
}

it('each due time runs once on each host or is listed, and one rerun does the rest', {
  ...needsFeature('network namespaces', typeof made !== 'string'),
  ...needs('tc'),
  timeout: 900_000,
}, async () => {
  const network = made as PrivateNetwork;
  const file = (name: string): string => path.join(network.folder, name);
  const runOn = (host: Host, line: string): void => {
    const [program = '', ...args] = [...(network.place(host).startedBy ?? []), ...line.split(' ')];
    execFileSync(program, args);
  };
  const install = (name: string, program: string): string => {
    writeFileSync(file(`${name}.mjs`), `await import(${JSON.stringify(pathToFileURL(program).href)});\n`);
    return file(`${name}.mjs`);
  };
  const ports = await freePorts(3);
  const addressOf = (server: string): string => `${network.ownAddress}:${ports[Number(server.slice(1)) - 1]}`;
  const servers = await NodeProcess.startCluster({
    servers: 3,
    flags: [fewThreads, `--encrypt=${randomBytes(32).toString('base64')}`],
    servesWithinMs: 180_000,
    ownOptions: (name) => ({ program: install(name, earlier), flags: [`--inbound-addr=${addressOf(name)}`] }),
  });
  onTestFinished(async () => void (await Promise.all(servers.map((server) => server.dispose()))));
  const ask = async <Body>(method: string, target: string, body?: object): Promise<Body> =>
    call<Body>(await leaderOf(servers), method, target, body);

  runOn('slow', 'tc qdisc add dev eth0 root tbf rate 1mbit burst 16kb latency 400ms');
  const agents = new Map<Host, NodeProcess>();
  for (const name of hosts) {
    const token = await createToken(await leaderOf(servers), { name, tags: { role: 'shop' } });
    const options = { ...network.place(name), program: name === 'restarting' ? earlier : current };
    const agent = await startOutbound(name, `http://${addressOf('s1')}`, token, options);
    onTestFinished(() => agent.dispose());
    agents.set(name, agent);
    await untilStatus(await leaderOf(servers), name, 'alive');
  }

  const command = `host=\${CARILLON_EXECUTION_ID#*-}
    echo "$CARILLON_SCHEDULED_AT" >> ${network.folder}/$host
    sleep 4
    yes "$host" | head -n 5000
    echo "host=$host" >> "$CARILLON_VALUES"`;
  const job = { name: 'collect', schedule: '*/10 * * * * *', tags: { role: 'shop' }, retention: { count: 1_000 } };
  const settings = { catchup: { policy: 'all', window: '45s' }, executor: 'shell' };
  await ask('POST', '/v1/jobs', { ...job, ...settings, executor_config: { command, shell: 'true' } });

  const timesOn = (host: Host): readonly number[] =>
    existsSync(file(host)) ? readFileSync(file(host), 'utf8').trim().split('\n').map(Date.parse) : [];
  const untilMoreRuns = (host: Host, runs: number): Promise<unknown> => {
    const wanted = timesOn(host).length + runs;
    const what = `${host} has run the job ${runs} more times`;
    return waitUntil(() => timesOn(host).length >= wanted, {
      what,
      deadlineMs: 60_000 + runs * 20_000,
      intervalMs: 100,
    });
  };

  await untilMoreRuns('away', 1);
  for (const server of servers) {
    await server.stop();
    install(server.name, current);
    await server.boot();
    await untilMoreRuns('steady', 1);
  }
  await untilMoreRuns('away', 2);
  runOn('away', 'ip link set eth0 down');
  await agents.get('restarting')?.stop();
  await untilMoreRuns('steady', 2);
  await agents.get('restarting')?.boot();
  await untilMoreRuns('steady', 11);
  runOn('away', 'ip link set eth0 up');
  await untilMoreRuns('away', 5);

  await ask('POST', '/v1/schedule-pauses', { until: '1h', on_resume: 'skip' });
  const attempts = () => ask<readonly Execution[]>('GET', '/v1/executions?job=collect&_end=10000');
  const untilIdle = (): Promise<unknown> =>
    waitUntil(async () => (await attempts()).every(({ state }) => state !== 'running' && state !== 'waiting'), {
      what: 'all runs have ended',
      deadlineMs: 120_000,
      intervalMs: 500,
    });
  await untilIdle();

  const dueTimes = timesOn('steady');
  const listed = await ask<NotDone>('GET', '/v1/not-repeated-runs?job=collect&limit=1000');
  const listedOn = (host: Host): readonly number[] =>
    listed.runs.filter(({ nodes }) => nodes?.includes(host) ?? true).map((run) => Date.parse(run.scheduled_at));
  for (const host of hosts) expect([...timesOn(host), ...listedOn(host)].sort(), host).toEqual(dueTimes.toSorted());
  expect([listedOn('slow'), listedOn('restarting')]).toEqual([[], []]);
  expect(listedOn('away').length).toBeGreaterThan(4);

  const wish = { not_repeated: true };
  const { id: plan } = await ask<{ id: string }>('POST', '/v1/reruns/plan', wish);
  await ask('POST', '/v1/reruns', { ...wish, plan });
  await waitUntil(async () => (await ask<NotDone>('GET', '/v1/not-repeated-runs')).runs.length === 0, {
    what: 'the rerun has done the rest',
    deadlineMs: 180_000,
    intervalMs: 500,
  });
  for (const host of hosts) expect(timesOn(host).toSorted(), host).toEqual(dueTimes.toSorted());

  const succeeded = (await attempts()).filter(({ state }) => state === 'succeeded');
  expect(succeeded).toHaveLength(hosts.length * dueTimes.length);
  expect(succeeded.filter(({ late_end: late }) => late === 'success').map((one) => one.node_name)).toEqual(['away']);
  const leader = await leaderOf(servers);
  for (const { id, node_name: host, values } of succeeded) {
    const { text } = await leader.request({ method: 'GET', path: `/v1/jobs/collect/executions/${id}/output` });
    expect([values, text === `${host}\n`.repeat(5_000)], id).toEqual([{ host }, true]);
  }
});
