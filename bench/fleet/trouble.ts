import { setTimeout as pause } from 'node:timers/promises';
import { call } from '../support/http.ts';
import { type Fleet, within } from './fleet.ts';
import { throttle } from './throttle.ts';

const JOB = 'troubled';
const STARVED_CORES = 0.2;
const RECOVERY_LIMIT_MS = 600_000;
/** Listing all attempts would itself take much of a starved server's time. */
const CHECK_MS = 5_000;

export interface Recovery {
  /** Hosts on which the job has no result, or whose recorded result isn't the one that they had. */
  readonly wrongResults: number;
  readonly doubledStarts: number;
  /** Attempts that were recorded as lost at first. */
  readonly lostAtFirst: number;
  readonly absentAgents: number;
  readonly reconnections: number;
  /** From the last end of an attempt until all results were recorded and all agents were back, or until the time limit. */
  readonly recoveryMs: number;
}

interface Attempt {
  readonly node_name: string;
  readonly state: string;
}

/** Starts the job, whose attempts end between `runMs` and twice that. */
async function begin(fleet: Fleet, runMs: number): Promise<void> {
  await fleet.save(JOB, { runMs, spreadMs: runMs, maxLines: 300, failPercent: 2 });
  await fleet.start(JOB);
}

async function countWrongResults({ leader, agents, hosts }: Fleet): Promise<number> {
  const attempts = await call<Attempt[]>(leader, `/v1/executions?job=${JOB}&_end=${2 * hosts}&output_size_limit=0`);
  const recorded = new Map(attempts.map(({ node_name, state }) => [node_name, state]));
  const right = agents
    .endsOf(JOB)
    .filter(({ agent, success }) => recorded.get(agent) === (success ? 'succeeded' : 'failed'));
  return hosts - new Set(right.map(({ agent }) => agent)).size;
}

async function awaitRecovery(fleet: Fleet): Promise<Recovery> {
  const { agents, hosts } = fleet;
  const isRecovered = async (): Promise<boolean> => {
    if (agents.endsOf(JOB).length < hosts || agents.disconnected.size > 0) return false;
    if ((await countWrongResults(fleet).catch(() => hosts)) === 0) return true;
    await pause(CHECK_MS);
    return false;
  };
  await fleet.profile(JOB, () => within(RECOVERY_LIMIT_MS, isRecovered));
  const starts = agents.startsOf(JOB);
  const recoveryMs =
    Date.now() - Math.max(...[...starts, ...agents.endsOf(JOB)].map(({ atMs }) => atMs), agents.beganAtMs);
  return {
    absentAgents: agents.disconnected.size,
    reconnections: agents.connectionCount - hosts,
    doubledStarts: starts.length - new Set(starts.map(({ agent }) => agent)).size,
    recoveryMs,
    wrongResults: await countWrongResults(fleet).catch(() => hosts),
    lostAtFirst: await lossesOf(fleet),
  };
}

async function lossesOf({ leader }: Fleet): Promise<number> {
  const metrics = await (await fetch(`${leader.url}/metrics`)).text();
  return Number(/^carillon_executions_given_up_total (\d+)$/m.exec(metrics)?.[1] ?? 0);
}

/** Runs `work` while each group of processes shares a fifth of a core. */
async function starved<Result>(groups: readonly (readonly number[])[], work: () => Promise<Result>): Promise<Result> {
  const ends = groups.map((pids) => throttle(pids, STARVED_CORES));
  try {
    return await work();
  } finally {
    for (const end of ends) end();
  }
}

/** `unitMs` is a minute, unless the benchmark is only tested. */
export type Trouble = (fleet: Fleet, unitMs: number) => Promise<Recovery>;

const runOnce: Trouble = async (fleet, unitMs) => {
  await begin(fleet, unitMs / 2);
  return awaitRecovery(fleet);
};

/** The attempts end while the network is broken, or soon afterwards. */
const runThroughBreak: Trouble = async (fleet, unitMs) => {
  await begin(fleet, (2 * unitMs) / 3);
  await within(unitMs, () => fleet.agents.startsOf(JOB).length >= fleet.hosts);
  fleet.agents.setNetwork('broken');
  await pause(unitMs);
  fleet.agents.setNetwork('working');
  return awaitRecovery(fleet);
};

export const troubles: readonly { readonly name: string; readonly cause: Trouble }[] = [
  { name: 'starved', cause: (fleet, unitMs) => starved([[fleet.leader.pid]], () => runOnce(fleet, unitMs)) },
  { name: 'network', cause: runThroughBreak },
  {
    // Both at once, and the agents are starved too.
    name: 'starved-network',
    cause: (fleet, unitMs) => starved([[fleet.leader.pid], fleet.agents.pids], () => runThroughBreak(fleet, unitMs)),
  },
];
