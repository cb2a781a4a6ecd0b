import { type WallMs, wallMs } from '../src/common/units.ts';
import type { AgentConfig } from '../src/config/agent-config.ts';
import type { RunningNode } from '../src/runtime/threads/node.ts';
import { localRef } from '../src/runtime/types.ts';
import { nodeLimits } from '../src/state/nodes/limits.ts';
import { storeShutdownWait } from '../src/store/shutdown-wait.ts';
import type { ExecutorCommand } from './executor/protocol.ts';
import type { LogCommand } from './log/protocol.ts';

const LOOK_MS = 100;
/** How long jobs may still run when the host shuts down. Short jobs end by themselves within this time. */
const POWER_OFF_WAIT_MS = 10_000;
/** How long a shutdown during the start waits until the executor has taken over the jobs of older keepers. */
const EXECUTOR_WAIT_MS = 60_000;

type Config = Pick<AgentConfig, 'server' | 'dataDirectory' | 'drainTimeoutMs' | 'stopGraceMs'>;

/** Stops a node. Its actors only stop when its jobs have ended, so that the API answers until then. */
export class Shutdown {
  readonly #node: RunningNode;
  readonly #config: Config;
  #hasBegun = false;
  #handoverFromMs: WallMs | null = null;
  /** True while keepers of an earlier process may have jobs that the executor hasn't taken over yet. */
  #awaitsExecutor: boolean;
  /** A shutdown that was requested during this time. */
  #postponed: (() => void) | null = null;

  constructor(node: RunningNode, config: Config, hasOlderKeepers: boolean) {
    this.#node = node;
    this.#config = config;
    this.#awaitsExecutor = hasOlderKeepers;
  }

  /** Whether all jobs must end, unlike in a handover. */
  get isWanted(): boolean {
    return this.#hasBegun;
  }

  get running(): number {
    return this.#node.metrics.readGauges().get('executions_running') ?? 0;
  }

  /** `isAnnounced`: whether the caller tells the user which jobs the node waits for. */
  begin({ isAnnounced = false } = {}): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    if (!this.#awaitsExecutor) this.#drain(isAnnounced);
    else {
      this.#postponed = () => this.#drain(isAnnounced);
      const giveUp = (): void => {
        if (this.#awaitsExecutor) this.hurry();
      };
      setTimeout(giveUp, Math.min(this.#config.drainTimeoutMs, EXECUTOR_WAIT_MS)).unref();
    }
  }

  /** Must be called when the executor has started or restarted. */
  executorReady(): void {
    const postponed = this.#postponed;
    this.#awaitsExecutor = false;
    this.#postponed = null;
    postponed?.();
    this.#requestHandover();
  }

  #drain(isAnnounced: boolean): void {
    const { server, dataDirectory, drainTimeoutMs, stopGraceMs } = this.#config;
    if (server) this.#node.send(localRef<LogCommand>('log'), { type: 'handOver' });
    if (this.running === 0 || !(server || isAnnounced)) {
      this.#node.stop(0);
      return;
    }
    const fromMs = this.#handoverFromMs ?? wallMs(Date.now());
    // The executor ends the jobs by then, unless it has been restarted, and no longer knows of the shutdown.
    const latestMs = performance.now() + drainTimeoutMs + stopGraceMs;
    this.#node.send(localRef<ExecutorCommand>('executor'), {
      type: 'windDown',
      hurries: false,
      isLogged: !isAnnounced,
    });
    const timer = setInterval(() => {
      if (this.running > 0 && performance.now() < latestMs) return;
      clearInterval(timer);
      if (server) storeShutdownWait(dataDirectory, { fromMs, untilMs: wallMs(Date.now()) });
      this.#node.stop(0);
    }, LOOK_MS);
    timer.unref();
  }

  /** Lets the jobs in keepers continue. The executor then stops the node. A later `begin` waits for all jobs instead. */
  handOver(): void {
    if (this.#hasBegun || this.#handoverFromMs !== null) return;
    this.#handoverFromMs = wallMs(Date.now());
    if (this.#config.server) this.#node.send(localRef<LogCommand>('log'), { type: 'handOver' });
    this.#requestHandover();
  }

  /** Does nothing unless a handover has begun. */
  #requestHandover(): void {
    if (this.#handoverFromMs !== null && !this.#hasBegun)
      this.#node.send(localRef<ExecutorCommand>('executor'), { type: 'handOver' });
  }

  /** Called when the actors have ended. After a handover, the runs of the announced absence still start. */
  ended(): void {
    const fromMs = this.#handoverFromMs;
    if (fromMs === null || this.#hasBegun || !this.#config.server) return;
    storeShutdownWait(this.#config.dataDirectory, { fromMs, untilMs: wallMs(Date.now() + nodeLimits.handoverMs) });
  }

  /** Only waits briefly, because the other services of the host are already stopping. */
  beforePowerOff(): void {
    this.#node.log.info(
      `the host is shutting down, so running jobs are stopped in ${POWER_OFF_WAIT_MS / 1_000} seconds`,
    );
    this.begin();
    setTimeout(() => this.hurry(), POWER_OFF_WAIT_MS).unref();
  }

  /** Stops the running jobs. Those that the executor hasn't taken over are stopped when the actors have ended. */
  hurry(): void {
    if (this.#awaitsExecutor) this.#node.stop(0);
    this.#node.send(localRef<ExecutorCommand>('executor'), { type: 'windDown', hurries: true });
  }
}
