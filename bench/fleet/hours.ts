import { setTimeout as pause } from 'node:timers/promises';
import { request } from 'undici';
import { limits as checkLimits } from '../../actors/state/consistency-check.ts';
import { call } from '../support/http.ts';
import { untilQuiet } from '../support/processes.ts';
import { type Fleet, within } from './fleet.ts';

/* Many reminders and instances wait for the same opening, beside a job that is due every second. */

const MINUTE_MS = 60_000;
const PLANS_PER_REQUEST = 1_000;
const READY_LIMIT_MS = 300_000;

export interface HoursLoad {
  readonly reminders: number;
  /** For how long the waiting work is watched, and the time after the opening. */
  readonly periodMs: number;
}

export interface HoursOutcome {
  readonly waitingEntries: number;
  readonly earlyStarts: number;
  readonly bystanderLateMs: number;
  readonly unstartedInstances: number;
  readonly remindersPerSecond: number;
}

const minuteText = (atMs: number): string => new Date(atMs).toISOString().slice(11, 16);
const hoursFrom = (opensMs: number): string => `${minuteText(opensMs)}-${minuteText(opensMs + 60 * MINUTE_MS)}`;

async function plan({ leader }: Fleet, reminders: number): Promise<void> {
  const at = new Date().toISOString();
  for (let first = 0; first < reminders; first += PLANS_PER_REQUEST) {
    const length = Math.min(PLANS_PER_REQUEST, reminders - first);
    const runs = Array.from({ length }, (_, index) => ({ key: `customer-${first + index}`, at }));
    const options = { method: 'PUT', body: JSON.stringify({ runs }) } as const;
    const { statusCode, body } = await request(`${leader.url}/v1/jobs/remind/planned-runs?create`, options);
    const text = await body.text();
    if (statusCode >= 300) throw new Error(`the reminders were refused: ${statusCode} ${text}`);
  }
}

async function countWaiting({ leader }: Fleet): Promise<number> {
  const { queues } = await call<{ queues: { waits_for: string; runs: number }[] }>(leader, '/v1/queues');
  return queues.find(({ waits_for: cause }) => cause === 'hours')?.runs ?? 0;
}

export async function measureHours(fleet: Fleet, { reminders, periodMs }: HoursLoad): Promise<HoursOutcome> {
  const { agents, leader, hosts } = fleet;
  const [own = ''] = agents.names;
  // The instances are due at the same second, after they have all been created.
  const schedule = `@at ${new Date(Date.now() + periodMs + 10 * hosts).toISOString().slice(0, 19)}Z`;
  const jobs = {
    'each-node': { schedule, per_node: true },
    remind: { schedule: '@manually', tags: { fleet: 'yes:1' } },
  };
  const openAt = async (opensMs: number): Promise<void> => {
    for (const [name, fields] of Object.entries(jobs))
      await fleet.save(name, { runMs: 0 }, { ...fields, timezone: 'UTC', hours: hoursFrom(opensMs) });
  };
  await openAt(Date.now() + 120 * MINUTE_MS);
  await plan(fleet, reminders);
  if (!(await within(READY_LIMIT_MS, async () => (await countWaiting(fleet)) === reminders + hosts)))
    throw new Error(`only ${await countWaiting(fleet)} runs wait for their hours`);
  // Only now is it known when all is ready. The edit gives the work its real opening.
  const opensMs = Math.ceil((Date.now() + 1.5 * periodMs + 10 * hosts) / MINUTE_MS) * MINUTE_MS;
  await openAt(opensMs);
  await untilQuiet([leader.pid]);
  // The servers compare their states twice after the last change.
  await pause(Math.min(periodMs, 2.5 * checkLimits.stateCheckMs));
  const before = await fleet.appliedIndex();
  await pause(Math.max(0, opensMs - Date.now() - 5_000));
  const waitingEntries = (await fleet.appliedIndex()) - before;
  await fleet.save('bystander', { runMs: 0 }, { schedule: '* * * * * *', tags: { node: own } });
  await fleet.profile('opening', () => pause(Math.max(0, opensMs + periodMs - Date.now())));
  const starts = [...agents.startsOf('each-node'), ...agents.startsOf('remind')];
  const delays = agents.startsOf('bystander').map(({ atMs, scheduledAtMs }) => atMs - scheduledAtMs);
  const lastMs = agents.startsOf('bystander').at(-1)?.scheduledAtMs ?? 0;
  return {
    waitingEntries,
    earlyStarts: starts.filter(({ atMs }) => atMs < opensMs).length,
    // A run that hasn't started at all is late too.
    bystanderLateMs: Math.max(...delays, Date.now() - lastMs - 1_000),
    unstartedInstances: hosts - new Set(agents.startsOf('each-node').map(({ agent }) => agent)).size,
    remindersPerSecond: agents.startsOf('remind').length / (periodMs / 1_000),
  };
}
