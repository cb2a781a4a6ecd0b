import { beforeEach, describe, expect, it } from 'vitest';
import { limits as batchingLimits } from '../../../../actors/dispatcher/core/batching.ts';
import type { DispatcherCore } from '../../../../actors/dispatcher/core/dispatcher.ts';
import { limits as placementLimits } from '../../../../actors/dispatcher/core/registration-window.ts';
import { limits as reportRequestsLimits } from '../../../../actors/dispatcher/core/report-requests.ts';
import { STAMP_AHEAD_MS } from '../../../../actors/dispatcher/core/rollback-check.ts';
import type { Effect } from '../../../../actors/dispatcher/core/types.ts';
import { limits as witnessLimits } from '../../../../actors/dispatcher/core/witnesses.ts';
import {
  epoch,
  jobName,
  monoMs,
  type Now,
  nodeName,
  stamp,
  term,
  wallMs,
  wallNs,
} from '../../../../src/common/units.ts';
import { commandLevel } from '../../../../src/state/machine/command-levels.ts';
import { outboundTag } from '../../../../src/state/nodes/targets.ts';
import type { AttachRefusal } from '../../../../src/state/runs/attempts/node-messages.ts';
import { createDispatcherCore, initialState } from '../../../support/state/dispatcher-core.ts';

const WALL_MS = 1_705_314_030_000;
const at = (elapsedMs: number): Now => ({
  wallNs: wallNs(BigInt(WALL_MS + elapsedMs) * 1_000_000n),
  monoMs: monoMs(1_000 + elapsedMs),
});
const [own, agent, other] = [nodeName('s1'), nodeName('a1'), nodeName('a2')];

