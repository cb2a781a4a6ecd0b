import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { earlyAtMostMs, latenessEachSecond } from '../beside/each-second.ts';
import { eachSecondJob, httpJob } from '../beside/launches.ts';
import { pauseUntil } from '../beside/three-servers.ts';
import type { Scope } from '../frame/scope.ts';
import { Observer } from '../observer/observer.ts';
import { Cluster } from '../support/cluster.ts';
import { ask, openPool } from '../support/http.ts';
import { clientConnections, createJobs, type JobBody } from '../support/jobs.ts';
import type { NodeProcess } from '../support/node-process.ts';
import { anonymousMegabytes, processorSeconds, untilQuiet } from '../support/processes.ts';
import { Application } from './application.ts';
import { countSucceeded, customerName, saveDueSoon } from './daily-jobs.ts';
import { profiled, saveProfiles } from './profiles.ts';
import type { Behaviour, Calls } from './protocol.ts';
import type { System } from './systems.ts';

const secondMs = 1_000;
const pollMs = 250;
/** No more calls are expected after this time without one. It is longer than the default timeout of a call. */
const silenceMs = 35_000;
/** The leader is killed at this time after the due time, or earlier if this share of the jobs has called. */
const kill = { afterMs: 4_000, share: 0.25 };
/** How much longer than estimated saving the jobs may take, in each attempt. */
const savingMargins = [1.2, 3, 8];
const unrelatedShellJob = 'unrelated-shell';

/** Jobs that are due at the same instant, and the circumstances. */
export interface Burst {
  readonly jobs: number;
  /** How the application responds to HTTP jobs. `shell` means shell jobs instead. */
  readonly work: Behaviour | 'shell';
  readonly connectionsPerHost?: number;
  readonly poolSize?: number;
  readonly poolRate?: string;
  readonly retries?: number;
  /** Default: 1. */
  readonly servers?: number;
  /** Whether the leader is killed during the burst. */
  readonly killsLeader?: boolean;
  /** Ends the measurement at this time after the due time, even if calls still arrive. */
  readonly maxDurationMs?: number;
}

/** What happened in a burst. Times count from the due time. */
export interface Outcome {
  readonly jobs: number;
  readonly called: number;
  readonly calledTwice: number;
  readonly refusedCalls: number;
  readonly succeeded: number;
  /** Without any call, this and the next time are the duration of the measurement. */
  readonly firstCallMs: number;
  readonly lastCallMs: number;
  /** The longest delay of an HTTP job for another application, or of a shell job, which are both due each second. */
  readonly unrelatedDelayMs: number;
  readonly cpuMs: number;
  readonly peakMegabytes: number;
  /** The mean size of a server's data directory afterwards. */
  readonly diskMegabytes: number;
}

/** Measures a burst on new servers. `profiles` is the folder for CPU profiles, or null for none. */
export async function measureBurst(
  suiteScope: Scope,
  system: System,
  burst: Burst,
  profiles: string | null,
): Promise<Outcome> {
  for (const margin of savingMargins) {
    const outcome = await suiteScope.within((scope) => attempt(scope, system, burst, profiles, margin));
    if (outcome !== null) return outcome;
  }
  throw new Error(`${system.name} could not save ${burst.jobs} jobs before they were due`);
}

/** Returns null if the jobs weren't saved in time. */
async function attempt(
  scope: Scope,
  system: System,
  burst: Burst,
  profiles: string | null,
  margin: number,
): Promise<Outcome | null> {
  const rawProfiles = scope.makeDirectory();
  const program = profiles === null ? system.program : profiled(system.program, rawProfiles);
  const flags = burst.connectionsPerHost ? [`--http-connections-per-host=${burst.connectionsPerHost}`] : [];
  const receivers = await Receivers.start(scope, burst);
  const cluster = await Cluster.start(scope, burst.servers ?? 1, program, flags);
  const leader = await cluster.leader();
  const pool = openPool(scope, leader.url, clientConnections);
  if (burst.poolSize !== undefined) {
    const body = JSON.stringify({ size: burst.poolSize, rate: burst.poolRate });
    await ask(pool, { method: 'PUT', path: '/v1/pools/customers', body, status: 200 });
  }
  await createJobs(pool, receivers.unrelatedJobs());
  const dueMs = await saveDueSoon(pool, receivers.jobs(), margin);
  if (dueMs === null) {
    await cluster.stop();
    return null;
  }

  const { pids } = cluster;
  await pauseUntil(dueMs - pollMs);
  const cpuSecondsBefore = processorSeconds(pids);
  let peakMegabytes = 0;
  const memoryWatch = setInterval(() => {
    peakMegabytes = Math.max(peakMegabytes, anonymousMegabytes(pids));
  }, 2 * pollMs);
  scope.defer(() => clearInterval(memoryWatch));
  const killed = burst.killsLeader ? leader : null;
  await untilCallsEnd(receivers, burst, dueMs, killed);
  await untilQuiet(pids);
  const endMs = Date.now();
  const cpuMs = (processorSeconds(pids) - cpuSecondsBefore) * secondMs;
  clearInterval(memoryWatch);

  const calls = await receivers.calls();
  const survivors = cluster.servers.filter((server) => server !== killed);
  const succeeded = await countSucceeded(openPool(scope, (await cluster.leader(killed)).url, 1));
  receivers.application.stop();
  await Promise.all(survivors.map((server) => (profiles === null ? server.kill() : server.stop())));
  if (profiles !== null) saveProfiles(rawProfiles, join(profiles, `${system.key}-${burst.jobs}`), dueMs, endMs);
  return {
    jobs: burst.jobs,
    called: calls.jobs,
    calledTwice: calls.repeatedJobs,
    refusedCalls: calls.refused,
    succeeded,
    firstCallMs: (calls.firstAtMs ?? endMs) - dueMs,
    lastCallMs: (calls.lastAtMs ?? endMs) - dueMs,
    unrelatedDelayMs: Math.max(
      longestDelayMs(calls.unrelatedAtMs, dueMs, endMs),
      longestDelayMs(receivers.unrelatedShellAtMs, dueMs, endMs),
    ),
    cpuMs,
    peakMegabytes,
    diskMegabytes: cluster.diskBytes / cluster.servers.length / 1e6,
  };
}

