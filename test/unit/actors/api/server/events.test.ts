import { beforeEach, describe, expect, it } from 'vitest';
import type { ClusterMember } from '../../../../../actors/api/nodes/cluster-view.ts';
import { limits as eventHubLimits } from '../../../../../actors/api/server/events/event-hub.ts';
import { isWanted, readSubscription, topicBits } from '../../../../../actors/api/server/events/event-texts.ts';
import { jobName, logIndex, nodeName, stamp, wallMs } from '../../../../../src/common/units.ts';
import { httpLimits } from '../../../../../src/http/limits.ts';
import {
  limits as changeMessagesLimits,
  compareIds,
  encodeChanges,
} from '../../../../../src/state/machine/change-messages.ts';
import { testMember } from '../../../../support/api/api-harness.ts';
import { big, deleted, EventHubHarness, idOf, NOW, OTHERS } from '../../../../support/api/event-hub-harness.ts';
import type { Message } from '../../../../support/api/fake-socket.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

it('a token limited to some jobs receives only events of these jobs and of nodes', () => {
  const filter = { bits: 127, job: null, prefix: 'shop-' };
  const heard = [
    ['job', 'shop-feed'],
    ['job', 'other'],
    ['member', null],
    ['audit', 'shop-feed'],
    ['audit', null],
  ] as const;
  expect(heard.map(([topic, job]) => isWanted(filter, topicBits[topic], job && jobName(job)))).toEqual([
    true,
    false,
    true,
    true,
    false,
  ]);
});

describe('an event', () => {
  it('is sent for each change of the state', () => {
    const told = new EventHubHarness();
    const state = new StateHarness();
    const socket = told.listen();
    state.setJob('a', { executorConfig: { command: 'true' }, retries: 1 });
    state.setJob('a', { displayname: 'A', retries: 1 });
    state.apply({ type: 'setDisabled', nowMs: state.nowMs, name: jobName('a'), disabled: true, next: null });
    state.apply({ type: 'setDisabled', nowMs: state.nowMs, name: jobName('a'), disabled: false, next: null });
    state.launch('a', 10_000);
    for (const record of state.running('a')) state.finish(record, 'failed', 'no\n');
    state.launch('a', 20_000, []);
    state.run('a', ['n0']);
    state.apply({ type: 'deleteJob', name: jobName('a') });
    told.change(...state.changes);
    expect(socket.kinds()).toEqual([
      'listening',
      'job created',
      'job updated',
      'job disabled',
      'job enabled',
      'launch began',
      'execution started',
      'execution ended',
      'launch waits',
      'launch missed',
      'launch began',
      'execution started',
      'execution dropped',
      'job deleted',
    ]);
  });

  it('is also sent if a parent could not start the job, because the job was still running', () => {
    const told = new EventHubHarness();
    const state = new StateHarness();
    state.adoptRules();
    const socket = told.listen();
    state.setJob('parent', {});
    state.setJob('child', { schedule: '', parentJob: 'parent', concurrency: 'forbid' });
    for (const dueMs of [10_000, 20_000]) {
      state.launch('parent', dueMs);
      for (const record of state.running('parent')) state.finish(record, 'success');
    }
    told.change(...state.changes);
    expect(state.reader.notes(jobName('child'))).toMatchObject([{ startedBy: { parents: [{ job: 'parent' }] } }]);
    expect(socket.kinds()).toContain('launch missed');
  });

  it('has its keys in the documented order, and an increasing ID', () => {
    const told = new EventHubHarness();
    const socket = told.listen();
    const at = wallMs(NOW);
    const end = {
      type: 'launchEnded',
      job: jobName('a'),
      runStamp: stamp(5n),
      before: '',
      result: 'succeeded',
    } as const;
    told.change(
      { type: 'launchBegan', job: jobName('a'), runStamp: stamp(5n), cause: 'manual', scheduledAtMs: at },
      { ...end, status: 'success' },
      { ...end, status: 'success', isCorrection: true },
      deleted('a'),
    );
    told.hub.leadership(nodeName('n0'), true);
    told.hub.leadership(nodeName('n0'), true);
    told.pump();
    const time = '2026-11-21T12:00:00Z';
    expect(socket.take().map((message) => JSON.stringify(message))).toEqual([
      `{"type":"listening","id":"10.${NOW}000"}`,
      `{"id":"11.1","topic":"launch","type":"began","at":"${time}","job":"a","launch":"5","cause":"manual","due":"${time}"}`,
      `{"id":"11.2","topic":"launch","type":"ended","at":"${time}","job":"a","launch":"5","status":"success","result":"succeeded"}`,
      `{"id":"11.3","topic":"launch","type":"corrected","at":"${time}","job":"a","launch":"5","status":"success","result":"succeeded"}`,
      `{"id":"11.4","topic":"job","type":"deleted","at":"${time}","job":"a"}`,
      `{"id":"11.${NOW}000","topic":"leader","type":"changed","at":"${time}","leader":"n0","is_leader":true}`,
    ]);
  });

  it('reports a member that joins, changes, leaves or fails', () => {
    const told = new EventHubHarness();
    const socket = told.listen();
    const other: ClusterMember = { ...testMember, name: nodeName('n1') };
    for (const list of [
      [testMember],
      [testMember, other],
      [testMember, { ...other, address: '10.0.0.1' }],
      [testMember, { ...other, status: 'failed' as const }],
      [testMember, other],
      [testMember],
    ]) {
      told.hub.members(list);
      told.hub.members(list);
    }
    told.pump();
    expect(socket.take().map(({ type, member }) => `${type} ${member ?? ''}`)).toEqual([
      'listening ',
      'joined n0',
      'joined n1',
      'changed n1',
      'failed n1',
      'joined n1',
      'left n1',
    ]);
  });
});

