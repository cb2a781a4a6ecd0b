import { mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism, loadavg, tmpdir } from 'node:os';
import path from 'node:path';
import { runLimits } from '../../../../src/state/runs/limits.ts';
import { Observer } from '../../../support/observer/observer.ts';
import type { NodeProcess } from '../../../support/processes/node-process.ts';
import { memoryMiBOf } from './heavy.ts';
import { Helper } from './helper.ts';
import { type ClientPlan, connectClients } from './overload-clients.ts';
import { createDueJobs, createJob, type Lateness, watchDueJobs } from './punctuality.ts';

/** The load for which the API is designed. Other loads are multiples of it. */
export const rated = { getsPerSecond: 1_000, createsPerSecond: 100 } as const;

/**
 * The requirements. With ten times the rated load and 10,000 WebSockets, the 99th percentile of the start delays may be
 * at most `mostRatio` times as high as without any load. With a higher load, the node must reject requests before
 * launches are affected: all jobs must start, and none more than `mostMs` late. Later starts would be listed as late by
 * the node.
 */
const required = { times: 10, webSockets: 10_000, mostRatio: 2, mostMs: runLimits.lateStartThresholdMs } as const;
/**
 * A load only counts if at least this share of its requests was answered or rejected. Some may still be pending at the
 * end.
 */
const deliveredShare = 0.95;

export interface OverloadOptions extends ClientPlan {
  readonly times: readonly number[];
  readonly seconds: number;
  readonly duePerSecond: number;
  /**
   * Continues with a load until the node has rejected some requests. On a busy machine, sending enough requests may
   * take long.
   */
  readonly untilRefused?: boolean;
}

export interface Phase {
  readonly what: string;
  /** The load as a multiple of the rated load. */
  readonly times: number;
  readonly lateness: Lateness;
  /** Number of requests and responses, by method and status. */
  readonly counts: Readonly<Record<string, number>>;
  readonly seconds: number;
  readonly memoryMiB: number;
  readonly loadAverage: number;
}

/** Number of jobs that clients read, and whose events they receive. */
const readJobs = 100;
/** Interval at which each of these jobs runs. This produces events, and only ten additional starts per second. */
const readJobEverySeconds = 10;
const warmUpSeconds = 10;

/**
 * Measures how late jobs start: first without any load, and then with all clients connected and each multiple of the
 * rated load.
 */
