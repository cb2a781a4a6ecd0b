import type { JobName, WallMs } from '../../../src/common/units.ts';
import { wallMs } from '../../../src/common/units.ts';
import type { DeliveryEnd } from '../../../src/notifications/outbox.ts';
import type { TableReader } from '../../../src/state/machine/overlay.ts';
import { toldKey } from '../../../src/state/problems/apply-told.ts';
import type { JobEvent } from '../../../src/state/problems/job-events.ts';
import type { ToldJob } from '../../../src/state/problems/records.ts';
import type { Listener } from './listeners.ts';
import { withTold } from './news.ts';

/** A job and one of its listeners. */
export interface Audience {
  readonly job: JobName;
  /** The permanent ID of the job. */
  readonly jobId: string;
  /** The team of the job. */
  readonly owner: string;
  readonly listener: Listener;
}

const keyOf = ({ jobId, listener }: Audience): string => toldKey({ jobId, recipient: listener.hash });

const noOrders = { failure: 0, missed: 0, late: 0, slow: 0, overdue: 0, deadline: 0, recovery: 0 } as const;

/** What each recipient knows about each job. The replicated state only gets what was delivered. */
export class ToldJobs {
  readonly #state: TableReader;
  /** What was delivered, but the state doesn't contain yet. */
  readonly #unsaved = new Map<string, ToldJob>();
  /** The events that are on their way, in the order in which they were sent. */
  readonly #sending = new Map<string, JobEvent[]>();

  constructor(state: TableReader) {
    this.#state = state;
  }

  delivered(audience: Audience): ToldJob {
    const { job, jobId, listener } = audience;
    const told = this.#latest(keyOf(audience));
    const blank = { sentMs: wallMs(0), orders: noOrders, failedMs: 0, failingSinceMs: 0, notRunMs: 0, knownAs: null };
    return { ...blank, ...told, job, jobId, recipient: listener.hash };
  }

  /** Another leader may have stored a later record. */
  #latest(key: string): ToldJob | undefined {
    const own = this.#unsaved.get(key);
    const stored = this.#state.get('toldJobs', key);
    if (own === undefined || stored === undefined) return own ?? stored;
    return stored.sentMs > own.sentMs ? stored : own;
  }

  /** Returns what the listener will know when the messages that are on their way have arrived. */
  expected(audience: Audience): ToldJob {
    const events = this.#sending.get(keyOf(audience)) ?? [];
    return events.reduce((told, event) => withTold(told, event, audience.listener), this.delivered(audience));
  }

  /** Must be called when a message about an event is sent. Returns the function that has to get the result. */
  send(audience: Audience, event: JobEvent): (end: DeliveryEnd, nowMs: WallMs) => void {
    const key = keyOf(audience);
    const events = this.#sending.get(key) ?? [];
    this.#sending.set(key, events);
    events.push(event);
    return (end, nowMs) => {
      events.splice(events.indexOf(event), 1);
      if (events.length === 0) this.#sending.delete(key);
      if (end === 'delivered') this.record(audience, [event], nowMs);
    };
  }

  record(audience: Audience, events: readonly JobEvent[], nowMs: WallMs): void {
    const before = this.delivered(audience);
    const after = events.reduce((told, event) => withTold(told, event, audience.listener), before);
    if (after === before) return;
    // The clock may have been set back, but the later record must replace the earlier one.
    const sentMs = wallMs(Math.max(nowMs, before.sentMs + 1));
    this.#unsaved.set(keyOf(audience), { ...after, sentMs });
  }

  /** Returns what has to be stored with the command `recordTold`. */
  unsaved(limit: number): readonly ToldJob[] {
    const records: ToldJob[] = [];
    for (const told of this.#unsaved.values()) {
      if (records.length === limit) break;
      records.push(told);
    }
    return records;
  }

  /** Must be called when the state contains these records. */
  saved(records: readonly ToldJob[]): void {
    for (const told of records) {
      const key = toldKey(told);
      if (this.#unsaved.get(key) === told) this.#unsaved.delete(key);
    }
  }
}
