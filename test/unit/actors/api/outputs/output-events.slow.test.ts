import { beforeEach, describe, expect, it } from 'vitest';
import { limits } from '../../../../../actors/api/server/events/event-hub.ts';
import type { EventFilter } from '../../../../../actors/api/server/events/event-texts.ts';
import { jobName } from '../../../../../src/common/units.ts';
import { compareIds, type EventId, formatId } from '../../../../../src/state/machine/change-messages.ts';
import { outputLimits } from '../../../../../src/state/outputs/limits.ts';
import {
  ALL,
  big,
  deleted,
  EventHubHarness,
  idOf,
  NOW,
  OTHERS,
  OUTPUT,
} from '../../../../support/api/event-hub-harness.ts';
import type { FakeSocket, Message } from '../../../../support/api/fake-socket.ts';

let told: EventHubHarness;
let socket: FakeSocket;

beforeEach(() => {
  told = new EventHubHarness();
  socket = told.listen(null, ALL);
});

/** Returns the messages that a client receives immediately when it resumes from an event ID. */
function resumed(from: EventId, filter: EventFilter = ALL): Message[] {
  const back = told.listen(from, filter);
  told.pump();
  return back.take();
}

/** Writes so much output that the oldest output events are dropped. Returns the number of events. */
function flood(): number {
  const count = Math.ceil((limits.maxRetainedOutputEventBytes * 2) / outputLimits.liveOutputBytes);
  for (let at = 0; at < count; at += 1)
    told.output(at * outputLimits.liveOutputBytes, 'x'.repeat(outputLimits.liveOutputBytes));
  return count;
}

/** Makes so many large changes that the oldest other events are dropped. */
function storm(): void {
  for (let at = 0; at < 20; at += 1) told.change(big(`b${at}`, limits.maxRetainedEventBytes / 10));
}