export async function measureOverload(
  node: NodeProcess,
  options: OverloadOptions,
  told: (phase: Phase, unloaded: Phase) => void,
): Promise<readonly Phase[]> {
  const folder = mkdtempSync(path.join(tmpdir(), 'carillon-load-'));
  const observer = new Observer(folder);
  const phases: Phase[] = [];
  const tell = (phase: Phase): void => {
    phases.push(phase);
    told(phase, phases[0] ?? phase);
  };
  const jobNames = Array.from({ length: readJobs }, (_, at) => `read-${at}`);
  let clients: Helper | null = null;
  try {
    for (const [at, name] of jobNames.entries()) {
      const schedule = `${at % readJobEverySeconds}/${readJobEverySeconds} * * * * *`;
      const config = { command: 'true' };
      await createJob(node, JSON.stringify({ name, schedule, executor: 'shell', executor_config: config }));
    }
    // The first jobs after a node has started are late. If they were the baseline, every load would look good.
    const warmUp = { ...options, seconds: Math.min(options.seconds, warmUpSeconds) };
    await measurePhase(node, observer, warmUp, { what: 'warm-up', times: 0, jobNames });
    tell(await measurePhase(node, observer, options, { what: 'unloaded', times: 0, jobNames }));
    clients = await connectClients(node, options, { jobNames, folder });
    tell(await measurePhase(node, observer, options, { what: 'clients only', times: 0, jobNames }));
    for (const times of options.times) {
      const what = `${times} x the rated load`;
      tell(await measurePhase(node, observer, options, { what, times, jobNames }));
    }
    const counts = await clients.end<Record<string, number>>();
    const afterwards = await measurePhase(node, observer, options, { what: 'afterwards', times: 0, jobNames });
    tell({ ...afterwards, counts });
    return phases;
  } finally {
    clients?.dispose();
    observer.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

export interface Comparison {
  /** A text for people, with the verdict and its reasons. */
  readonly text: string;
  /**
   * Whether the requirement is met. Null if there is no requirement for this load, or if the actual load was too low.
   */
  readonly isMet: boolean | null;
}

/**
 * Compares the start delays with those without any load. The result only contains a verdict if the load is at least as
 * high as in the requirements.
 */
export function compareLateness(
  { times, lateness, counts }: Pick<Phase, 'times' | 'lateness' | 'counts'>,
  unloaded: Pick<Phase, 'lateness' | 'loadAverage'>,
  { webSockets }: Pick<OverloadOptions, 'webSockets'>,
): Comparison {
  const ratio = lateness.p99Ms / unloaded.lateness.p99Ms;
  const compared = `p99 is ${ratio.toFixed(2)} x the unloaded one`;
  if (times < required.times || webSockets < required.webSockets) return { text: compared, isMet: null };
  const isBeyond = times > required.times;
  const refused = sumOf(counts, / (?:429|503)$/);
  const delivered = sumOf(counts, / \d{3}$/) / sumOf(counts, / sent$/);
  // Above the required load, the node is expected to reject requests. If it has done so, the load was high enough.
  if (delivered < deliveredShare && !(isBeyond && refused > 0)) {
    const share = `${(delivered * 100).toFixed(0)} % of the load was answered${isBeyond ? ', and nothing' : ' or'} refused`;
    return { text: `${compared}; no verdict: only ${share}`, isMet: null };
  }
  const [bound, isInTime] = isBeyond
    ? [`and the latest start at most ${required.mostMs} ms late`, lateness.mostMs <= required.mostMs]
    : [`at most ${required.mostRatio} x`, ratio <= required.mostRatio];
  const isMet = isInTime && lateness.started === lateness.due;
  const shed = refused > 0 ? `${refused} requests were refused` : 'all was answered, and nothing refused';
  const verdict = `${compared}, ${bound} required: ${isMet ? 'met' : 'missed'}${isBeyond ? `, ${shed}` : ''}`;
  // If the machine was busy before, jobs start late even without this load, and the clients get too little CPU time to
  // send all requests.
  const isBusy = unloaded.loadAverage > availableParallelism();
  return { text: isBusy ? `${verdict}, which says little: the machine was busy before` : verdict, isMet };
}

const sumOf = (counts: Phase['counts'], what: RegExp): number =>
  Object.entries(counts).reduce((total, [name, count]) => total + (what.test(name) ? count : 0), 0);

interface PhasePlan {
  readonly what: string;
  readonly times: number;
  readonly jobNames: readonly string[];
}

async function measurePhase(
  node: NodeProcess,
  observer: Observer,
  { duePerSecond: perSecond, seconds, untilRefused = false }: OverloadOptions,
  { what, times, jobNames }: PhasePlan,
): Promise<Phase> {
  const jobs = await createDueJobs(node, observer, { perSecond, seconds });
  const { getsPerSecond, createsPerSecond } = rated;
  const load =
    times === 0
      ? null
      : new Helper('open-loop', {
          port: node.httpPort,
          getsPerSecond: getsPerSecond * times,
          createsPerSecond: createsPerSecond * times,
          jobNames,
        });
  try {
    await load?.untilReady();
    const lateness = await watchDueJobs(jobs, observer);
    if (untilRefused) await load?.untilRefused();
    const memoryMiB = memoryMiBOf(node.pid);
    const said = load === null ? { seconds, counts: {} } : await load.end<Pick<Phase, 'seconds' | 'counts'>>();
    return { what, times, lateness, ...said, memoryMiB, loadAverage: loadavg()[0] ?? Number.NaN };
  } finally {
    load?.dispose();
  }
}
