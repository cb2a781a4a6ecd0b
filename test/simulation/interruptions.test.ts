import { describe, expect, it } from 'vitest';
import type { ExecutorCommand } from '../../actors/executor/protocol.ts';
import { type AttemptId, jobName } from '../../src/common/units.ts';
import { localRef } from '../../src/runtime/types.ts';
import { firstResultOf } from '../../src/state/runs/attempts/attempt-state.ts';
import { HandoverScene } from './support/handover-storm.ts';
import type { OneNode } from './support/one-node.ts';

interface Attempt {
  readonly scene: HandoverScene;
  readonly agent: OneNode;
  readonly id: string;
}

/** A way in which Carillon ends an attempt. */
interface Way {
  readonly name: string;
  readonly end: (attempt: Attempt) => void;
  /** The reason in the output. */
  readonly says: string;
  readonly needsKeeper?: true;
  /** A stop that somebody has requested isn't retried. */
  readonly isRequested?: true;
  readonly job?: object;
}

const untilEnded = ({ scene, agent, id }: Attempt): void =>
  void scene.fleet.simulation.runUntil(() => !agent.machine.isRunning(id), 400_000);

function requestStop({ scene, id }: Attempt): void {
  scene.fleet.request(scene.fleet.awaitLeader(), 'POST', `/v1/jobs/backup/executions/${id}/stop`);
}

const ways: readonly Way[] = [
  { name: 'the end of drain-timeout', says: 'its node shut down', end: ({ agent }) => agent.stop() },
  {
    name: 'a reboot or a second Ctrl-C',
    says: 'its node shut down',
    end: ({ agent }) => {
      agent.node.send(localRef<ExecutorCommand>('executor'), { type: 'windDown', hurries: true });
      agent.stop();
    },
  },
  { name: 'the end of its lease', says: 'lost contact', end: ({ scene, agent }) => scene.isolate(agent) },
  { name: 'a request', says: 'stopped by request', isRequested: true, end: requestStop },
  {
    name: 'a newer run',
    says: 'replaced by a newer run',
    isRequested: true,
    job: { concurrency: 'replace', schedule: '@every 10m' },
    end: ({ scene }) => scene.pass(600_000),
  },
  {
    name: 'a signal to its keeper',
    says: 'its keeper process was shut down',
    needsKeeper: true,
    end: ({ agent }) => agent.keepers?.terminateAll(1_000),
  },
  {
    name: 'the end of its lease after a crash',
    says: 'lost contact',
    needsKeeper: true,
    end: ({ agent }) => agent.crash(),
  },
  {
    name: 'a signal to its keeper after a handover',
    says: 'its keeper process was shut down',
    needsKeeper: true,
    end: ({ scene, agent }) => {
      scene.handOver(agent);
      agent.keepers?.terminateAll(1_000);
    },
  },
  {
    name: 'a shutdown after a handover',
    says: 'its node shut down',
    needsKeeper: true,
    end: ({ scene, agent }) => {
      scene.handOver(agent);
      scene.restart(agent);
      agent.stop();
    },
  },
];

function begin(hasKeepers: boolean, job: object = {}, runMs = 3_600_000): Attempt {
  const scene = new HandoverScene(1, { servers: 1, agents: 1, hasKeepers });
  const agent = scene.fleet.node('a1');
  const executor_config = { run_ms: String(runMs), polite: 'true' };
  const tags = { kind: 'agent:1' };
  scene.create('backup', { schedule: '@every 5m', concurrency: 'forbid', retries: 1, tags, executor_config, ...job });
  scene.create('verify', { schedule: '', parent_job: 'backup', tags });
  scene.fleet.simulation.runUntil(() => agent.machine.running.length > 0, 700_000);
  scene.pass(1_000);
  return { scene, agent, id: agent.machine.running[0] ?? expect.fail('the job must be running') };
}

/** Brings the agent back, and returns what is stored about the attempt. */
function recover({ scene, agent, id }: Attempt) {
  scene.pass(2_000);
  scene.fleet.simulation.network.mendAll();
  if (!agent.node.running) agent.node.start();
  scene.pass(30_000);
  const leader = scene.fleet.awaitLeader();
  const attempt = leader.read()?.attempt(jobName('backup'), id as AttemptId) ?? expect.fail('it must be stored');
  return { result: firstResultOf(attempt), shown: scene.get(`/v1/jobs/backup/executions/${id}`) };
}

describe.each([
  ['without a keeper', false],
  ['in a keeper', true],
])('a program %s that exits with 0 after TERM', { timeout: 120_000 }, (_, hasKeepers) => {
  it.each(ways.filter(({ needsKeeper }) => hasKeepers || !needsKeeper))('has failed after $name', (way) => {
    const attempt = begin(hasKeepers, way.job);
    way.end(attempt);
    untilEnded(attempt);
    const { result, shown } = recover(attempt);
    expect(result).toBe('failed');
    expect(shown).toContain(way.says);
    expect(attempt.agent.machine.begunOf('verify')).toEqual([]);
    const retries = attempt.agent.machine.begunOf('backup').filter((begun) => begun.attempt === 2);
    expect(retries).toHaveLength(way.isRequested ? 0 : 1);
  });
});

it('an attempt that has ended while its node was away keeps its result, although a stop follows', () => {
  const attempt = begin(true, {}, 30_000);
  attempt.scene.handOver(attempt.agent);
  untilEnded(attempt);
  requestStop(attempt);
  expect(recover(attempt).result).toBe('success');
});

it.each<[string, (agent: OneNode) => void]>([
  ['gets a signal', ({ keepers }) => keepers?.terminateAll(1_000)],
  ['is killed', ({ keepers }) => keepers?.killAll()],
])('an attempt that has ended during a handover succeeds once, although its keeper %s', (_, endKeeper) => {
  const attempt = begin(true, { on_lost: 'rerun' }, 30_000);
  const { scene, agent } = attempt;
  scene.handOver(agent);
  untilEnded(attempt);
  endKeeper(agent);
  expect(recover(attempt).result).toBe('success');
  expect(agent.machine.begun.map(({ jobName }) => jobName)).toEqual(['backup', 'verify']);
});