describe('a leader of term 2 whose agents have followed a leader of term 7', () => {
  let core: DispatcherCore;
  let out: Effect[];

  const reportOf = (node: typeof own) => ({
    node,
    epoch: epoch(1),
    sameBoot: true,
    journalSince: epoch(1),
    running: [],
    finished: [],
    interrupted: [],
  });
  const refuse = (atMs: number, reason: AttachRefusal, node = agent, clusterId = 'own'): void =>
    core.attachRefused(at(atMs), { node, reason, term: term(7), clusterId }, clusterId === 'own', out);
  const take = (...types: readonly Effect['type'][]): Effect[] =>
    out.splice(0).filter(({ type }) => types.includes(type));
  const launch = (atMs: number): void => {
    const due = { name: jobName('job1'), scheduleRevision: 1, scheduledAtMs: wallMs(WALL_MS + atMs), next: null };
    core.due(at(atMs), [{ ...due, tags: null }], [], out);
    core.tick(at(atMs + batchingLimits.batchWaitMs), out);
  };

  beforeEach(() => {
    core = createDispatcherCore();
    out = [];
    core.setWorkers(
      [own, agent, other].map((node) => ({ node, epoch: epoch(1), tags: {} })),
      [],
      out,
    );
    core.begin(at(0), term(2), initialState({ lastStamp: stamp(5n), rollback: null }), out);
    core.reported(at(1), reportOf(own), out);
    core.tick(at(placementLimits.registrationMs), out);
    out.length = 0;
  });

  it('a leader ignores launches in the distant future, which only a defective node can report', () => {
    const lastStamp = stamp(BigInt(WALL_MS + 2 * STAMP_AHEAD_MS) * 1_000_000n);
    core.reported(at(300), { ...reportOf(agent), seen: { lastStamp, lastEnded: null } }, out);
    expect(core.launchDemand.term).toBe(2);
  });

  it('a leader only believes a launch from days after its own start if most agents report it', () => {
    core.begin(at(200), term(3), initialState({ lastStamp: stamp(5n) }), out);
    const seen = {
      lastStamp: stamp(BigInt(WALL_MS + 2 * witnessLimits.clockDifferenceMs) * 1_000_000n),
      lastEnded: null,
    };
    core.reported(at(300), { ...reportOf(agent), seen }, out);
    expect(core.launchDemand.term).toBe(3);
    core.reported(at(400), { ...reportOf(other), seen }, out);
    expect(take('propose')).toMatchObject([{ command: { type: 'noteRollback', stamp: seen.lastStamp } }]);
  });

  it('a leader stays paused while most agents follow another leader, but not for a single one', () => {
    refuse(300, 'has_leader');
    expect(core.launchDemand.term).toBeNull();
    core.tick(at(300 + witnessLimits.singleRefusalMs), out);
    expect(core.launchDemand.term).toBe(2);
    refuse(20_000, 'has_leader', other);
    core.tick(at(3_600_000), out);
    expect(core.launchDemand.term).toBeNull();
  });

  it('a leader raises its term when it has recorded the rollback', () => {
    refuse(3_300, 'old_term');
    const [note] = take('propose');
    const proposal = note?.type === 'propose' ? note.proposal : -1;
    core.proposalEnded(at(3_400), proposal, { type: 'applied', result: { type: 'done' } }, out);
    expect(take('raiseTerm')).toHaveLength(1);
    core.begin(
      at(5_000),
      term(3),
      initialState({
        lastStamp: stamp(9n),
        rollback: { untilMs: wallMs(WALL_MS), stamp: stamp(5n) },
      }),
      out,
    );
    refuse(5_100, 'old_term');
    expect(take('propose', 'raiseTerm')).toEqual([{ type: 'raiseTerm', term: 7 }]);
  });

  it('a leader whose data was restored neither launches jobs nor calls an election in a later term while a node still follows another live leader', () => {
    refuse(3_300, 'has_leader');
    refuse(3_400, 'old_term', other);
    launch(3_500);
    expect(take('propose', 'raiseTerm')).toEqual([]);
    core.renewed(at(3_600), { node: agent, epoch: epoch(1), sentAtMs: monoMs(5), isStopping: false }, out);
    expect(take('grantLease'), 'the agent renews its lease with the other leader').toEqual([]);
    // The other leader no longer responds.
    refuse(9_000, 'old_term');
    expect(take('propose')).toHaveLength(1);
  });

  it("a leader doesn't wait for nodes of another cluster, and gives them no work until it has taken them over", () => {
    const tags = { kind: 'agent' };
    core.setListed(at(200), new Map([[agent, tags]]));
    core.setCommandLevel(commandLevel);
    core.setWorkers(
      [own, agent].map((node) => ({ node, epoch: epoch(1), tags: node === agent ? tags : {} })),
      [],
      out,
    );
    const outcomeAt = (atMs: number): unknown => {
      const due = { name: jobName('job1'), scheduleRevision: 1, scheduledAtMs: wallMs(WALL_MS + atMs), next: null };
      core.due(at(atMs), [{ ...due, tags: { kind: 'agent:1' } }], [], out);
      core.tick(at(atMs + batchingLimits.batchWaitMs), out);
      const [launched] = take('propose');
      return launched?.type === 'propose' && launched.command.type === 'launch' ? launched.command.items[0] : null;
    };
    refuse(300, 'other_cluster', agent, 'foreign');
    const skipped = outcomeAt(400);
    expect(skipped).toMatchObject({ targets: [] });
    expect(skipped).not.toHaveProperty('awaitsNode');
    expect(core.beginTakeOver(at(1_000), out)).toEqual({ asked: [agent], working: [own] });
    expect(outcomeAt(1_400)).toMatchObject({ targets: [] });
    core.reported(at(2_000), reportOf(agent), out);
    expect(outcomeAt(2_400)).toMatchObject({ targets: [{ node: agent }] });
  });

  it('a leader logs once that a connected node never responds, because its release is probably older', () => {
    core.linkChanged(other, false, out);
    for (let ms = 300; ms < 25_000; ms += reportRequestsLimits.attachRetryIntervalMs) core.tick(at(ms), out);
    expect(take('notReporting')).toEqual([{ type: 'notReporting', node: agent }]);
  });

  it('a leader does not blame an outbound agent that has never connected', () => {
    const outbound = [agent, other].map((node) => ({ node, epoch: epoch(1), tags: { [outboundTag]: 'true' } }));
    core.setWorkers([{ node: own, epoch: epoch(1), tags: {} }, ...outbound], [], out);
    core.linkChanged(other, true, out);
    for (let ms = 300; ms < 25_000; ms += reportRequestsLimits.attachRetryIntervalMs) core.tick(at(ms), out);
    expect(take('notReporting')).toEqual([{ type: 'notReporting', node: other }]);
  });

  it('a leader launches jobs without the nodes that belong to another cluster, and contacts these nodes again periodically', () => {
    refuse(300, 'other_cluster', agent, 'foreign');
    core.reported(at(310), reportOf(other), out);
    launch(400);
    const [launched] = take('propose');
    const items = launched?.type === 'propose' && launched.command.type === 'launch' ? launched.command.items : [];
    expect(items[0]?.targets.map(({ node }) => node)).toEqual([own, other]);
    core.tick(at(450 + reportRequestsLimits.refusedAttachRetryMs), out);
    expect(take('attach')).toEqual([{ type: 'attach', node: agent, term: 2 }]);
  });
});
