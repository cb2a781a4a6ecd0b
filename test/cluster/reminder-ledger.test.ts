import { once } from 'node:events';
import { WebSocket } from 'undici';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { closedLoop } from '../../bench/support/closed-loop.ts';
import { NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { leaderOf } from './support/fleet/leader.ts';
import { failingPrefix, listen, plansPath, RemindingApplication } from './support/reminding-application.ts';

/** With this variable, the test also prints its counts, and how late the unrelated job was. */
const givenCount = process.env.LEDGER_REMINDERS;
const count = Number(givenCount ?? 400);
const concurrentReminders = Math.min(Math.ceil(count / 8), 600);
const timeoutMs = 600_000 + 100 * count;

const placeholder = (name: string): string => `\${run.${name}}`;
const calling = (url: string) => ({ executor: 'http', executor_config: { method: 'POST', url, expectCode: '200' } });

/** Counts the attempts that are recorded as failed or lost. Retention deletes them, so only events have all of them. */
async function followFailures(server: NodeProcess) {
  const keysOfRuns = new Map<string, string>();
  const recorded = { failures: new Map<string, number>(), lostTicks: 0, lostReminders: 0, gaps: 0, lastJob: '' };
  const socket = new WebSocket(`${server.url}/v1/events?topics=job,launch,execution`);
  onTestFinished(() => socket.close());
  socket.addEventListener('message', ({ data }) => {
    const { topic, type, job, launch, key, outcome } = JSON.parse(data);
    if (topic === undefined && type === 'missed') recorded.gaps += 1;
    if (topic === 'job') recorded.lastJob = job;
    if (key !== undefined) keysOfRuns.set(launch, key);
    if (outcome === 'lost') recorded[job === 'tick' ? 'lostTicks' : 'lostReminders'] += 1;
    const failedKey = outcome === 'failed' || outcome === 'lost' ? keysOfRuns.get(launch) : undefined;
    if (failedKey !== undefined) recorded.failures.set(failedKey, (recorded.failures.get(failedKey) ?? 0) + 1);
  });
  await once(socket, 'message');
  return recorded;
}

interface ShownPlan {
  readonly id: string;
  readonly state: string;
  readonly result?: string;
}

/** Returns all planned runs, when none of them waits or runs any more. */
async function endedPlans(application: RemindingApplication): Promise<readonly ShownPlan[]> {
  const plans: ShownPlan[] = [];
  let open: ShownPlan | undefined;
  const readOn = async (): Promise<boolean> => {
    const path = `${plansPath}?consistent&prefix=c&after=${plans.at(-1)?.id ?? 'c'}`;
    const page = await application.ask<readonly ShownPlan[]>('GET', path);
    open = page.find(({ result }) => result === undefined);
    plans.push(...page.slice(0, open && page.indexOf(open)));
    return open === undefined && (page.length === 0 || (await readOn()));
  };
  await waitUntil(readOn, {
    what: 'all runs have ended',
    deadlineMs: 240_000,
    intervalMs: 1_000,
    seen: () => JSON.stringify(open),
  });
  return plans;
}

async function rerunAll(application: RemindingApplication): Promise<void> {
  const wish = { not_repeated: true, selector: { names: ['remind'] } };
  const plan = await application.ask<{ id: string }>('POST', '/v1/reruns/plan', wish);
  const { id } = await application.ask<{ id: string }>('POST', '/v1/reruns', { ...wish, plan: plan.id });
  const hasEnded = async () =>
    (await application.ask<{ state: string }>('GET', `/v1/reruns/${id}?consistent`)).state !== 'running';
  await waitUntil(hasEnded, { what: 'the rerun has ended', deadlineMs: timeoutMs, intervalMs: 1_000 });
}

it("delivers each reminder of an application's ledger, despite an outage and a killed leader", {
  timeout: timeoutMs,
}, async () => {
  const servers = await NodeProcess.startCluster({
    servers: 3,
    servesWithinMs: 180_000,
    flags: ['--untagged-jobs=one'],
  });
  const application = new RemindingApplication(servers);
  const receiver = await listen((request, response) => {
    response.writeHead(application.receive(decodeURIComponent(request.url?.slice(1) ?? ''))).end();
  });
  const tickDelaysMs = new Map<number, number>();
  const unrelated = await listen((request, response) => {
    const dueMs = Date.parse(decodeURIComponent(request.url?.slice(1) ?? ''));
    tickDelaysMs.set(dueMs, Date.now() - dueMs);
    response.end();
  });
  onTestFailed(() => {
    for (const { name, log } of servers) console.log(`${name}:\n${log.slice(-4_000)}`);
  });
  onTestFinished(async () => {
    await Promise.all([application.close(), ...servers.map((server) => server.dispose())]);
    receiver.close();
    unrelated.close();
  }, 60_000);
  // Any of the servers may be the leader when it is killed.
  const recordsOfServers = await Promise.all(servers.map(followFailures));
  const remind = { name: 'remind', schedule: '@manually', retries: 1, retry: { interval: '1s' } };
  await application.ask('POST', '/v1/jobs', { ...remind, ...calling(`${receiver.url}/${placeholder('key')}`) });
  const tick = { name: 'tick', schedule: '* * * * * *', catchup: { policy: 'all', window: '10m' } };
  await application.ask('POST', '/v1/jobs', { ...tick, ...calling(`${unrelated.url}/${placeholder('scheduled_at')}`) });
  const remindUpTo = (share: number) =>
    closedLoop(concurrentReminders, Math.round(share * count) - application.ledger.size, () => application.remind());

  await remindUpTo(0.4);
  application.isDown = true;
  await remindUpTo(0.45);
  await endedPlans(application);
  application.isDown = false;

  const killLeader = async () => {
    await waitUntil(() => application.ledger.size > 0.7 * count, {
      what: 'reminders arrive again',
      deadlineMs: timeoutMs,
    });
    const leader = await leaderOf(servers);
    await leader.kill();
    return leader;
  };
  const [killed] = await Promise.all([killLeader(), remindUpTo(1)]);
  await endedPlans(application);

  const reminders = [...application.ledger.values()];
  const owed = () =>
    reminders.filter(
      ({ key, isCancelled, isCancelledLate, hasArrived }) =>
        !isCancelled && !isCancelledLate && !hasArrived && !key.startsWith(failingPrefix),
    );
  const owedBeforeRerun = owed().length;
  expect(owedBeforeRerun).toBeGreaterThan(0);
  await rerunAll(application);
  const plans = await endedPlans(application);

  const recorded = recordsOfServers.find((_, at) => servers[at] !== killed) ?? expect.fail('no server is left');
  await application.ask('POST', '/v1/jobs', { name: 'last', schedule: '@manually', ...calling(unrelated.url) });
  await waitUntil(() => recorded.lastJob === 'last', { what: 'all events have arrived' });
  if (givenCount !== undefined) {
    const delaysMs = [...tickDelaysMs.values()].sort((a, b) => a - b);
    console.log({
      cancelled: reminders.filter(({ isCancelled }) => isCancelled).length,
      refusedChanges: application.refusedChanges,
      lostAttempts: recorded.lostReminders,
      owedBeforeRerun,
      tickDelayMs: {
        median: delaysMs[delaysMs.length >> 1],
        p99: delaysMs[Math.floor(0.99 * delaysMs.length)],
        max: delaysMs.at(-1),
      },
    });
  }
  expect(application.violations.slice(0, 20)).toEqual([]);
  expect(owed().slice(0, 20)).toEqual([]);
  expect(recorded.gaps).toBe(0);
  const calledTooOften = reminders.filter(({ key, calls }) => calls > 1 + (recorded.failures.get(key) ?? 0));
  expect(calledTooOften.slice(0, 20)).toEqual([]);

  const agreesWithLedger = ({ id, state, result }: ShownPlan): boolean => {
    const { isCancelled, isCancelledLate } = application.ledger.get(id) ?? {};
    if (isCancelled) return state === 'cancelled';
    if (isCancelledLate && state === 'cancelled') return true;
    return (result === 'succeeded') !== id.startsWith(failingPrefix);
  };
  expect(plans.length).toBe(count);
  expect(plans.filter((plan) => !agreesWithLedger(plan)).slice(0, 20)).toEqual([]);

  const firstTickMs = Math.min(...tickDelaysMs.keys());
  const dueTimesMs = Array.from({ length: (Date.now() - firstTickMs) / 1_000 }, (_, at) => firstTickMs + 1_000 * at);
  expect(dueTimesMs.length).toBeGreaterThan(0);
  const missing = () => dueTimesMs.filter((dueMs) => !tickDelaysMs.has(dueMs));
  await waitUntil(() => missing().length <= recorded.lostTicks, {
    what: 'the unrelated job has run at each due time',
    // If the killed leader was running this job, the cluster needs 30 to 60 seconds to record that attempt as lost.
    deadlineMs: 120_000,
    seen: () => missing().join(),
  });
});
