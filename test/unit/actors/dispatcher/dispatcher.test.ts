import { beforeEach, describe, expect, it } from 'vitest';
import { definition } from '../../../../actors/dispatcher/actor.ts';
import type { DispatcherCommand, OutputEvent } from '../../../../actors/dispatcher/protocol.ts';
import type { LeadershipEvent } from '../../../../actors/log/protocol.ts';
import type { MemberStatus } from '../../../../actors/membership/protocol.ts';
import type { StringMap } from '../../../../src/common/string-map.ts';
import {
  type AttemptId,
  attemptIdOf,
  epoch,
  jobName,
  logIndex,
  monoMs,
  nodeName,
  stamp,
  term,
  wallNs,
  wallNsOf,
} from '../../../../src/common/units.ts';
import { exitCodes } from '../../../../src/runtime/exit-codes.ts';
import { localRef } from '../../../../src/runtime/types.ts';
import { everyJob } from '../../../../src/state/jobs/job-selector.ts';
import type { Origin } from '../../../../src/state/machine/command-results.ts';
import { tableKey } from '../../../../src/state/machine/keys.ts';
import { decodeEntry, type Entry } from '../../../../src/state/machine/log-entries.ts';
import { memberOf } from '../../../support/cluster/members.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { StateHarness, T0 } from '../../../support/state/state-harness.ts';

const node = nodeName('n0');

