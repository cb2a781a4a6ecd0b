import { beforeEach, describe, expect, it } from 'vitest';
import { type ProposalOutcome, Proposer } from '../../../../actors/log/client.ts';
import type { LogCommand, LogRefusal } from '../../../../actors/log/protocol.ts';
import type { ProposalApplied } from '../../../../actors/state/protocol.ts';
import { jobName, logIndex, nodeName, term, wallNs } from '../../../../src/common/units.ts';
import type { Command } from '../../../../src/state/machine/commands.ts';
import { stateMachineLimits } from '../../../../src/state/machine/limits.ts';
import { decodeEntry, splitEntry } from '../../../../src/state/machine/log-entries.ts';
import { StateReader } from '../../../../src/state/machine/state-reader.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { MemoryStore } from '../../../support/fakes/memory-store.ts';
import { StateHarness, submitted, T0 } from '../../../support/state/state-harness.ts';

type Accepts = ProposalApplied | LogRefusal;
type Propose = Extract<LogCommand, { type: 'propose' }>;

const command: Command = { type: 'deleteJob', name: jobName('job1') };

describe('a proposer', () => {
  let owner: ActorHarness<Accepts>;
  let proposer: Proposer;
  let outcomes: ProposalOutcome[];
  let mayForward = false;
  let state: StateReader | undefined;

  const start = (): void => {
    owner = new ActorHarness<Accepts>('api');
    outcomes = [];
    owner.start(
      {
        mailbox: { capacity: 1, overflow: { policy: 'credit' } },
        start: (context) => {
          proposer = new Proposer(context, nodeName('n0'), { mayForward, ...(state && { state }) });
          return { receive: (message) => proposer.receive(message), timer: (key) => void proposer.timer(key) };
        },
      },
      null,
      null,
    );
  };

  beforeEach(() => {
    [mayForward, state] = [false, undefined];
    start();
  });

  const propose = (): void => {
    proposer.propose(command, (outcome) => outcomes.push(outcome));
  };
  const sent = (): Propose[] => owner.takeMessages<Propose>();
  const refuse = ({ sequence }: Propose): void =>
    owner.deliver({ type: 'proposalRefused', sequence, reason: 'not_leader' });
  const apply = ({ entry }: Propose): void => {
    const { epoch, sequence } = decodeEntry(entry).origin;
    owner.deliver({ type: 'proposalApplied', epoch, sequence, index: logIndex(1), result: { type: 'done' } });
  };

  it('marks each command with its purpose, so that a nearly full disk blocks launches before results of runs, and never deletions', () => {
    const name = jobName('job1');
    const commands: readonly Command[] = [
      { type: 'run', nowNs: wallNs(1n), name, targets: [] },
      { type: 'launch', nowNs: wallNs(1n), items: [] },
      { type: 'finish', nowNs: wallNs(1n), items: [] },
      { type: 'deleteExecutions', name },
      { type: 'prune', items: [] },
    ];
    for (const each of commands) proposer.propose(each, () => undefined);
    expect(sent().map(({ purpose }) => purpose)).toEqual(['change', 'launch', 'end', 'deletion', 'deletion']);
  });

  it('reports the result of a command only once', () => {
    propose();
    const [message] = sent();
    if (message === undefined) throw new Error('nothing was proposed');
    apply(message);
    apply(message);
    refuse(message);
    propose();
    for (const other of sent()) refuse(other);
    expect(outcomes).toEqual([
      { type: 'applied', result: { type: 'done' } },
      { type: 'refused', reason: 'not_leader' },
    ]);
  });

  it.each(['log', 'state'])('sends the same command again if the %s actor restarts', (peer) => {
    propose();
    const first = sent();
    owner.deliver({ type: 'proposalRefused', sequence: -1, reason: 'overloaded' });
    proposer.peerStarted(peer);
    proposer.peerStarted('membership');
    expect(sent()).toEqual(first);
  });

  it('ignores the rejection of a repeated command, because the first copy may have been applied (P5)', () => {
    propose();
    proposer.peerStarted('log');
    const [, again] = sent();
    if (again === undefined) throw new Error('nothing was proposed again');
    refuse(again);
    expect(outcomes).toEqual([]);
    owner.advance(1_000);
    const [third] = sent();
    expect(third).toEqual(again);
    apply(again);
    expect(outcomes).toMatchObject([{ type: 'applied' }]);
  });

  it('reports an unknown outcome if there is no response in time', () => {
    propose();
    proposer.peerStarted('log');
    const [, again] = sent();
    if (again !== undefined) refuse(again);
    owner.advance(31_000);
    expect(outcomes).toEqual([{ type: 'unknown' }]);
  });

  it('reports an unknown outcome if another leader has replaced the log entry of a command', () => {
    propose();
    const supersede = ({ sequence }: Propose): void =>
      owner.deliver({ type: 'proposalRefused', sequence, reason: 'superseded' });
    for (const each of sent()) supersede(each);
    expect(outcomes).toEqual([{ type: 'unknown' }]);
    mayForward = true;
    start();
    propose();
    const first = sent();
    for (const each of first) supersede(each);
    owner.advance(100);
    const again = sent();
    expect(again).toEqual(first);
    for (const each of again) refuse(each);
    owner.advance(31_000);
    expect(outcomes).toEqual([{ type: 'unknown' }]);
  });

  it('in a new cluster, only sends a command once the first rules are adopted', () => {
    const store = new MemoryStore();
    [mayForward, state] = [true, new StateReader(store)];
    start();
    propose();
    owner.advance(1_000);
    expect([sent(), outcomes]).toEqual([[], []]);
    new StateHarness(store).adoptRules();
    owner.advance(100);
    expect(sent()).toHaveLength(1);
  });

  it('if the leader rejects a command because a server has an old release, repeats it, but gives up if this node knows of such a server too', () => {
    mayForward = true;
    start();
    const findTooNew = ({ sequence }: Propose): void =>
      owner.deliver({ type: 'proposalRefused', sequence, reason: 'servers_too_old' });
    propose();
    const first = sent();
    for (const each of first) findTooNew(each);
    owner.advance(100);
    const again = sent();
    expect(again, 'the leader will know soon that the last server was upgraded').toEqual(first);
    expect(outcomes).toEqual([]);
    proposer.leadershipChanged({ term: term(1), leader: nodeName('n1'), commandLevel: 5 });
    for (const each of [...again, ...sent()]) findTooNew(each);
    expect(outcomes).toEqual([{ type: 'refused', reason: 'servers_too_old' }]);
  });

  it('limits its concurrent commands to the number of results that the state remembers, so that no command is applied twice', () => {
    for (let index = 0; index < stateMachineLimits.rememberedResultsPerOrigin + 2; index += 1) propose();
    const underWay = sent();
    expect(underWay).toHaveLength(stateMachineLimits.rememberedResultsPerOrigin);
    const [first, second, third] = underWay;
    if (first === undefined || second === undefined || third === undefined)
      throw new Error('there should be at least three proposals');
    apply(second);
    expect(sent()).toEqual([]);
    apply(first);
    const late = sent();
    expect(late.map(({ sequence }) => sequence)).toEqual(
      [1, 2].map((offset) => (underWay.at(-1)?.sequence ?? 0) + offset),
    );
    proposer.peerStarted('log');
    expect(sent()).toHaveLength(stateMachineLimits.rememberedResultsPerOrigin);
  });

  it('rejects a command that could not be sent before its timeout', () => {
    for (let index = 0; index < stateMachineLimits.rememberedResultsPerOrigin + 1; index += 1) propose();
    sent();
    owner.advance(31_000);
    expect(outcomes.filter(({ type }) => type === 'unknown')).toHaveLength(
      stateMachineLimits.rememberedResultsPerOrigin,
    );
    expect(outcomes.at(-1)).toEqual({ type: 'refused', reason: 'overloaded' });
    expect(sent()).toEqual([]);
  });

  describe('with jobs that are saved in one turn', () => {
    const save = (name: string, script = 'true'): (() => void) => {
      const job = submitted(name, { executorConfig: { command: script } });
      return proposer.propose({ type: 'setJob', nowMs: T0, job, next: null }, (outcome) => outcomes.push(outcome));
    };
    const endTurn = (): Propose[] => {
      proposer.endOfBatch();
      return sent();
    };
    const contents = (proposals: readonly Propose[]): string[][] =>
      proposals.map(({ entry }) =>
        splitEntry(entry)
          .map((part) => decodeEntry(part).command)
          .map((each) => (each.type === 'setJob' ? each.job.name : each.type)),
      );

    beforeEach(() => {
      mayForward = true;
      start();
    });

    it('proposes one entry, and reports the result of each job', () => {
      for (const name of ['a', 'b', 'c']) save(name);
      const proposals = endTurn();
      expect(contents(proposals)).toEqual([['a', 'b', 'c']]);
      for (const proposal of proposals) {
        for (const entry of splitEntry(proposal.entry)) apply({ ...proposal, entry });
      }
      expect(outcomes.map(({ type }) => type)).toEqual(['applied', 'applied', 'applied']);
    });

    it('keeps the order of all commands, and begins a new entry for the same job or a large one', () => {
      for (const name of ['a', 'b', 'a']) save(name);
      propose();
      save('c');
      save('large', 'x'.repeat(100_000));
      save('d');
      expect(contents(endTurn())).toEqual([['a', 'b'], ['a'], ['deleteJob'], ['c'], ['large'], ['d']]);
    });

    it('proposes separate entries while a server has the previous release', () => {
      proposer.leadershipChanged({ term: term(1), leader: nodeName('n1'), commandLevel: 8 });
      for (const name of ['a', 'b']) save(name);
      expect(contents(endTurn())).toEqual([['a'], ['b']]);
    });

    it.each([
      [
        'servers_too_old',
        [
          { type: 'refused', reason: 'not_leader' },
          { type: 'refused', reason: 'storage_full' },
        ],
      ],
      // Another leader may still commit the first entry, so no job counts as refused.
      ['superseded', [{ type: 'unknown' }]],
    ] as const)('after `%s`, sends each job again on its own, unless its client is gone', (reason, expected) => {
      const abandon = save('a');
      save('b');
      const joined = endTurn();
      abandon();
      for (const { sequence } of joined) owner.deliver({ type: 'proposalRefused', sequence, reason });
      const again = endTurn();
      expect(contents(again)).toEqual([['b']]);
      for (const { sequence } of again) owner.deliver({ type: 'proposalRefused', sequence, reason: 'storage_full' });
      expect(outcomes).toEqual(expected);
    });
  });
});