describe('output events', () => {
  it('contain the written text, its offset and its length in bytes', () => {
    const others = told.listen();
    told.change(deleted('a'));
    told.output(6, 'é\xff');
    told.output(10, 'x', 'b');
    expect(told.listen(null, OUTPUT).kinds()).toEqual(['listening']);
    expect(socket.take()).toMatchObject([
      { type: 'listening' },
      { id: '11.1', topic: 'job' },
      {
        id: `11.${NOW}000`,
        topic: 'output',
        type: 'chunk',
        job: 'a',
        execution: '1-a',
        node: 'n0',
        offset: 6,
        bytes: 4,
      },
      { id: `11.${NOW}001`, job: 'b', offset: 10, text: 'x' },
    ]);
    expect(others.kinds()).toEqual(['listening', 'job deleted']);
  });

  it('keep their order relative to other events, whichever event ID a client resumes from', () => {
    for (let at = 0; at < 20; at += 1) {
      told.output(at, 'x');
      if (at % 3 === 0) told.change(deleted(`a${at}`), deleted(`b${at}`));
      if (at % 4 === 0) told.hub.leadership(null, at % 8 === 0);
      told.output(at, 'y', 'b');
    }
    const [listening, ...all] = socket.take();
    expect(all).toHaveLength(40 + 14 + 5);
    const ids = all.map(idOf);
    expect(ids).toEqual(ids.toSorted(compareIds));
    for (const [at, message] of [listening, ...all].entries()) {
      const [again, ...rest] = resumed(idOf(message));
      expect(again).toEqual({ type: 'listening', id: message?.id });
      expect(rest).toEqual(all.slice(at));
      const isOfB = ({ job, topic }: Message) => topic === 'output' && job === 'b';
      expect(resumed(idOf(message), { ...OUTPUT, job: jobName('b') }).slice(1)).toEqual(all.slice(at).filter(isOfB));
    }
  });

  it('reach a slow client later, complete and in order', () => {
    const slow = told.listen(null, ALL);
    slow.pause(2);
    for (let at = 0; at < 10; at += 1) {
      told.output(at, 'x');
      told.change(deleted(`a${at}`));
    }
    expect(slow.messages).toHaveLength(3);
    slow.read();
    told.pump();
    expect(slow.take().slice(1)).toEqual(socket.take().slice(1));
  });

  it('never evict other events from the buffer', () => {
    told.change(deleted('first'));
    const from = idOf(socket.take().at(-1));
    told.change(deleted('second'));
    const count = flood();
    told.change(deleted('third'));
    expect(socket.take()).toHaveLength(count + 2);
    expect(told.hub.keptBytes.output).toBeLessThanOrEqual(limits.maxRetainedOutputEventBytes);
    const [missed, listening, second, ...rest] = resumed(from);
    expect(missed).toEqual({ type: 'missed', from: formatId(from), to: expect.any(String), topics: ['output'] });
    expect(listening).toEqual({ type: 'listening', id: formatId(from) });
    expect(second).toMatchObject({ type: 'deleted', job: 'second' });
    expect(rest.at(-1)).toMatchObject({ type: 'deleted', job: 'third' });
    const [next] = rest;
    expect([next?.topic, idOf(next).ordinal]).toEqual([
      'output',
      idOf({ ...next, id: `${missed?.to}` } as Message).ordinal + 1,
    ]);
    expect(resumed(from, OTHERS).map(({ type, job }) => [type, job])).toEqual([
      ['listening', undefined],
      ['deleted', 'second'],
      ['deleted', 'third'],
    ]);
    // A client that only receives output resumes after the output that it missed.
    expect(resumed(from, OUTPUT).slice(0, 2)).toEqual([
      { type: 'missed', from: formatId(from), to: missed?.to },
      { type: 'listening', id: missed?.to },
    ]);
  });

  it('are not evicted from the buffer by other events', () => {
    const from = idOf(socket.take()[0]);
    told.output(0, 'kept');
    storm();
    const [missed, listening, output, ...rest] = resumed(from);
    const topics = ['job', 'launch', 'execution', 'leader', 'member'];
    expect(missed).toEqual({ type: 'missed', from: formatId(from), to: expect.any(String), topics });
    expect([listening?.id, output?.text]).toEqual([formatId(from), 'kept']);
    expect(rest.length).toBeGreaterThan(4);
    expect(rest.every(({ topic }) => topic === 'launch')).toBe(true);
    expect(resumed(from, OUTPUT).map(({ type }) => type)).toEqual(['listening', 'chunk']);
  });

  it('missed output events are reported together with other events that were missed at the same time', () => {
    const from = idOf(socket.take()[0]);
    storm();
    flood();
    const [both, output, listening, ...rest] = resumed(from);
    expect(both).toEqual({ type: 'missed', from: formatId(from), to: expect.any(String) });
    expect(output).toEqual({ type: 'missed', from: both?.to, to: expect.any(String), topics: ['output'] });
    expect(listening).toEqual({ type: 'listening', id: both?.to });
    expect(idOf(rest[0]).index).toBe(Number(String(both?.to).split('.')[0]) + 1);
  });

  it('output events that a slow client missed are reported when the client reads again', () => {
    const slow = told.listen(null, ALL);
    slow.pause();
    told.change(deleted('first'));
    flood();
    told.change(deleted('last'));
    slow.read();
    told.pump();
    const [listening, missed, first, ...rest] = slow.take();
    expect(missed).toEqual({ type: 'missed', from: listening?.id, to: expect.any(String), topics: ['output'] });
    expect([first?.job, rest.at(-1)?.job]).toEqual(['first', 'last']);
  });

  it('keep their order if the server misses changes of the state', () => {
    told.output(0, 'x');
    told.index = 20;
    told.change(deleted('b'));
    told.output(1, 'y');
    const messages = socket.take();
    expect(messages.map(({ type, topics }) => [type, (topics as string[] | undefined)?.length])).toEqual([
      ['listening', undefined],
      ['chunk', undefined],
      ['missed', 5],
      ['deleted', undefined],
      ['chunk', undefined],
    ]);
    expect(resumed(idOf(messages[0])).map(({ text }) => text)).toEqual([undefined, undefined, 'x', undefined, 'y']);
  });

  it('output events from before a restart of the server are reported as missed', () => {
    told.output(0, 'x');
    const from = idOf(socket.take().at(-1));
    for (const later of [new EventHubHarness(NOW + 5_000), new EventHubHarness(NOW + 5_000, 11)]) {
      later.listen(null, OUTPUT);
      later.output(1, 'y');
      const back = later.listen(from, OUTPUT);
      later.pump();
      expect(back.take()).toMatchObject([
        { type: 'missed', from: formatId(from) },
        { type: 'listening' },
        { text: 'y' },
      ]);
    }
  });

  it('events after a restart have higher IDs than all earlier ones, even at a million events per second', () => {
    for (let at = 0; at < 50_000; at += 1) told.output(at, 'x');
    const from = idOf(socket.take().at(-1));
    const later = new EventHubHarness(NOW + 100);
    const back = later.listen(from, OUTPUT);
    const [missed, listening] = back.take();
    expect([missed?.type, compareIds(idOf(listening), from) > 0]).toEqual(['missed', true]);
  });
});

