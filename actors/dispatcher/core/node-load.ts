import { assert } from '../../../src/common/assert.ts';
import type { MonoMs } from '../../../src/common/units.ts';
import type { OpenAttempt } from './types.ts';

/** Calls and other attempts are counted separately, so that neither kind has to wait for the other. */
export type StartKind = 'call' | 'other';

export const startKindOf = (host: string | undefined): StartKind => (host === undefined ? 'other' : 'call');

interface HostLoad {
  /** Calls that were handed over and haven't ended. */
  calls: number;
  /** The recent duration of a call. */
  durationMs: number;
  measuredAtMs: number;
}

/** After this time, the duration of earlier calls says nothing about the next ones. */
const MEASUREMENT_MS = 10_000;
/** A new duration has this weight in the average. */
const SMOOTHING = 1 / 8;
/** With more hosts than this, those without calls are forgotten. */
const REMEMBERED_HOSTS = 64;

/** What a node has been handed, including proposals that aren't committed yet. */
export class NodeLoad {
  readonly #starting: Record<StartKind, number> = { call: 0, other: 0 };
  readonly #hosts = new Map<string, HostLoad>();

  /** Number of attempts whose start the node hasn't acknowledged. */
  starting(kind: StartKind): number {
    return this.#starting[kind];
  }

  callsTo(host: string): number {
    return this.#hosts.get(host)?.calls ?? 0;
  }

  /** Null if no call to this host has ended recently. */
  callDurationMs(host: string, nowMs: MonoMs): number | null {
    const load = this.#hosts.get(host);
    return load === undefined || nowMs - load.measuredAtMs > MEASUREMENT_MS ? null : load.durationMs;
  }

  /** Adds or removes an attempt that is in this phase. */
  count(host: string | undefined, phase: OpenAttempt['phase'], by: 1 | -1): void {
    if (phase === 'starting') this.#starting[startKindOf(host)] += by;
    if (host === undefined || phase === 'ending') return;
    const load = this.#hosts.get(host) ?? { calls: 0, durationMs: 0, measuredAtMs: Number.NEGATIVE_INFINITY };
    load.calls += by;
    assert(load.calls >= 0, 'only a call that was counted can end');
    if (load.calls === 0 && this.#hosts.size > REMEMBERED_HOSTS) this.#hosts.delete(host);
    else this.#hosts.set(host, load);
  }

  /** Must be called while the call is still counted. */
  callEnded(host: string, durationMs: number, nowMs: MonoMs): void {
    const load = this.#hosts.get(host);
    if (load === undefined) return;
    const beforeMs = this.callDurationMs(host, nowMs) ?? durationMs;
    load.durationMs = beforeMs + (durationMs - beforeMs) * SMOOTHING;
    load.measuredAtMs = nowMs;
  }
}