describe('events', () => {
  it('events are serialized only once, when the first client reads them', () => {
    const told = new EventHubHarness();
    const first = told.listen();
    const from = idOf(first.take()[0]);
    first.leave();
    told.change(deleted('a'), deleted('b'));
    const before = told.hub.keptBytes.others;
    const socket = told.listen(from);
    told.pump();
    const messages = socket.take().slice(1);
    const bytes = messages.reduce((sum, message) => sum + JSON.stringify(message).length, 0);
    expect(messages).toHaveLength(2);
    expect(told.hub.keptBytes.others - before).toBe(bytes);
    told.listen(from);
    told.pump();
    expect(told.hub.keptBytes.others - before).toBe(bytes);
  });
});

describe('an event filter', () => {
  const wish = (text: string) => readSubscription(Object.fromEntries(new URLSearchParams(text)));

  it('a filter selects events by topic and job', () => {
    const told = new EventHubHarness();
    const jobs = told.listen(null, { bits: topicBits.job, job: jobName('a') });
    const leaders = told.listen(null, { bits: topicBits.leader, job: jobName('a') });
    told.hub.leadership(null, false);
    told.hub.leadership(nodeName('n0'), true);
    told.change(deleted('a'), deleted('b'), big('a', 1));
    expect(jobs.take().map(({ type, job }) => [type, job])).toEqual([
      ['listening', undefined],
      ['deleted', 'a'],
    ]);
    expect(leaders.kinds()).toEqual(['listening', 'leader changed']);
  });

  it('an event filter is read from the query', () => {
    expect(wish('')).toEqual({ filter: { bits: (63 & ~topicBits.output) | topicBits.pause, job: null }, from: null });
    expect(wish('job=a')).toMatchObject({ filter: { bits: topicBits.job | topicBits.launch | topicBits.execution } });
    expect(wish('job=a&topics=leader,output')).toMatchObject({
      filter: { bits: topicBits.leader | topicBits.output, job: 'a' },
    });
    expect(wish('from=812.3')).toMatchObject({ from: { index: 812, ordinal: 3 } });
  });

  it.each([
    'topics=moon',
    'topics=job,',
    'topics=__proto__',
    'job=A%20b',
    'from=1',
    'from=1.2.3',
    'from=-1.2',
    'from=1.x',
  ])('is rejected if invalid: %s', (text) => {
    expect(() => wish(text)).toThrow(/^(?:topics|job|from) must be /);
  });
});

