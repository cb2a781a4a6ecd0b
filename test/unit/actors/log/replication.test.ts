import { expect, it } from 'vitest';
import type { RaftEffect } from '../../../../actors/log/core/io.ts';
import type { RaftConfig } from '../../../../actors/log/core/types.ts';
import { voterId } from '../../../../src/common/servers.ts';
import { monoMs } from '../../../../src/common/units.ts';
import { RaftCluster } from '../../../support/cluster/raft-cluster.ts';
import { testConfig, textPayload } from '../../../support/cluster/raft-voter.ts';

/** The leader of three servers. Its messages are recorded, but don't arrive. */
class Leader {
  readonly cluster: RaftCluster;

  constructor(config: Partial<RaftConfig> = {}) {
    this.cluster = new RaftCluster(['a', 'b', 'c'], { ...testConfig, ...config });
    const { cluster } = this;
    const leader = this.voter;
    while (!leader.core.leadership.isLeader) {
      cluster.now = monoMs(Math.max(cluster.now, leader.core.nextDeadline() ?? 0));
      cluster.step(leader, { type: 'tick', now: cluster.now });
      while (cluster.network.length > 0) {
        for (const message of cluster.network.splice(0)) cluster.deliver(message);
        for (const voter of cluster.up) while (voter.pending.length > 0) cluster.flush(voter);
      }
    }
  }

  get voter() {
    const voter = this.cluster.voters.get(voterId('a'));
    if (voter === undefined) throw new Error('there is no voter a');
    return voter;
  }

  propose(...texts: string[]): RaftEffect[] {
    return this.cluster.step(this.voter, { type: 'propose', now: this.cluster.now, payloads: texts.map(textPayload) });
  }

  /** Returns the number of entries in each message to one of the followers. */
  get sent(): number[] {
    return this.cluster.network.flatMap((message) =>
      message.type === 'appendRequest' && message.to === 'b' ? [message.entries.length] : [],
    );
  }
}

it('the leader limits the number of entries and bytes per message, but sends a larger entry alone', () => {
  const leader = new Leader({
    bytesPerMessage: 20,
    uncommittedBytes: 10_000,
    inflightMessages: 100,
    inflightBytes: 10_000,
  });
  leader.propose('12345678', '12345678', '12345678', '12345678901234567890', '1', '2', '3', '4', '5');
  expect(leader.sent).toEqual([2, 1, 1, 4, 1]);
});

it('the leader limits the messages and bytes that are sent but not acknowledged', () => {
  const few = new Leader();
  for (let at = 0; at < 8; at += 1) few.propose(`x${at}`);
  expect(few.sent).toHaveLength(testConfig.inflightMessages);
  const small = new Leader({ inflightMessages: 100, inflightBytes: 30, bytesPerMessage: 12, uncommittedBytes: 10_000 });
  for (let at = 0; at < 10; at += 1) small.propose('1234567890');
  expect(small.sent).toHaveLength(3);
});

it('the leader rejects only the proposals above the limit for uncommitted entries', () => {
  const texts = Array.from({ length: testConfig.uncommittedEntries + 3 }, (_, at) => `${at % 10}`);
  const effects = new Leader().propose(...texts);
  expect(effects).toContainEqual({ type: 'accepted', firstIndex: 2, count: testConfig.uncommittedEntries });
  expect(effects).toContainEqual({ type: 'refused', from: testConfig.uncommittedEntries, reason: 'overloaded' });
});
