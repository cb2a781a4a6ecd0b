import { type MonoMs, monoMs } from '../../../src/common/units.ts';
import type { Context } from '../../../src/runtime/types.ts';
import type { Etcd, EtcdSpace } from './port.ts';

const MINUTE_MS = 60_000;
/** Growth is measured over this time. */
const WINDOW_MS = 30 * MINUTE_MS;
/**
 * With the settings that the documentation recommends, a compaction frees space at least every 10 minutes. If no space
 * was freed for this time, the database will probably grow further.
 */
const MIN_WINDOW_MS = 15 * MINUTE_MS;
/** Below this part of the quota, growth is normal: etcd has not compacted anything yet. */
const NORMAL_PART = 0.25;
const NEARLY_FULL_PART = 0.8;
const SOON_MS = 6 * 60 * MINUTE_MS;

/** Predicts from measurements when etcd's database will reach its quota. */
export class SpaceForecast {
  #measured: { readonly atMs: number; readonly usedBytes: number; readonly inUseBytes: number }[] = [];

  /**
   * Returns the number of minutes until etcd is full. Infinity if it is nearly full but isn't growing. Null if no
   * warning is needed.
   */
  add({ usedBytes, inUseBytes, quotaBytes }: EtcdSpace, atMs: number): number | null {
    // A compaction frees pages, and a defragmentation shrinks the file. The growth has to be measured again after both.
    const last = this.#measured.at(-1) ?? { usedBytes: 0, inUseBytes: 0 };
    const isSmaller = inUseBytes < last.inUseBytes || usedBytes < last.usedBytes;
    this.#measured = isSmaller ? [] : this.#measured.filter((one) => one.atMs >= atMs - WINDOW_MS);
    this.#measured.push({ atMs, usedBytes, inUseBytes });
    const [first = { atMs, usedBytes }] = this.#measured;
    const durationMs = atMs - first.atMs;
    const isNearlyFull = usedBytes >= NEARLY_FULL_PART * quotaBytes;
    if (quotaBytes <= 0 || usedBytes < NORMAL_PART * quotaBytes) return null;
    if (durationMs < MIN_WINDOW_MS) return isNearlyFull ? Number.POSITIVE_INFINITY : null;
    const leftMs = ((quotaBytes - usedBytes) * durationMs) / (usedBytes - first.usedBytes);
    return isNearlyFull || leftMs < SOON_MS ? Math.max(0, Math.round(leftMs / MINUTE_MS)) : null;
  }
}

/** Warns before etcd is full, because no jobs can start when it is. Only the leader measures. */
export class SpaceMonitor {
  static readonly timer = 'space';
  readonly #context: Pick<Context<never>, 'arm' | 'monoNow' | 'log' | 'enter'>;
  readonly #etcd: Etcd;
  readonly #isLeader: () => boolean;
  #forecast = new SpaceForecast();
  #silentUntil: MonoMs = monoMs(0);

  constructor(context: Pick<Context<never>, 'arm' | 'monoNow' | 'log' | 'enter'>, etcd: Etcd, isLeader: () => boolean) {
    this.#context = context;
    this.#etcd = etcd;
    this.#isLeader = isLeader;
    this.#arm();
  }

  timerFired(): void {
    this.#arm();
    if (!this.#isLeader()) {
      this.#forecast = new SpaceForecast();
      return;
    }
    // `space` is null if etcd serves its metrics at another address, or is unreachable.
    // An unreachable etcd is reported elsewhere.
    this.#etcd.measureSpace((space) => this.#context.enter(() => space !== null && this.#measured(space)));
  }

  #arm(): void {
    this.#context.arm(SpaceMonitor.timer, monoMs(this.#context.monoNow() + MINUTE_MS));
  }

  #measured(space: EtcdSpace): void {
    const now = this.#context.monoNow();
    const minutes = this.#forecast.add(space, now);
    if (minutes === null || now < this.#silentUntil) return;
    this.#silentUntil = monoMs(now + 60 * MINUTE_MS);
    this.#context.log.warn(
      'ETCD IS FILLING UP. When it reaches its quota, no jobs can start, and nothing can be changed. Start etcd with a shorter --auto-compaction-retention or a larger --quota-backend-bytes',
      { ...space, ...(Number.isFinite(minutes) ? { fullInMinutes: minutes } : {}) },
    );
  }
}
