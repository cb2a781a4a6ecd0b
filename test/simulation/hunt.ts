import { writeFileSync } from 'node:fs';
import { it } from 'vitest';
import { assert } from '../../src/common/assert.ts';
import type { SimulatedNode } from './host/node.ts';
import { drawScenario } from './model/generator.ts';
import { findContradictions } from './model/judge.ts';
import { type Scenario, savedScenarios } from './model/scenario.ts';
import { ourFault } from './support/disk-faults.ts';
import { complaining, stormOfEtcd } from './support/etcd-storm.ts';
import { FleetStorm } from './support/fleet-storm.ts';
import { stormOfHandovers } from './support/handover-storm.ts';
import { stormOfMembership } from './support/membership-storm.ts';
import { stormOfPauses } from './support/pause-storm.ts';
import { stormOfRaft } from './support/raft-storm.ts';
import { stormOfReruns } from './support/rerun-storm.ts';
import { stormOfResults } from './support/result-storm.ts';
import { stormOfRollback } from './support/rollback-storm.ts';
import { stormOfRollouts } from './support/rollout-storm.ts';
import { stormOfSnapshots } from './support/snapshot-storm.ts';
import { Storm } from './support/storm.ts';

/**
 * The result of this test, which runs chaos tests until a checker detects a problem or the CPU time is used up.
 * `npm run campaign sim-mutants` runs it on a copy of the sources in which one decision was changed.
 */
interface Hunt {
  /** The problem that a checker has detected. Null if there is none. */
  readonly failure: Failure | null;
  /**
   * The first problem that the product itself has detected. This doesn't prove that the checkers work, so the test
   * continues with the next seed.
   */
  readonly ownFailure: Failure | null;
  readonly seeds: number;
  /** CPU time until the problem was detected, or until the test gave up. */
  readonly cpuSeconds: number;
  /** The seed that was running when this was written. Null if the test is complete. */
  readonly unended: number | null;
}

interface Failure {
  readonly seed: number;
  readonly message: string;
}

type Found = Failure & { readonly isOwn: boolean };

/**
 * The chaos test to run: `fleet` for servers and agents, `outbound` for servers and outbound agents, a key of
 * `clusterStorms`, or anything else for a single node. `raft` and `membership` only run the core of the actor, `etcd` runs servers with their logs in one etcd, and
 * `snapshots` three servers, one of which needs snapshots.
 */
const STORM = process.env.HUNT_STORM;
const SCENARIO = process.env.HUNT_SCENARIO;

const { HUNT_REPORT: reportFile, HUNT_SEED: firstSeed = '1', HUNT_CPU_SECONDS: cpuSeconds = '60' } = process.env;

/** CPU usage at the start of the test, so that loading and compiling the sources doesn't count. */
const begunWith = process.cpuUsage();

function cpuSecondsUsed(): number {
  const { user, system } = process.cpuUsage(begunWith);
  return (user + system) / 1_000_000;
}

/** Whether the chaos test itself has caused this error: by a simulated fault, a hung thread, or a normal stop. */
const isOfStorm = (text: string): boolean => text.includes(ourFault) || /(killed|stopped by the test)$/.test(text);

/**
 * Whether a checker has thrown this error. Checkers also run inside of actors, which then fail, so the innermost source
 * file in the stack trace decides. Simulated disks and clocks count as checkers. An error without a stack trace comes
 * from the product.
 */
function isOfJudge(text: string): boolean {
  const places = [...text.matchAll(/^ +at .*?\/((?:src|actors|test)\/[^:]+\.ts):\d+/gm)].map(([, file = '']) => file);
  const thrower = places.find((file) => file !== 'src/common/assert.ts') ?? '';
  return /^(test|src\/runtime\/simulation)\//.test(thrower);
}

/**
 * Returns the errors of actors and requests, and the reasons why the node stopped, except those that the chaos test has
 * caused.
 */
function complaintsOf({ events, logLines }: SimulatedNode): string[] {
  const ends = events.flatMap((event) => {
    if (event.type === 'actorFailed') return [event.error];
    return event.type === 'nodeStopping' ? [event.message] : [];
  });
  const requests = logLines.filter(({ message }) => message.startsWith('internal error while handling a request'));
  return [...ends, ...requests.map(({ fields }) => String(fields?.error))].filter((text) => !isOfStorm(text));
}

