import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { ComparisonOptions } from '../frame/options.ts';
import { atMost, type Findings, type Reading } from '../frame/reading.ts';
import { Scope } from '../frame/scope.ts';
import type { Suite } from '../frame/suite.ts';
import { type System, systemsOf } from '../midnight/systems.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { clientConnections } from '../support/jobs.ts';
import { LeanClient } from '../support/lean-client.ts';
import { NodeProcess } from '../support/node-process.ts';
import { processorSeconds } from '../support/processes.ts';

export const remindersName = 'reminders';

const DAY_MS = 86_400_000;
/** The suite fails if no reminder arrives for this long. */
const SILENCE_MS = 60_000;
const plansPath = '/v1/jobs/remind/planned-runs';

interface Burst {
  readonly count: number;
  /** The period over which the due times are spread. */
  readonly spreadMs: number;
}

interface Costs {
  readonly name: string;
  readonly planMs: number;
  readonly deliverMs: number;
  readonly perSecond: number;
}

export const remindersSuite = (options: ComparisonOptions): Suite => ({
  name: remindersName,
  about: 'an application plans runs and receives their calls, compared with the previous release',
  isOptional: true,
  async open(scope, effort) {
    const count = options.jobs ?? effort.amount(20_000, 100);
    const keys = options.systems.length === 0 ? (['carillon', 'previous'] as const) : options.systems;
    const systems = systemsOf(scope, { ...options, systems: keys.filter((key) => key !== 'dkron') });
    return [0, 5_000].map((spreadMs) => ({
      type: 'experiment',
      name: `${count} reminders, due ${spreadMs === 0 ? 'at one instant' : 'within five seconds'}`,
      run: () => compare(scope, systems, { count, spreadMs }),
    }));
  },
});

async function compare(parent: Scope, systems: readonly System[], burst: Burst): Promise<Findings> {
  const all: Costs[] = [];
  for (const system of systems) {
    const scope = new Scope(parent.parentDirectory);
    parent.defer(() => scope.close());
    all.push(await measure(scope, system, burst));
    await scope.close();
  }
  const [ours, other] = all;
  if (ours === undefined) throw new Error('select carillon or previous with --system');
  const reading = (what: string, unit: Reading['unit'], read: (costs: Costs) => number): Reading => ({
    what,
    unit,
    ours: read(ours),
    baseline: other === undefined ? null : { contender: other.name, value: read(other) },
    target: null,
  });
  const totalMs = ({ planMs, deliverMs }: Costs): number => planMs + deliverMs;
  const target = other === undefined ? null : atMost(totalMs(other) / 3, `a third of ${other.name}`);
  const readings = [
    reading('processor time to plan one', 'ms', ({ planMs }) => planMs),
    reading('processor time to deliver one', 'ms', ({ deliverMs }) => deliverMs),
    { ...reading('processor time for both', 'ms', totalMs), target },
    reading('delivered', 'per second', ({ perSecond }) => perSecond),
  ];
  return { readings, curves: [] };
}

async function measure(scope: Scope, { name, program }: System, { count, spreadMs }: Burst): Promise<Costs> {
  const { url, arrivals } = await startApplication(scope);
  const node = await NodeProcess.start(scope, program);
  const client = new LeanClient(scope, node.url, clientConnections);
  await client.ask({ method: 'POST', path: '/v1/jobs', body: JSON.stringify(jobCalling(url)), status: 201 });
  const plan = async (key: string, atMs: number): Promise<void> => {
    const params = { key, text: 'Your trial ends tomorrow. Add a payment method to keep your projects.' };
    const body = JSON.stringify({ at: new Date(atMs).toISOString(), params });
    await client.ask({ method: 'POST', path: plansPath, body, key, status: 201 });
  };
  // All runs must be planned before the first is due. A sample, which also warms up the server, shows how long that takes.
  const samples = Math.ceil(count / 10);
  const sampledFromMs = Date.now();
  await closedLoop(clientConnections, samples, (at) => plan(`sample-${at}`, sampledFromMs + DAY_MS));
  const firstDueMs = Date.now() + 2_000 + Math.ceil((1.5 * (Date.now() - sampledFromMs) * count) / samples);
  const dueMs = (at: number): number => firstDueMs + Math.floor((spreadMs * at) / count);
  const usedMs = (): number => (processorSeconds([node.pid]) * 1_000) / count;

  const beforePlans = usedMs();
  await closedLoop(clientConnections, count, (at) => plan(String(at), dueMs(at)));
  const planMs = usedMs() - beforePlans;
  if (Date.now() > firstDueMs) throw new Error('the first reminder was due before the last one was planned');
  await pause(Math.max(0, firstDueMs - Date.now() - 100));
  const beforeCalls = usedMs();
  const lastMs = await untilAllArrived(arrivals, count);
  // The last results are recorded after their calls.
  await pause(500);
  const deliverMs = usedMs() - beforeCalls;
  for (const [key, atMs] of arrivals) if (atMs < dueMs(Number(key))) throw new Error(`reminder ${key} was early`);
  return { name, planMs, deliverMs, perSecond: (count * 1_000) / (lastMs - firstDueMs) };
}

const placeholder = (name: string): string => `\${param.${name}}`;

const jobCalling = (url: string) => ({
  name: 'remind',
  schedule: '@manually',
  params: [{ name: 'key' }, { name: 'text' }],
  retries: 8,
  retry: { interval: '10s', backoff: 2 },
  executor: 'http',
  executor_config: {
    method: 'POST',
    url: `${url}/${placeholder('key')}`,
    body: `{"text":"${placeholder('text')}"}`,
    expectCode: '200',
  },
});

/** Starts a server that records when the call for each key first arrives. */
async function startApplication(scope: Scope) {
  const arrivals = new Map<string, number>();
  const server = createServer((request, response) => {
    const key = request.url?.slice(1) ?? '';
    if (!arrivals.has(key)) arrivals.set(key, Date.now());
    request.resume().on('end', () => response.end('ok'));
  }).listen(0, '127.0.0.1');
  scope.defer(() => {
    server.close();
    server.closeAllConnections();
  });
  await once(server, 'listening');
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, arrivals };
}

/** Returns the time of the last arrival. */
async function untilAllArrived(arrivals: ReadonlyMap<string, number>, count: number): Promise<number> {
  let [seen, seenAtMs] = [0, Date.now()];
  while (arrivals.size < count) {
    await pause(100);
    if (arrivals.size > seen) [seen, seenAtMs] = [arrivals.size, Date.now()];
    if (Date.now() - seenAtMs > SILENCE_MS) throw new Error(`only ${seen} of ${count} reminders have arrived`);
  }
  return [...arrivals.values()].at(-1) ?? 0;
}