describe('an event client', () => {
  let told: EventHubHarness;
  beforeEach(() => {
    told = new EventHubHarness();
  });

  it('a client receives exactly the events after the ID from which it resumes', () => {
    const socket = told.listen();
    for (let batch = 0; batch < 5; batch += 1) told.change(deleted(`a${batch}`), deleted(`b${batch}`));
    const [listening, ...all] = socket.take();
    for (const [at, message] of [listening, ...all].entries()) {
      const again = told.listen(idOf(message));
      told.pump();
      expect(again.take()).toEqual([{ type: 'listening', id: message?.id }, ...all.slice(at)]);
    }
  });

  it('a client is notified of events that are no longer stored, and then receives the rest', () => {
    const first = told.listen();
    told.change(deleted('first'));
    const from = idOf(first.take().at(-1));
    const size = eventHubLimits.maxRetainedEventBytes / 8;
    for (let batch = 0; batch < 10; batch += 1) told.change(big(`a${batch}`, size));
    const again = told.listen(from);
    told.pump();
    const [missed, listening, ...rest] = again.take();
    expect(missed).toMatchObject({ type: 'missed', from: '11.1' });
    expect(listening).toEqual({ type: 'listening', id: missed?.to });
    expect(rest.length).toBeGreaterThan(4);
    expect(rest.length).toBeLessThan(8);
    expect(idOf(rest[0]).index).toBe(Number(String(missed?.to).split('.')[0]) + 1);
    expect(told.hub.keptBytes.others).toBeLessThanOrEqual(eventHubLimits.maxRetainedEventBytes);
  });

  it('an event client is notified of missed events after a restart of the server, even if nothing was logged meanwhile', () => {
    const before = told.listen();
    told.hub.leadership(nodeName('n0'), true);
    told.pump();
    const from = idOf(before.take().at(-1));
    const later = new EventHubHarness(NOW + 5_000);
    const socket = later.listen(from);
    const [missed, listening] = socket.take();
    expect(missed).toMatchObject({ type: 'missed', from: `10.${NOW * 1_000 + 1}` });
    expect(compareIds(idOf(listening), from)).toBeGreaterThan(0);
    // Earlier versions numbered events from 0. A client that resumes from such an ID has also missed events.
    const old = later.listen({ index: 10, ordinal: 7 });
    expect(old.take()).toMatchObject([{ type: 'missed', from: '10.7' }, { type: 'listening' }]);
  });

  it('a client is notified of state changes that the server itself missed', () => {
    const stayed = told.listen();
    told.change(deleted('a'));
    told.index = 20;
    told.change(deleted('b'));
    expect(stayed.kinds()).toEqual(['listening', 'job deleted', 'missed', 'job deleted']);
    told.hub.following(logIndex(21));
    told.change(deleted('c'));
    expect(stayed.kinds()).toEqual(['job deleted']);
    told.hub.following(logIndex(30));
    told.index = 30;
    told.change(deleted('d'));
    expect(stayed.kinds()).toEqual(['missed', 'job deleted']);
  });

  it('an event client can resume at another server, even if that server received the log entries in different batches', () => {
    const other = new EventHubHarness(NOW + 3);
    const [socket, there] = [told.listen(), other.listen()];
    const changes = ['a', 'b', 'c', 'd'].map(deleted);
    told.change(...changes.slice(0, 1));
    told.hub.leadership(nodeName('n0'), true);
    told.change(...changes.slice(1, 3));
    told.change(...changes.slice(3));
    const entries = [1, 3, 4].map((end, at) => ({ index: logIndex(11 + at), end }));
    other.hub.changed(logIndex(10), logIndex(13), encodeChanges(changes, entries));
    other.pump();
    const ofJobs = (messages: readonly Message[]): unknown[] =>
      messages.filter(({ topic }) => topic === 'job').map(({ id, job }) => [id, job]);
    const [heard, heardThere] = [socket.take(), there.take()];
    expect(ofJobs(heardThere)).toEqual(ofJobs(heard));
    for (const [at, message] of heard.entries()) {
      const again = other.listen(idOf(message));
      other.pump();
      expect(ofJobs(again.take())).toEqual(ofJobs(heard.slice(at + 1)));
    }
  });

  it('an event client that resumes from an unknown ID is notified of missed events', () => {
    told.change(deleted('a'));
    const socket = told.listen({ index: 99, ordinal: 1 });
    told.change(deleted('b'));
    expect(socket.take()).toMatchObject([
      { type: 'missed', from: '99.1', to: '11.1' },
      { type: 'listening', id: '11.1' },
      { type: 'deleted', job: 'b' },
    ]);
  });
});

