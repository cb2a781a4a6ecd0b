import { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { jobName } from '../../../src/common/units.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { watchCommitted } from './committed-log.ts';
import { Fleet } from './fleet.ts';
import type { OneNode } from './one-node.ts';
import type { Entries } from './replica.ts';
import { judgeRuns } from './run-judge.ts';

const AGENTS = 5;
const STOP_AFTER = 2;
const RETRIES = 1;
const RUN_MS = 1_500;

/** Creates the job through the leader. */
function createJob(fleet: Fleet, name: string, second: number, atOnce: number, fails: boolean): void {
  const config = { run_ms: String(RUN_MS), ...(fails ? { fail: 'exit status 1' } : {}) };
  const job = {
    name,
    schedule: `${second} * * * * *`,
    tags: { kind: 'agent' },
    rollout: { at_once: atOnce, stop_after: STOP_AFTER },
    catchup: { policy: 'all', window: '50s' },
    retries: RETRIES,
    retry: { interval: '2s' },
    executor: 'simulated',
    executor_config: config,
  };
  const end = fleet.request(fleet.awaitLeader(30_000), 'POST', '/v1/jobs', JSON.stringify(job));
  assert(end.type === 'answered' && end.answer.status === 201, `the job ${name} must be created`);
}

/** Checks at each start that a rollout doesn't run on more nodes at the same time than it allows. */
function watchConcurrency(fleet: Fleet, atOnce: number): void {
  const running = new Map<string, { readonly job: string; readonly machine: OneNode['machine'] }>();
  for (const { machine } of fleet.all) {
    machine.onBegin = ({ jobName: job, executionId }) => {
      for (const [id, other] of running) if (!other.machine.isRunning(id)) running.delete(id);
      running.set(executionId, { job, machine });
      const count = [...running.values()].filter((other) => other.job === job).length;
      assert(count <= atOnce, `${count} nodes run the rollout ${job} at the same time, not ${atOnce}`);
    };
  }
}

function judge(executions: readonly AttemptRecord[], atOnce: number, fails: boolean): void {
  const runs = new Map<number, AttemptRecord[]>();
  for (const attempt of executions) {
    const { scheduledAtMs } = attempt;
    runs.set(scheduledAtMs, [...(runs.get(scheduledAtMs) ?? []), attempt]);
  }
  assert(runs.size > 0, 'the rollout must have run');
  for (const [atMs, ofRun] of runs) {
    const nodes = new Set(ofRun.map(({ node }) => node));
    const attempts = new Set(ofRun.map(({ node, attempt }) => `${node} ${attempt}`));
    assert(attempts.size === ofRun.length, `the run at ${atMs} started twice on a node`);
    const failed = ofRun.filter((one) => firstResultOf(one) !== 'success').length;
    if (!fails && failed < STOP_AFTER)
      assert(nodes.size === AGENTS, `the run at ${atMs} took place on ${nodes.size} nodes, not ${AGENTS}`);
    if (fails)
      assert(
        nodes.size >= STOP_AFTER && nodes.size < STOP_AFTER + atOnce,
        `the run at ${atMs} started on ${nodes.size} nodes, although each fails`,
      );
  }
}

/** Two rollouts, one of which fails on each node in all attempts, while leaders crash and an agent is offline at their due time. */
export function stormOfRollouts(seed: number): Entries {
  const random = new Prng(seed);
  const fleet = new Fleet(seed, { servers: 3, agents: AGENTS });
  const { simulation } = fleet;
  const entries = watchCommitted(fleet.servers);
  fleet.awaitLeader();
  simulation.runFor(2_000);
  const atOnce = random.between(1, 3);
  watchConcurrency(fleet, atOnce);
  createJob(fleet, 'healthy', 20, atOnce, false);
  createJob(fleet, 'broken', 25, atOnce, true);
  const crash = (victim: OneNode | null, awayMs: number): void => {
    if (victim === null) return;
    victim.crash();
    simulation.after(awayMs, () => victim.node.start());
  };
  // The agent is detected as offline before the jobs are due, and returns when the other nodes are done.
  simulation.after(1_000, () => crash(fleet.node('a1'), random.between(25_000, 40_000)));
  simulation.after(random.between(14_000, 30_000), () => crash(fleet.leader(), random.between(500, 4_000)));
  simulation.runFor(55_000);
  const reader = fleet.awaitLeader(30_000).read();
  assert(reader !== null, 'the state of the leader must be readable');
  judge(reader.attemptsOfJob(jobName('healthy')), atOnce, false);
  judge(reader.attemptsOfJob(jobName('broken')), atOnce, true);
  judgeRuns(entries);
  return entries;
}
