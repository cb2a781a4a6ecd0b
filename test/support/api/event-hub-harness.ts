import { EventHub } from '../../../actors/api/server/events/event-hub.ts';
import { type EventFilter, topicBits } from '../../../actors/api/server/events/event-texts.ts';
import { type AttemptId, jobName, logIndex, nodeName, wallMs } from '../../../src/common/units.ts';
import { type EventId, encodeChanges, parseId } from '../../../src/state/machine/change-messages.ts';
import type { Change } from '../../../src/state/machine/changes.ts';
import { because } from '../../../src/state/runs/reasons/reasons.ts';
import { FakeSocket, type Message } from './fake-socket.ts';

export const NOW = Date.UTC(2026, 10, 21, 12);
export const ALL: EventFilter = { bits: 63, job: null };
export const OTHERS: EventFilter = { bits: ALL.bits & ~topicBits.output, job: null };
export const OUTPUT: EventFilter = { bits: topicBits.output, job: null };

export const deleted = (name: string): Change => ({ type: 'jobDeleted', name: jobName(name) });
export const big = (name: string, bytes: number): Change => ({
  type: 'launchNoted',
  note: {
    job: jobName(name),
    kind: 'skipped',
    fromMs: wallMs(NOW),
    toMs: wallMs(NOW),
    count: 1,
    result: 'skipped',
    reason: because('refused', 'x'.repeat(bytes)),
  },
});

export const idOf = (message: Message | undefined): EventId => {
  const id = parseId(message?.id ?? '');
  if (id === null) throw new Error('the message has no valid ID');
  return id;
};

/** An event hub that receives its events from the test. */
export class EventHubHarness {
  nowMs = NOW;
  /** Each time the hub starts or ends its subscription to the output of jobs, it adds true or false. */
  readonly wanted: boolean[] = [];
  readonly hub: EventHub;
  /** Index of the last log entry that was applied. */
  index: number;
  readonly #timers = new Set<{ readonly atMs: number; readonly turn: () => void }>();

  constructor(nowMs = NOW, index = 10) {
    this.nowMs = nowMs;
    this.index = index;
    this.hub = new EventHub({
      nowMs: () => wallMs(this.nowMs),
      output: {
        wanted: (isWanted) => this.wanted.push(isWanted),
        after: (delayMs, turn) => {
          const timer = { atMs: this.nowMs + delayMs, turn };
          this.#timers.add(timer);
          return () => this.#timers.delete(timer);
        },
      },
    });
    this.hub.following(logIndex(index));
  }

  listen(from: EventId | null = null, filter = OTHERS): FakeSocket {
    const listener = this.hub.connect(filter, from);
    if (listener === null) throw new Error('too many clients');
    return new FakeSocket(listener);
  }

  /** Reports one batch of changes to the hub. */
  change(...changes: readonly Change[]): void {
    const index = logIndex(this.index + 1);
    this.hub.changed(logIndex(this.index), index, encodeChanges(changes, [{ index, end: changes.length }]));
    this.index += 1;
    this.pump();
  }

  output(offset: number, text: string, name = 'a'): void {
    this.hub.output({
      id: `1-${name}` as AttemptId,
      job: jobName(name),
      node: nodeName('n0'),
      offset,
      chunk: new TextEncoder().encode(text),
    });
    this.pump();
  }

  pump(): void {
    while (this.hub.pump());
  }

  advance(byMs: number): void {
    this.nowMs += byMs;
    for (const timer of [...this.#timers]) {
      if (timer.atMs > this.nowMs || !this.#timers.delete(timer)) continue;
      timer.turn();
    }
  }
}