/** Seed 0 stands for the saved scenario that the patch names, or else for all of them. */
function scenariosOf(seed: number): readonly Scenario[] {
  if (seed !== 0) return [drawScenario(seed)];
  const chosen = [...savedScenarios()].filter(([file]) => SCENARIO === undefined || file === SCENARIO);
  return chosen.map(([, scenario]) => scenario);
}

/** Chaos tests that create their own cluster. `HUNT_STORM` selects one of them for each patch. */
const clusterStorms: Readonly<Record<string, (seed: number) => unknown>> = {
  raft: (seed) => stormOfRaft(seed, 1 + (seed % 5)),
  membership: stormOfMembership,
  rollback: stormOfRollback,
  pause: stormOfPauses,
  handover: stormOfHandovers,
  rerun: stormOfReruns,
  rollout: stormOfRollouts,
  result: stormOfResults,
  etcd: stormOfEtcd,
  snapshots: stormOfSnapshots,
  async model(seed) {
    for (const scenario of scenariosOf(seed)) {
      const [found] = await findContradictions(scenario);
      if (found !== undefined) throw new Error(`${found.rule}: ${found.details}`);
    }
  },
};

/**
 * Runs one of the `clusterStorms`. Here, too, problems that the product itself has detected don't prove that the
 * checkers work.
 */
async function clusterFailureOf(storm: (seed: number) => unknown, seed: number): Promise<Found | null> {
  try {
    await storm(seed);
    return null;
  } catch (error) {
    const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
    return { seed, message, isOwn: !isOfJudge(message) || message.includes(complaining) };
  }
}

function failureOf(seed: number): Found | null {
  const hasOutbound = STORM === 'outbound';
  const storm = STORM === 'fleet' || hasOutbound ? new FleetStorm(seed, { hasOutbound }) : new Storm(seed);
  try {
    storm.run();
    return null;
  } catch (error) {
    const thrown = error instanceof Error ? (error.stack ?? error.message) : String(error);
    const nodes = storm instanceof Storm ? [storm.simulation.node('n0')] : storm.fleet.all.map(({ node }) => node);
    // The last step damages the state, so the product has to report errors. There can't be earlier errors, because the
    // chaos test would have failed before.
    const complaints = thrown.includes('damageState') ? [] : nodes.flatMap(complaintsOf);
    const own = [...complaints, thrown].find((text) => !isOfJudge(text));
    // An error that a checker has thrown inside of an actor is more useful than the message that an actor has failed.
    return { seed, message: own ?? complaints[0] ?? thrown, isOwn: own !== undefined };
  }
}

/** The seed that has detected the change before, if there is one, and then all others. */
function* seedsToTry(): Generator<number> {
  const known = SCENARIO !== undefined ? '0' : process.env.HUNT_KNOWN_SEED;
  if (known !== undefined) yield Number(known);
  for (let seed = Number(firstSeed); ; seed += 1) if (String(seed) !== known) yield seed;
}

it('a simulation detects the mutated code', { timeout: 24 * 3_600_000 }, async () => {
  let seeds = 0;
  let found: Failure | null = null;
  let ownFailure: Failure | null = null;
  const report = (unended: number | null): void => {
    assert(reportFile !== undefined, 'HUNT_REPORT must be the file for the result');
    const hunt: Hunt = { failure: found, ownFailure, seeds, cpuSeconds: cpuSecondsUsed(), unended };
    writeFileSync(reportFile, JSON.stringify(hunt));
  };
  for (const seed of seedsToTry()) {
    report(seed);
    const storm = clusterStorms[STORM ?? ''];
    const failure = storm === undefined ? failureOf(seed) : await clusterFailureOf(storm, seed);
    if (failure?.isOwn === true) ownFailure ??= failure;
    else found = failure;
    seeds += 1;
    if (found !== null || cpuSecondsUsed() >= Number(cpuSeconds)) break;
  }
  report(null);
});
