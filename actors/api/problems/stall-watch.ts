import { type MonoMs, monoMs } from '../../../src/common/units.ts';
import type { MetricsSource } from '../../../src/runtime/counters.ts';
import type { Context } from '../../../src/runtime/types.ts';
import type { ClusterView } from '../nodes/cluster-view.ts';
import type { ActiveWork, HeldRun } from '../runs/running.ts';

/**
 * Time for which the leader may leave a due job waiting. It is longer than an election, restarts of its actors, and the
 * launches that are due after an outage.
 */
const STALL_MS = 60_000;

/** Names of metrics. The first one is set by this class, and the others by the scheduler and the runtime. */
const STALLED = 'launches_stalled';
const OVERLOADED = 'scheduler_due_held';
const ACTORS_DOWN = 'runtime_actors_down';

interface Sources {
  readonly context: Pick<Context<never>, 'gauge' | 'log' | 'monoNow'>;
  readonly cluster: Pick<ClusterView, 'isLeader'>;
  readonly activeWork: Pick<ActiveWork, 'held'>;
  readonly metrics: MetricsSource;
}

/**
 * Detects that this server is the leader, but doesn't launch jobs that are due, whatever the reason is. Servers that
 * are not the leader launch nothing, and a leader with too many due jobs is only busy.
 */
export class StallWatch {
  readonly #sources: Sources;
  /** The launch that has been waiting for the longest time, and since when this is the case. */
  #oldest: { readonly run: HeldRun; readonly sinceMs: MonoMs } | null = null;
  #isStalled = false;

  constructor(sources: Sources) {
    this.#sources = sources;
    this.#set(false);
  }

  /** Must be called every second. */
  look(): void {
    const { cluster, activeWork } = this.#sources;
    if (cluster.isLeader()) activeWork.held(null, ([run]) => this.#compare(run));
    else this.#compare(undefined);
  }

  #compare(run: HeldRun | undefined): void {
    const { context, metrics } = this.#sources;
    const nowMs = context.monoNow();
    const before = this.#oldest;
    if (run === undefined || metrics.readGauges().get(OVERLOADED) === 1) this.#oldest = null;
    else if (before?.run.job !== run.job || before.run.dueAtMs !== run.dueAtMs) this.#oldest = { run, sinceMs: nowMs };
    const isStalled = this.#oldest !== null && nowMs >= monoMs(this.#oldest.sinceMs + STALL_MS);
    if (isStalled === this.#isStalled) return;
    this.#set(isStalled);
    if (isStalled)
      context.log.error('THIS SERVER IS THE LEADER, BUT DOES NOT START JOBS THAT ARE DUE', { job: run?.job ?? '' });
    else context.log.info('due jobs start again');
  }

  #set(isStalled: boolean): void {
    this.#isStalled = isStalled;
    this.#sources.context.gauge(STALLED, isStalled ? 1 : 0);
  }
}

/** Returns why this node can't do its work, although its API responds. Null if it can. */
export function findImpairment(metrics: MetricsSource): string | null {
  const gauges = metrics.readGauges();
  if ((gauges.get(ACTORS_DOWN) ?? 0) > 0) return 'A part of this server has failed and is being restarted.';
  if (gauges.get(STALLED) === 1)
    return 'This server is the leader, but does not start jobs that are due: see its log, and restart it.';
  return null;
}
