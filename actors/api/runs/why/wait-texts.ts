import type { NodeName } from '../../../../src/common/units.ts';
import { hostOf } from '../../../../src/state/runs/calls/hosts.ts';
import { awaitsNode } from '../../../../src/state/runs/launch/launch-rules.ts';
import type { LateStartCause, UnplacedWork } from '../../../../src/state/runs/records.ts';
import { findPlannedWait } from '../../../../src/state/runs/timing/held-work.ts';
import { LocalTimes } from '../../../../src/state/schedules/local-time.ts';
import { describeHold } from '../wait-reasons.ts';
import type { FactKind, Situation } from './situation.ts';

/** Texts that say what a run is waiting for, or has waited for. Each of them is the end of a sentence. */
interface WaitText {
  readonly kind: FactKind;
  readonly present: (situation: Situation) => string;
  readonly past: (situation: Situation) => string;
}

const MAX_NAMED_NODES = 5;

/** Names some nodes, such as `web1, web2 and 3 more`. */
export function listNodes(nodes: readonly NodeName[]): string {
  const more = nodes.length - MAX_NAMED_NODES;
  return `${nodes.slice(0, MAX_NAMED_NODES).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** Names the offline nodes that still have to run the job. Null if there are none. */
function describeAwaitedNodes({ waiting, offline }: Situation): string | null {
  const awaited = new Set(
    waiting.flatMap(({ node, waits }) => (waits === null && node !== null && offline.has(node) ? [node] : [])),
  );
  if (awaited.size === 0) return null;
  return `waiting for ${listNodes([...awaited])}, which ${awaited.size === 1 ? 'is' : 'are'} offline`;
}

/** A queued run has no node for its first milliseconds, even if one is idle. */
function describeUnplaced({ waiting, nowMs }: Situation): string {
  const isNew = waiting.every((work) => work.reason === 'start' && !work.isHeld && !awaitsNode(work, nowMs));
  return isNew ? 'the leader is checking whether it can start' : 'waiting for a node';
}

/** Names the setting that limits the number of concurrent attempts of the job. */
function limitOfJob({ definition }: Situation): string {
  const { maxExecutions = null, rollout = null } = definition?.job ?? {};
  return rollout !== null && rollout.atOnce < (maxExecutions ?? Number.POSITIVE_INFINITY)
    ? `rollout.at_once: ${rollout.atOncePercent == null ? rollout.atOnce : `${rollout.atOncePercent}%`}`
    : `max_executions: ${maxExecutions ?? '?'}`;
}

function calledHost({ waiting, definition }: Situation): string {
  const awaited = waiting.find(({ waits }) => waits?.for === 'connection')?.waits?.name;
  return awaited ?? (definition && hostOf(definition.job)) ?? 'its host';
}

const orAtRate = (rate: string | undefined): string => (rate === undefined ? '' : `, or at its rate of ${rate}`);

export const waitTexts: Readonly<Record<LateStartCause, WaitText>> = {
  queue: {
    kind: 'overlap',
    present: () => 'waiting for the previous run to end',
    past: () => 'it waited for the previous run to end',
  },
  replace: {
    kind: 'overlap',
    present: () => 'waiting until the previous run has stopped',
    past: () => 'it waited until the previous run had stopped',
  },
  job: {
    kind: 'limit',
    present: (situation) => `too many attempts of the job are running (${limitOfJob(situation)})`,
    past: (situation) => `too many attempts of the job were running (${limitOfJob(situation)})`,
  },
  pool: {
    kind: 'limit',
    present: ({ definition, poolRate }) => `the pool ${definition?.job.pool ?? ''} is full${orAtRate(poolRate)}`,
    past: ({ definition, poolRate }) => `the pool ${definition?.job.pool ?? ''} was full${orAtRate(poolRate)}`,
  },
  node: {
    kind: 'limit',
    present: () => 'its node is busy starting other runs, or has reached its limit of concurrent attempts',
    past: () => 'its node was busy starting other runs, or had reached its limit of concurrent attempts',
  },
  connection: {
    kind: 'limit',
    present: (situation) =>
      situation.hold !== undefined
        ? `waiting for ${describeHold(situation.hold)}`
        : `waiting for a connection to ${calledHost(situation)} (--http-connections-per-host)`,
    past: (situation) =>
      `it waited for a connection to ${calledHost(situation)} (--http-connections-per-host, or Retry-After)`,
  },
  burst: {
    kind: 'limit',
    present: () => 'many jobs are due at the same time',
    past: () => 'many jobs were due at the same time',
  },
  nodes: {
    kind: 'nodes',
    present: (situation) => describeAwaitedNodes(situation) ?? situation.nodeProblem ?? describeUnplaced(situation),
    past: () => 'no node could run it earlier',
  },
  launch: {
    kind: 'leader',
    present: () => 'waiting for a leader',
    past: () => 'the servers started it late, after an outage or under high load',
  },
};

/** Says what an attempt is waiting for. */
export function describeWait(
  work: UnplacedWork,
  situation: Situation,
): { readonly kind: FactKind; readonly text: string } {
  const until = new LocalTimes(situation.times.zone, situation.nowMs).at(work.dueAtMs);
  switch (findPlannedWait(work, situation.nowMs)) {
    case 'hours':
      return { kind: 'period', text: `waiting for the hours of the job, which open at ${until}` };
    case 'spread':
      return { kind: 'limit', text: `the nodes were held back together, and this one has its turn at ${until}` };
    case 'turn':
      return { kind: 'overlap', text: 'waiting for the end of an earlier cycle of the job, or of the steps after it' };
    case 'pause':
      return { kind: 'pause', text: 'waiting for the end of a pause, which has begun since the request' };
    case null: {
      const { kind, present } = waitTexts[work.waits?.for ?? 'nodes'];
      return { kind, text: present(situation) };
    }
  }
}