describe('the dispatcher actor', () => {
  let state: StateHarness;
  let dispatcher: ActorHarness<DispatcherCommand>;

  beforeEach(() => {
    state = new StateHarness();
    state.setJob('job1', { processors: { log: {} } });
    dispatcher = new ActorHarness<DispatcherCommand>('dispatcher');
    dispatcher.start(
      definition,
      { nodeName: node, region: 'global', stopGraceMs: 1_000 },
      { store: { open: () => state.store } },
    );
    members('alive');
  });

  const members = (status: MemberStatus): void => {
    dispatcher.deliver({ type: 'members', members: [memberOf(node, { tags: { region: 'global' }, status })] });
  };

  const lead = (fields: Partial<LeadershipEvent> = {}): void =>
    dispatcher.deliver({
      type: 'leadership',
      term: term(5),
      leader: node,
      isLeader: true,
      readableFrom: logIndex(1),
      barrier: logIndex(1),
      ...fields,
    });
  const follow = (): void => {
    dispatcher.deliver({ type: 'following', appliedIndex: state.reader.appliedIndex() });
  };
  const report = (running: readonly AttemptId[] = []): void =>
    dispatcher.deliver({
      type: 'workerReport',
      node,
      epoch: epoch(1),
      sameBoot: true,
      journalSince: epoch(1),
      running,
      finished: [],
      interrupted: [],
    });
  const typesTo = (actor: string): string[] => dispatcher.messages<{ type: string }>(actor).map(({ type }) => type);
  const origin: Origin = { node: nodeName('n9'), actor: 'api', epoch: 12, sequence: 3 };
  /** Forwards a manual run that a client has requested from another server. */
  const run = (tags: StringMap | null = null): void =>
    dispatcher.deliver({ type: 'runByHand', name: jobName('job1'), tags, origin });

  it('starts to lead only after the state has applied all entries that were committed before', () => {
    lead({ barrier: logIndex(2) });
    follow();
    expect(typesTo('executor')).toEqual([]);
    state.run('job1');
    follow();
    expect(dispatcher.messages('executor')).toMatchObject([{ type: 'attach', term: 5 }]);
    report();
    expect(dispatcher.messages('executor')).toMatchObject([{}, { type: 'start', start: { job: 'job1' } }]);
  });

  it('still assigns jobs to its own node after the node has left the cluster, until the node stops', () => {
    lead();
    follow();
    report();
    members('left');
    run();
    const [proposal] = dispatcher.messages<{ entry: Uint8Array }>('log');
    if (proposal === undefined) throw new Error('nothing was proposed');
    expect(decodeEntry(proposal.entry).command).toMatchObject({ type: 'run', targets: [{ node }] });
  });

  it('lists the nodes that belong to another cluster, until they join this one or are no longer alive', () => {
    lead({ clusterId: 'ours' });
    follow();
    const listed = (): unknown => {
      dispatcher.deliverAsk({ type: 'listRefusing' });
      return dispatcher.replies.at(-1)?.reply;
    };
    const refuse = (reason: 'undecided' | 'old_term' | 'other_cluster', clusterId: string): void =>
      dispatcher.deliver({ type: 'attachRefused', node, reason, term: term(7), clusterId });
    for (const reason of ['undecided', 'old_term'] as const) refuse(reason, 'ours');
    expect(listed()).toEqual([]);
    refuse('other_cluster', 'theirs');
    expect(listed()).toEqual([{ node, reason: 'other_cluster', clusterId: 'theirs' }]);
    report();
    expect(listed()).toEqual([]);
    refuse('other_cluster', 'theirs');
    dispatcher.deliver({ type: 'members', members: [memberOf('n1', { tags: { region: 'global' } })] });
    expect(listed()).toEqual([]);
  });

  it.each([
    ['without tags on all nodes by default', null, {}, null, ['n0', 'n1']],
    ['without tags on one node if the cluster was created so', {}, { untagged: 'one' }, null, ['n0']],
    ['without tags on all nodes if that was set later', null, { untagged: 'one' }, 'all', ['n0', 'n1']],
    ['without tags on one node if that was set later', null, {}, 'one', ['n0']],
    ['with tags on all matching nodes', { region: 'global' }, {}, 'one', ['n0', 'n1']],
  ] as const)('runs a job %s', (_, given, fields, untagged, nodes) => {
    const tags = { region: 'global' };
    dispatcher.deliver({ type: 'members', members: [memberOf(node, { tags }), memberOf('n1', { tags })] });
    if (untagged !== null) state.apply({ type: 'setUntagged', untagged });
    lead(fields);
    follow();
    report();
    dispatcher.deliver({ type: 'linkUp', node: nodeName('n1') });
    dispatcher.advance(10_000);
    run(given);
    const [proposal] = dispatcher.messages<{ entry: Uint8Array }>('log');
    if (proposal === undefined) throw new Error('nothing was proposed');
    const targets = nodes.map((name) => ({ node: name }));
    expect(decodeEntry(proposal.entry).command).toMatchObject({ type: 'run', targets });
  });

  it.each([
    ['grants leases again after a majority has responded', true, ['leaseGranted']],
    ['grants no leases if another node has become leader', false, []],
  ])('after the process was suspended, %s', (_, stillLeads, granted) => {
    lead();
    follow();
    report();
    const before = typesTo('executor').length;
    dispatcher.standStill(45_000);
    dispatcher.deliver({ type: 'leaseRenewal', node, epoch: epoch(1), sentAtMs: monoMs(1), isStopping: false });
    expect(typesTo('executor').slice(before)).toEqual([]);
    if (!stillLeads) lead({ term: term(6), leader: nodeName('n1'), isLeader: false });
    const [ask] = dispatcher.asks;
    if (ask === undefined) throw new Error('no request was sent');
    expect(ask.message).toEqual({ type: 'readIndex' });
    ask.answer({ ok: true, reply: { type: 'index', index: logIndex(1) } });
    expect(typesTo('executor').slice(before)).toEqual(granted);
  });

  it('rejects manual runs after it was elected again, until the state has caught up', () => {
    lead();
    follow();
    report();
    lead({ term: term(6), barrier: logIndex(9) });
    run();
    expect(dispatcher.messages('api')).toEqual([{ type: 'proposalRefused', sequence: 3, reason: 'not_leader' }]);
  });

  it('proposes a forwarded manual run only once, even if it has missed state changes and reads the state again', () => {
    lead();
    follow();
    report();
    run();
    run();
    const proposals = (): Entry[] =>
      dispatcher
        .messages<{ type: string; entry: Uint8Array }>('log')
        .filter(({ type }) => type === 'propose')
        .map(({ entry }) => decodeEntry(entry));
    const [entry] = proposals();
    if (entry === undefined) throw new Error('nothing was proposed');
    expect([proposals().length, entry.origin]).toEqual([1, origin]);
    const result = state.apply(entry.command, entry.origin);
    follow();
    expect(typesTo('executor')).toEqual(['attach', 'attach']);
    run();
    expect(proposals()).toHaveLength(1);
    dispatcher.deliver({ type: 'proposalApplied', epoch: 12, sequence: 3, index: logIndex(2), result });
    expect(typesTo('api'), 'the API gets the result from the state of its node').toEqual([]);
    // The response may have been lost. When the run is requested again, the state detects that it was already launched.
    report();
    run();
    dispatcher.advance(20);
    expect(proposals()).toMatchObject([{ origin }, { origin }]);
  });

  it('waits for an offline node if a repeated run is limited to it, even if another node is available', () => {
    const limitedTo = nodeName('n1');
    const request = { fromMs: T0, toMs: T0, causes: ['failed'], selector: everyJob, skipsRecovered: false } as const;
    const input = { params: {}, node: limitedTo };
    const step = { job: jobName('job1'), scheduledAtMs: T0, cause: 'failed', after: [], input } as const;
    const nowNs = wallNsOf(T0);
    state.apply({ type: 'startRerun', nowNs, plan: 'x', who: 'ann', request, atOnce: 1, steps: [step] });
    const tags = { region: 'global' };
    const setStatus = (status: MemberStatus): void =>
      dispatcher.deliver({
        type: 'members',
        members: [memberOf(node, { tags }), memberOf(limitedTo, { tags, status })],
      });
    const assigned = (): unknown[] =>
      dispatcher
        .messages<{ type: string; entry: Uint8Array }>('log')
        .flatMap(({ type, entry }) => (type === 'propose' ? [decodeEntry(entry).command] : []))
        .filter(({ type }) => type === 'assign');
    setStatus('failed');
    lead();
    follow();
    report();
    dispatcher.advance(10_000);
    expect(assigned()).toEqual([]);
    setStatus('alive');
    expect(assigned()).toMatchObject([{ items: [{ targets: [{ node: limitedTo }] }] }]);
  });

  it('does not start a job, but stops its own node, if the record of the job was changed on disk', () => {
    const targets = [{ node, epoch: epoch(1) }];
    state.apply({ type: 'run', nowNs: wallNs(1n), name: jobName('job1'), targets });
    follow();
    const key = tableKey('jobs', 'job1');
    const stored = Buffer.from(state.store.get(key) ?? []).toString('latin1');
    const value = Buffer.from(stored.replace('true', 'halt'), 'latin1');
    state.store.commit([{ key, value }], () => undefined);
    state.store.settle();
    lead();
    report();
    expect(dispatcher.stoppedNode).toEqual({
      exitCode: exitCodes.stateDiffers,
      message: "the stored record of job job1 is damaged; run 'carillon recover' to see what to do",
    });
    expect(typesTo('executor')).toEqual([]);
  });

  it('records an attempt only once, even if its output was sent to the processors twice', () => {
    state.run('job1');
    const [record] = state.running('job1');
    if (record === undefined) throw new Error('no execution is running');
    const id = attemptIdOf(record.stamp, node);
    lead();
    follow();
    report([id]);
    const output = new Uint8Array([1]);
    const times = { startedAtNs: wallNs(1n), finishedAtNs: wallNs(2n) };
    const job = jobName('job1');
    dispatcher.deliver({ type: 'executionFinished', id, job, ...times, success: true, output, droppedBytes: 0 });
    dispatcher.peerStarted('processor');
    expect(typesTo('processor')).toEqual(['process', 'process']);
    dispatcher.deliver({ type: 'processed', id, output });
    dispatcher.deliver({ type: 'processed', id, output });
    dispatcher.advance(5);
    const commands = dispatcher
      .messages<{ type: string; entry: Uint8Array }>('log')
      .filter(({ type }) => type === 'propose');
    expect(commands.map(({ entry }) => decodeEntry(entry).command)).toMatchObject([
      { type: 'finish', items: [{ outcome: 'success' }] },
    ]);
  });

  it('sends no output to a restarted actor that has not subscribed again', () => {
    state.run('job1');
    const [record] = state.running('job1');
    if (record === undefined) throw new Error('no execution is running');
    const id = attemptIdOf(record.stamp, node);
    lead();
    follow();
    report([id]);
    const watcher = localRef<OutputEvent>('api');
    dispatcher.deliver({ type: 'followAllOutput', isWanted: true, watcher });
    dispatcher.deliver({ type: 'followOutput', id, watcher });
    const write = (): void => {
      const [chunk, closing] = [new Uint8Array([1]), new Uint8Array()];
      dispatcher.deliver({ type: 'outputChunk', id, part: 'live', offset: 0, chunk, closing });
    };
    write();
    dispatcher.peerStarted('api');
    write();
    expect(typesTo('api')).toEqual(['outputArrived']);
    const told = dispatcher.messages<{ type: string }>('executor').filter(({ type }) => type === 'watchAllOutput');
    expect(told).toMatchObject([{ isWanted: true }, { isWanted: false }]);
  });

  describe('the end of an attempt that is not open', () => {
    const times = { startedAtNs: wallNs(1n), finishedAtNs: wallNs(2n) };
    const ended = (id: AttemptId): void =>
      dispatcher.deliver({
        type: 'executionFinished',
        id,
        job: jobName('job1'),
        ...times,
        success: true,
        output: new Uint8Array([1]),
        droppedBytes: 0,
      });
    const proposed = () =>
      dispatcher
        .messages<{ type: string; entry: Uint8Array }>('log')
        .filter(({ type }) => type === 'propose')
        .map(({ entry }) => decodeEntry(entry));
    const acknowledged = (): unknown[] =>
      dispatcher.messages<{ type: string }>('executor').filter(({ type }) => type === 'committed');

    function oneLost(prepare: () => void = () => undefined): AttemptId {
      state.run('job1');
      const [record] = state.running('job1');
      if (record === undefined) throw new Error('no execution is running');
      prepare();
      state.finish(record, 'lost');
      lead();
      follow();
      report();
      return attemptIdOf(record.stamp, node);
    }

    it('the real end of a lost attempt is recorded if its job was deleted, and then acknowledged', () => {
      state.adoptRules();
      const id = oneLost(() => state.apply({ type: 'deleteJob', name: jobName('job1'), running: 'kept' }));
      const results = () => state.reader.list('history').flatMap(({ ranges }) => ranges.map(({ kind }) => kind));
      expect(results()).toEqual(['lost']);
      ended(id);
      dispatcher.advance(5);
      expect(acknowledged()).toEqual([]);
      const [entry] = proposed();
      if (entry === undefined) throw new Error('nothing was proposed');
      state.apply(entry.command, entry.origin);
      expect(results()).toEqual(['succeeded']);
      ended(id);
      dispatcher.advance(5);
      expect(acknowledged()).toEqual([{ type: 'committed', ids: [id] }]);
    });

    it('the end of an attempt is recorded if its job was deleted while it was running, even under a new leader', () => {
      state.run('job1');
      const [record] = state.running('job1');
      if (record === undefined) throw new Error('no execution is running');
      const id = attemptIdOf(record.stamp, node);
      state.apply({ type: 'deleteJob', name: jobName('job1'), running: 'kept' });
      lead();
      follow();
      report([id]);
      expect(typesTo('executor')).toEqual(['attach']);
      ended(id);
      dispatcher.advance(5);
      const [entry] = proposed();
      if (entry === undefined) throw new Error('nothing was proposed');
      state.apply(entry.command, entry.origin);
      expect(state.attemptsOfJob('job1')).toEqual([]);
    });

    it('the end of an attempt without a record is acknowledged immediately', () => {
      lead();
      follow();
      report();
      ended(attemptIdOf(stamp(9n), node));
      expect(acknowledged()).toEqual([{ type: 'committed', ids: ['9-n0'] }]);
      dispatcher.advance(5);
      expect(proposed()).toEqual([]);
    });
  });
});
