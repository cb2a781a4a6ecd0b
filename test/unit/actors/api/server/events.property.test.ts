import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { limits } from '../../../../../actors/api/server/events/event-hub.ts';
import {
  type EventFilter,
  isWanted,
  type Topic,
  topicBits,
} from '../../../../../actors/api/server/events/event-texts.ts';
import { jobName, logIndex, nodeName } from '../../../../../src/common/units.ts';
import { compareIds, type EventId, parseId } from '../../../../../src/state/machine/change-messages.ts';
import { ALL, deleted, EventHubHarness } from '../../../../support/api/event-hub-harness.ts';
import type { FakeSocket, Message } from '../../../../support/api/fake-socket.ts';

// Such low limits that the buffers drop events in each run, and that sending them takes many turns.
const small = {
  maxRetainedEvents: 7,
  maxSerializedEventBytes: 300,
  maxRetainedOutputEvents: 5,
  maxRetainedOutputEventBytes: 2_000,
  eventsPerVisit: 2,
  eventsPerTurn: 5,
} satisfies Partial<Record<keyof typeof limits, number>>;
const usual = { ...limits };
beforeAll(() => Object.assign(limits, small));
afterAll(() => Object.assign(limits, usual));

interface Missed {
  readonly from: EventId;
  readonly to: EventId;
  readonly topics: readonly string[] | null;
}

const idIn = (text: unknown): EventId => {
  const id = parseId(String(text));
  if (id === null) throw new Error(`not an event ID: ${String(text)}`);
  return id;
};

const isEvent = ({ topic }: Message): boolean => topic !== undefined;
const bitOf = ({ topic }: Message): number => topicBits[topic as Topic];

/** A client that follows the rules in docs/api/events.md. */
class Client {
  readonly filter: EventFilter;
  readonly heard: Message[] = [];
  readonly missed: Missed[] = [];
  readonly #told: EventHubHarness;
  #socket: FakeSocket | null = null;
  /** The ID of the last event. The client resumes from it when it reconnects. */
  #last: EventId | null = null;
  /** The ID from which the client received events when it connected for the first time. */
  began: EventId | null = null;

  constructor(told: EventHubHarness, filter: EventFilter) {
    this.#told = told;
    this.filter = filter;
  }

  come(): void {
    this.#socket ??= this.#told.listen(this.#last, this.filter);
    this.take();
  }

  leave(): void {
    this.take();
    this.#socket?.leave();
    this.#socket = null;
  }

  pause(room: number): void {
    this.#socket?.pause(room);
  }

  read(): void {
    this.#socket?.read();
    this.take();
  }

  take(): void {
    for (const message of this.#socket?.take() ?? []) {
      if (isEvent(message)) this.heard.push(message);
      if (message.type !== 'missed' || isEvent(message)) {
        this.#last = idIn(message.id);
        this.began ??= this.#last;
        continue;
      }
      const topics = (message.topics as string[] | undefined) ?? null;
      const to = idIn(message.to);
      this.missed.push({ from: idIn(message.from), to, topics });
      if (topics === null) this.#last = to;
    }
  }

  wasToldMissed(event: Message): boolean {
    const id = idIn(event.id);
    return this.missed.some(
      ({ from, to, topics }) =>
        compareIds(from, id) < 0 && compareIds(id, to) <= 0 && (topics === null || topics.includes(event.topic ?? '')),
    );
  }
}

type Act = (told: EventHubHarness, clients: readonly Client[], at: number) => void;

const names = ['a', 'b', 'c'];
const nameAt = (at: number): string => names[at % names.length] ?? 'a';

const happening: fc.Arbitrary<Act> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.constantFrom(1, 50, 900).map(
      (bytes): Act =>
        (told, _, at) =>
          told.output(at, 'x'.repeat(bytes), nameAt(at)),
    ),
  },
  {
    weight: 6,
    arbitrary: fc.nat(3).map(
      (count): Act =>
        (told) =>
          told.change(...names.slice(0, count).map(deleted)),
    ),
  },
  { weight: 2, arbitrary: fc.constant<Act>((told, _, at) => told.hub.leadership(nodeName(`n${at}`), true)) },
  { weight: 1, arbitrary: fc.constant<Act>((told) => told.hub.outputInterrupted()) },
  {
    weight: 1,
    arbitrary: fc.constant<Act>((told) => {
      told.index += 5;
      told.hub.following(logIndex(told.index));
    }),
  },
);
const doing: fc.Arbitrary<Act> = fc.tuple(fc.constantFrom('come', 'leave', 'pause', 'read'), fc.nat(9), fc.nat(3)).map(
  ([what, which, room]): Act =>
    (_, clients) => {
      const client = clients[which % clients.length];
      if (what === 'come') {
        client?.come();
        if (room === 0) client?.pause(0);
      } else if (what === 'leave') client?.leave();
      else if (what === 'pause') client?.pause(room);
      else client?.read();
    },
);

const filter: fc.Arbitrary<EventFilter> = fc.record({
  bits: fc.integer({ min: 1, max: 63 }),
  job: fc.option(fc.constantFrom(...names).map(jobName)),
});

describe('events sent to clients', () => {
  it('arrive once and in order after any interruption, unless they are reported as missed', () => {
    let missed = 0;
    let partlyMissed = 0;
    fc.assert(
      fc.property(
        fc.array(filter, { minLength: 2, maxLength: 6 }),
        fc.array(fc.oneof(happening, doing), { minLength: 40, maxLength: 120 }),
        (filters, acts) => {
          const told = new EventHubHarness();
          // This client never stops reading, so it receives all events.
          const all = new Client(told, ALL);
          all.come();
          const clients = filters.map((each) => new Client(told, each));
          for (const client of clients) client.come();
          for (const [at, act] of acts.entries()) {
            act(told, clients, at);
            told.pump();
            all.take();
          }
          for (const client of clients) {
            client.come();
            client.read();
            told.pump();
            client.take();
            const ids = client.heard.map(({ id }) => idIn(id));
            expect(ids.every((id, at) => at === 0 || compareIds(ids[at - 1] ?? id, id) < 0)).toBe(true);
            const due = all.heard.filter(
              (event) =>
                client.began !== null &&
                compareIds(idIn(event.id), client.began) > 0 &&
                isWanted(client.filter, bitOf(event), event.job === undefined ? null : jobName(String(event.job))),
            );
            expect(client.heard).toEqual(due.filter((event) => !client.wasToldMissed(event)));
            missed += client.missed.filter(({ topics }) => topics === null).length;
            partlyMissed += client.missed.filter(({ topics }) => topics !== null).length;
          }
        },
      ),
      { numRuns: 300 },
    );
    expect([missed > 100, partlyMissed > 100]).toEqual([true, true]);
  });
});