describe('the subscription to live output', () => {
  const tooLate = limits.outputLingerMs;

  it('the subscription to live output starts with the first client, and ends some time after the last one disconnects', () => {
    const other = told.listen();
    const second = told.listen(null, OUTPUT);
    expect(told.wanted).toEqual([true]);
    socket.leave();
    socket.leave();
    told.advance(tooLate);
    second.leave();
    other.leave();
    told.advance(tooLate - 1);
    expect(told.wanted).toEqual([true]);
    told.advance(1);
    expect(told.wanted).toEqual([true, false]);
    told.output(0, 'nobody hears');
    expect(told.hub.keptBytes.output).toBe(0);
    told.listen(null, OUTPUT);
    expect(told.wanted).toEqual([true, false, true]);
  });

  it('the subscription to live output continues while a client reconnects, so that the client misses no output', () => {
    told.output(0, 'a');
    const from = idOf(socket.take().at(-1));
    socket.leave();
    told.output(1, 'b');
    told.advance(tooLate - 1);
    told.output(2, 'c');
    const back = told.listen(from, ALL);
    told.advance(tooLate);
    told.output(3, 'd');
    expect(back.take().map(({ type, text }) => text ?? type)).toEqual(['listening', 'b', 'c', 'd']);
    expect(told.wanted).toEqual([true]);
  });

  it('a client that reconnects after the subscription to live output has ended is notified of missed output', () => {
    told.output(0, 'a');
    const from = idOf(socket.take().at(-1));
    socket.leave();
    told.advance(tooLate);
    expect(told.hub.keptBytes.output).toBe(0);
    const between = idOf(told.listen().take()[0]);
    const back = told.listen(from, OUTPUT);
    expect(back.take()).toMatchObject([{ type: 'missed', from: formatId(from) }, { type: 'listening' }]);
    expect(resumed(between, OUTPUT)).toMatchObject([
      { type: 'missed', from: formatId(between) },
      { type: 'listening' },
    ]);
    expect(resumed(between)[0]).toMatchObject({ type: 'missed', topics: ['output'] });
    expect(told.listen(null, ALL).kinds()).toEqual(['listening']);
    told.output(9, 'b');
    expect(back.take()).toMatchObject([{ text: 'b' }]);
  });

  it('clients are notified of output that was missed during an interruption of the subscription', () => {
    told.output(0, 'a');
    told.hub.outputInterrupted();
    told.output(2, 'c');
    expect(socket.take().map(({ type, text, topics }) => text ?? topics ?? type)).toEqual([
      'listening',
      'a',
      ['output'],
      'c',
    ]);
    socket.leave();
    told.advance(tooLate);
    told.hub.outputInterrupted();
    expect(told.listen(null, OUTPUT).kinds()).toEqual(['listening']);
  });
});

describe('sending large output events', () => {
  it('large output events are sent over several turns of the event loop if there are many clients', () => {
    const sockets = Array.from({ length: 400 }, () => told.listen(null, OUTPUT));
    for (const each of sockets) each.pause();
    told.output(0, 'x'.repeat(outputLimits.liveOutputBytes));
    for (const each of sockets) each.read();
    let turns = 1;
    while (told.hub.pump()) turns += 1;
    expect(turns).toBeGreaterThanOrEqual((400 * outputLimits.liveOutputBytes) / 1_024 / limits.eventsPerTurn);
    for (const each of sockets) expect(each.kinds()).toEqual(['listening', 'output chunk']);
  });
});

it('a change of an instance is no event, and does not hold up later ones', () => {
  socket.take();
  told.change(deleted('backup@web1'));
  told.change(deleted('report'));
  told.pump();
  expect(socket.take()).toMatchObject([{ type: 'deleted', job: 'report' }]);
});
