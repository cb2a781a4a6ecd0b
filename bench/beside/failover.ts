import { setTimeout as pause } from 'node:timers/promises';
import type { Effort } from '../frame/effort.ts';
import type { Findings } from '../frame/reading.ts';
import { Scope } from '../frame/scope.ts';
import type { Experiment, Suite } from '../frame/suite.ts';
import { nextSecondMs } from '../lateness/rounds.ts';
import { Observer } from '../observer/observer.ts';
import type { SeenStart } from '../observer/protocol.ts';
import { Cluster } from '../support/cluster.ts';
import { openPool } from '../support/http.ts';
import { clientConnections, createJobs } from '../support/jobs.ts';
import { type Contender, type Lineup, Rounds } from './contenders.ts';
import { latenessEachSecond } from './each-second.ts';
import { eachSecondJob } from './launches.ts';

const secondMs = 1_000;

export const failoverBeside = (lineup: Lineup): Suite => ({
  name: 'failover',
  about: 'three servers whose leader is killed while jobs are due at every full second, observed from outside',
  async open(scope, effort) {
    return [killedLeader(scope, lineup, effort)];
  },
});

interface Gap {
  /** The longest time without a start. About one second if nothing happens. */
  readonly silenceMs: number;
  /** Number of due times without a start. */
  readonly missing: number;
}

export function killedLeader(scope: Scope, lineup: Lineup, effort: Effort): Experiment {
  const jobs = effort.amount(30, 3);
  return {
    type: 'experiment',
    name: `the leader of three servers is killed, with ${jobs} jobs each second`,
    async run(): Promise<Findings> {
      const rounds = await Rounds.run(lineup, 1, (one) => kill(scope.parentDirectory, one, jobs, effort.amount(6, 3)));
      return {
        readings: [
          ...rounds.readings('longest time without a start', 'ms', ({ silenceMs }) => silenceMs),
          ...rounds.readings('due times without a start', 'count', ({ missing }) => missing),
        ],
        curves: [],
      };
    },
  };
}

/** Starts new servers, which run for this number of seconds before and after the leader is killed. */
async function kill(directory: string, { program }: Contender, jobs: number, seconds: number): Promise<Gap> {
  const scope = new Scope(directory);
  try {
    const cluster = await Cluster.start(scope, 3, program);
    const leader = await cluster.leader();
    const observer = new Observer(scope, 0);
    const names = Array.from({ length: jobs }, (_, at) => `each-second-${at}`);
    const pool = openPool(scope, leader.url, clientConnections);
    await createJobs(
      pool,
      names.map((name) => eachSecondJob(observer, name)),
    );
    const fromMs = nextSecondMs(2 * secondMs);
    const untilMs = fromMs + 2 * seconds * secondMs;
    // Kills it between two seconds, when all due jobs have started, and the next ones aren't assigned yet.
    await pause(fromMs + (seconds - 0.5) * secondMs - Date.now());
    await leader.kill();
    await cluster.leader(leader);
    await pause(Math.max(0, untilMs + 2 * secondMs - Date.now()));
    const starts = await observer.hear();
    const lateness = latenessEachSecond(starts, { fromMs, untilMs });
    return { silenceMs: longestSilenceMs(starts, fromMs, untilMs), missing: jobs * 2 * seconds - lateness.length };
  } finally {
    await scope.close();
  }
}

function longestSilenceMs(starts: readonly SeenStart[], fromMs: number, untilMs: number): number {
  const times = starts.map(({ atMs }) => atMs).filter((atMs) => atMs >= fromMs && atMs < untilMs);
  const sorted = [fromMs, ...times.sort((a, b) => a - b), untilMs];
  return Math.max(...sorted.slice(1).map((atMs, at) => atMs - (sorted[at] ?? atMs)));
}