describe('sending events to several clients', () => {
  it('a slow client does not delay other clients, and is notified of missed events when it reads again', () => {
    const told = new EventHubHarness();
    const [slow, quick] = [told.listen(), told.listen()];
    slow.pause(3);
    const count = eventHubLimits.maxRetainedEvents + 1_000;
    const heard: Message[] = [];
    for (let batch = 0; batch < count / 100; batch += 1) {
      told.change(...Array.from({ length: 100 }, (_, at) => deleted(`a${batch}x${at}`)));
      heard.push(...quick.take());
    }
    const events = heard.filter(({ type }) => type === 'deleted');
    expect(events).toHaveLength(Math.ceil(count / 100) * 100);
    expect(slow.messages).toHaveLength(4);
    slow.read();
    told.pump();
    const [, , , last, missed, ...rest] = slow.take();
    expect(missed).toMatchObject({ type: 'missed', from: last?.id });
    const next = events.findIndex(({ id }) => id === missed?.to) + 1;
    expect(next).toBeGreaterThan(900);
    expect(rest).toEqual(events.slice(next));
  });

  it('events are sent over several turns of the event loop if there are many events and clients', () => {
    const told = new EventHubHarness();
    const sockets = Array.from({ length: 300 }, () => told.listen());
    const changes = Array.from({ length: eventHubLimits.eventsPerVisit * 3 }, (_, at) => deleted(`a${at}`));
    const index = logIndex(11);
    told.hub.changed(logIndex(10), index, encodeChanges(changes, [{ index, end: changes.length }]));
    let rounds = 1;
    while (told.hub.pump()) rounds += 1;
    expect(rounds).toBeGreaterThan(4);
    for (const socket of sockets) expect(socket.kinds()).toHaveLength(changes.length + 1);
  });
});

describe('event clients that resume from different positions', () => {
  it('events are sent over several turns of the event loop if many of them have to be serialized', () => {
    const told = new EventHubHarness();
    const places = 40;
    const from = Array.from({ length: places }, (_, place) => {
      told.change(
        ...Array.from({ length: changeMessagesLimits.changesPerText }, (_, at) => deleted(`a${place}x${at}`)),
      );
      return { index: told.index, ordinal: 0 };
    });
    const sockets = from.map((id) => told.listen(id));
    const greeted = (): number => sockets.filter(({ messages }) => messages.length === 1).length;
    expect(greeted()).toBe(places);
    expect(told.hub.pump()).toBe(true);
    expect(greeted()).toBeGreaterThan(places / 2);
    told.pump();
    for (const [place, socket] of sockets.entries()) {
      expect(socket.messages).toHaveLength(1 + (places - place) * changeMessagesLimits.changesPerText);
    }
  });
});

describe('event connections', () => {
  it('event connections are limited in number, and closed when the server stops', () => {
    const told = new EventHubHarness();
    const sockets = Array.from({ length: httpLimits.eventConnections }, () => told.listen());
    expect(told.hub.connect(OTHERS, null)).toBeNull();
    sockets[0]?.leave();
    sockets[0]?.leave();
    expect(told.listen().closedWith).toBeNull();
    told.hub.closeAll();
    expect(new Set(sockets.slice(1).map(({ closedWith }) => closedWith))).toEqual(new Set([1001]));
    expect(told.hub.connectionCount).toBe(0);
  });
});