/** What the jobs call: the application, and the observer of shell jobs. */
class Receivers {
  readonly application: Application;
  readonly unrelatedShellAtMs: number[] = [];
  readonly #observer: Observer;
  readonly #burst: Burst;
  readonly #shellStarts = new Map<string, number>();
  #firstShellAtMs: number | null = null;
  #lastShellAtMs: number | null = null;

  private constructor(application: Application, observer: Observer, burst: Burst) {
    this.application = application;
    this.#observer = observer;
    this.#burst = burst;
  }

  static async start(scope: Scope, burst: Burst): Promise<Receivers> {
    const application = await Application.start(scope, burst.work === 'shell' ? 'instant' : burst.work);
    return new Receivers(application, new Observer(scope, 0), burst);
  }

  jobs(): readonly JobBody[] {
    const { jobs, work, poolSize, retries } = this.#burst;
    return Array.from({ length: jobs }, (_, index) => {
      const name = customerName(index);
      const job = work === 'shell' ? eachSecondJob(this.#observer, name) : httpJob(this.application, name);
      return { ...job, retries, ...(poolSize !== undefined && { pool: 'customers' }) };
    });
  }

  unrelatedJobs(): readonly JobBody[] {
    return [
      httpJob({ urlOf: () => this.application.unrelatedUrl }, 'unrelated-http'),
      eachSecondJob(this.#observer, unrelatedShellJob),
    ];
  }

  /** The start of a shell job counts as a call. */
  async calls(): Promise<Calls> {
    for (const { job, atMs } of await this.#observer.hear()) {
      if (job === unrelatedShellJob) this.unrelatedShellAtMs.push(atMs);
      else this.#countShellStart(job, atMs);
    }
    const calls = await this.application.calls();
    if (this.#burst.work !== 'shell') return calls;
    return {
      jobs: this.#shellStarts.size,
      repeatedJobs: [...this.#shellStarts.values()].filter((count) => count > 1).length,
      refused: 0,
      firstAtMs: this.#firstShellAtMs,
      lastAtMs: this.#lastShellAtMs,
      unrelatedAtMs: calls.unrelatedAtMs,
    };
  }

  #countShellStart(job: string, atMs: number): void {
    this.#shellStarts.set(job, (this.#shellStarts.get(job) ?? 0) + 1);
    this.#firstShellAtMs ??= atMs;
    this.#lastShellAtMs = atMs;
  }
}

async function untilCallsEnd(
  receivers: Receivers,
  burst: Burst,
  dueMs: number,
  victim: NodeProcess | null,
): Promise<void> {
  let toKill = victim;
  for (;;) {
    // Short intervals until the kill, because a small burst is over quickly.
    await pause(toKill === null ? pollMs : pollMs / 10);
    const calls = await receivers.calls();
    const elapsedMs = Date.now() - dueMs;
    if (toKill !== null && (elapsedMs >= kill.afterMs || calls.jobs >= burst.jobs * kill.share)) {
      await toKill.kill();
      toKill = null;
    }
    if (calls.jobs === burst.jobs) return;
    if (elapsedMs > (burst.maxDurationMs ?? Number.POSITIVE_INFINITY)) return;
    if (Date.now() - (calls.lastAtMs ?? dueMs) > silenceMs) return;
  }
}

/** Returns the longest delay of a job that is due each second. A due time without a start lasts until the next start. */
function longestDelayMs(startsAtMs: readonly number[], fromMs: number, untilMs: number): number {
  const starts = startsAtMs.map((atMs) => ({ job: '', dueMs: 0, atMs }));
  const delays = latenessEachSecond(starts, { fromMs, untilMs });
  for (let dueMs = fromMs; dueMs < untilMs; dueMs += secondMs) {
    const nextMs = startsAtMs.find((atMs) => atMs >= dueMs - earlyAtMostMs) ?? untilMs;
    delays.push(nextMs - dueMs);
  }
  return Math.max(0, ...delays);
}
