import { earliestOf, type MonoMs, monoMs } from '../../../src/common/units.ts';
import type { EtcdEffect } from './io.ts';
import { etcdLimits } from './limits.ts';
import type { EtcdOutcome } from './port.ts';

/**
 * A server stops leading after this share of its lease, because clocks run at different speeds and responses take time.
 */
const USED_SHARE = 0.8;
/**
 * The lease is renewed after this share of its time, even if the previous renewal has had no response yet. So a leader
 * doesn't lose its leadership because of a single lost response.
 */
const RENEWED_SHARE = 0.2;

/**
 * The lease of this server. When it ends, etcd deletes the server's keys. This server counts the time from when it
 * requested the lease, so by its own clock, the lease ends before it ends in etcd.
 */
export class Session {
  readonly #ttlSeconds: number;
  #lease: string | null = null;
  #grantAskedAt: MonoMs | null = null;
  #countsFrom: MonoMs = monoMs(0);
  #nextAt: MonoMs = monoMs(0);

  constructor(ttlSeconds: number) {
    this.#ttlSeconds = ttlSeconds;
  }

  /** The lease of this server in etcd. Null if there is none or it has ended. */
  get lease(): string | null {
    return this.#lease;
  }

  isAlive(now: MonoMs): boolean {
    return this.#lease !== null && now < this.#until;
  }

  get #until(): number {
    return this.#countsFrom + this.#ttlSeconds * 1_000 * USED_SHARE;
  }

  advance(now: MonoMs, out: EtcdEffect[]): void {
    if (now < this.#nextAt || this.#grantAskedAt !== null) return;
    if (this.#lease === null) {
      this.#grantAskedAt = now;
      out.push({ type: 'grant', ttlSeconds: this.#ttlSeconds });
      return;
    }
    this.#nextAt = monoMs(now + this.#ttlSeconds * 1_000 * RENEWED_SHARE);
    out.push({ type: 'renew', lease: this.#lease, askedAt: now });
  }

  nextDeadline(now: MonoMs): MonoMs | null {
    const next = this.#grantAskedAt === null ? this.#nextAt : null;
    return earliestOf([next, this.isAlive(now) ? monoMs(this.#until) : null]);
  }

  granted(outcome: EtcdOutcome<{ readonly lease: string }>, now: MonoMs): void {
    if (outcome.type === 'done') {
      this.#lease = outcome.reply.lease;
      this.#countsFrom = this.#grantAskedAt ?? now;
    }
    this.#grantAskedAt = null;
    this.#nextAt = monoMs(now + etcdLimits.etcdRetryMs);
  }

  renewed(askedAt: MonoMs, outcome: EtcdOutcome<{ readonly ttlSeconds: number }>, now: MonoMs): void {
    // Ignores late responses about an earlier lease.
    if (outcome.type !== 'done' || askedAt < this.#countsFrom) return;
    if (outcome.reply.ttlSeconds > 0) this.#countsFrom = askedAt;
    else {
      this.#lease = null;
      this.#nextAt = now;
    }
  }
}
