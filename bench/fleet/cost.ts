import type { Work } from '../outbound/protocol.ts';
import { processorSeconds } from '../support/processes.ts';
import { type Fleet, within } from './fleet.ts';

/** A run that takes longer counts with the attempts that it has by then. */
const RUN_LIMIT_MS = 300_000;
const ROLLOUT_HOSTS = 50;

export interface Cost {
  /** The server's processor time for each recorded attempt. */
  readonly attemptMs: number;
  /** The number of attempts that have not run, or had no result at the time limit. */
  readonly missing: number;
}

/** Durations grow with the fleet, so that attempts end at the same rate at each size, and share writes equally. */
const healthyWork = ({ hosts }: Fleet): Work => ({ runMs: hosts / 2, spreadMs: hosts * 3, maxLines: 300 });

const usualWork = (fleet: Fleet): Work => ({
  ...healthyWork(fleet),
  failPercent: 2,
  hangs: { percent: 0.3, timeoutMs: fleet.hosts * 4 },
});

/** Returns false if the run hasn't ended in time. */
async function runOnce(fleet: Fleet, first: string, last: string): Promise<boolean> {
  const { agents, hosts } = fleet;
  await within(RUN_LIMIT_MS, () => agents.disconnected.size === 0);
  const before = agents.endsOf(last).length;
  await fleet.start(first);
  let seen = before;
  return within(RUN_LIMIT_MS, async () => {
    const { length } = agents.endsOf(last);
    const hasStalled = length === seen && length > before;
    seen = length;
    // On an overloaded machine, a host may be away when the run starts.
    const hasEnded = length >= before + hosts || (hasStalled && !(await fleet.hasOpenAttempts()));
    return hasEnded && (await fleet.recorded(last)) >= length;
  });
}

/** Runs the first of `jobs` until each has had at least this many attempts. The last of them is the last to end. */
async function measure(fleet: Fleet, jobs: readonly [string, ...string[]], attempts: number): Promise<Cost> {
  const [first] = jobs;
  const last = jobs.at(-1) ?? first;
  const runs = Math.ceil(attempts / fleet.hosts);
  const beforeSeconds = processorSeconds([fleet.leader.pid]);
  await fleet.profile(last, async () => {
    for (let run = 1; run <= runs; run += 1) {
      if (!(await runOnce(fleet, first, last))) return;
    }
  });
  const usedMs = 1_000 * (processorSeconds([fleet.leader.pid]) - beforeSeconds);
  let recorded = 0;
  for (const job of jobs) recorded += await fleet.recorded(job);
  return { attemptMs: usedMs / Math.max(1, recorded), missing: jobs.length * runs * fleet.hosts - recorded };
}

/** The first attempts are slower, because their code isn't compiled yet. */
export async function warmUp(fleet: Fleet, attempts: number): Promise<void> {
  await fleet.save('warm-up', { runMs: 0, spreadMs: 100, maxLines: 300, failPercent: 2 });
  await measure(fleet, ['warm-up'], attempts);
}

export async function plainCost(fleet: Fleet, attempts: number): Promise<Cost> {
  await fleet.save('plain', usualWork(fleet));
  return measure(fleet, ['plain'], attempts);
}

/** Its attempts are short, so that they end at the same rate as those of the plain job. */
export async function rolloutCost(fleet: Fleet, attempts: number): Promise<Cost> {
  const work = { ...usualWork(fleet), runMs: ROLLOUT_HOSTS, spreadMs: ROLLOUT_HOSTS * 4 };
  await fleet.save('rollout', work, { schedule: '@manually', rollout: { at_once: ROLLOUT_HOSTS } });
  return measure(fleet, ['rollout'], attempts);
}

/** The parent never fails, because that would block the child on all hosts. Its cost is measured first, and subtracted. */
export async function childCost(fleet: Fleet, attempts: number): Promise<Cost> {
  for (const name of ['childless', 'parent']) await fleet.save(name, healthyWork(fleet));
  await fleet.save('child', usualWork(fleet), { after: { jobs: ['parent'] }, placement: 'parent' });
  const alone = await measure(fleet, ['childless'], attempts);
  const { attemptMs, missing } = await measure(fleet, ['parent', 'child'], attempts);
  const [parents, children] = [await fleet.recorded('parent'), await fleet.recorded('child')];
  const childrenMs = attemptMs * (parents + children) - alone.attemptMs * parents;
  return { attemptMs: childrenMs / Math.max(1, children), missing };
}
