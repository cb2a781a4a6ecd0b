import { describe, expect, it } from 'vitest';
import { logIndex, monoMs } from '../../../../src/common/units.ts';
import { RaftVoter, testConfig } from '../../../support/cluster/raft-voter.ts';

const payload = new TextEncoder().encode('x'.repeat(20));
const now = monoMs(0);

describe('cached log entries', () => {
  it('the cache contains only log entries that were added since the last start, and older ones are read from disk', () => {
    const voter = new RaftVoter('a', ['a']);
    voter.step({ type: 'tick', now });
    voter.flushAll(now);
    voter.step({ type: 'propose', now, payloads: [payload] });
    voter.flushAll(now);
    expect(voter.core.cachedEntries(logIndex(2), 1, 100)).toHaveLength(1);
    voter.restart(now);
    voter.core.check();
    expect(voter.core.cachedEntries(logIndex(2), 1, 100)).toBeNull();
    voter.step({ type: 'tick', now });
    voter.flushAll(now);
    voter.core.check();
    expect(voter.core.cachedEntries(logIndex(3), 1, 100)).toHaveLength(1);
  });
});

describe('the limit for uncommitted log entries', () => {
  it('the limit for uncommitted entries applies only to entries that were proposed since the last start', () => {
    const voter = new RaftVoter('a', ['a']);
    voter.step({ type: 'tick', now });
    voter.flushAll(now);
    // Far more entries than the cache holds. The hard state on disk doesn't contain their commit index yet, so the
    // server doesn't know after its restart that they are committed.
    for (let entry = 0; entry < 4 * testConfig.cachedEntries; entry += 1) {
      voter.step({ type: 'propose', now, payloads: [payload] });
      voter.flushAll(now);
    }
    voter.restart(now);
    voter.step({ type: 'tick', now });
    voter.step({ type: 'propose', now, payloads: [payload, payload] });
    voter.core.check();
    voter.flushAll(now);
    voter.core.check();
    expect(voter.core.leadership.isLeader).toBe(true);
  });

  it('a leader that has reached the limit for uncommitted entries rejects proposals until entries are committed', () => {
    const voter = new RaftVoter('a', ['a']);
    voter.step({ type: 'tick', now });
    voter.flushAll(now);
    const fitting = Math.floor(testConfig.uncommittedBytes / payload.length);
    const propose = () => voter.step({ type: 'propose', now, payloads: Array(fitting + 1).fill(payload) });
    expect(propose()).toContainEqual({ type: 'refused', from: fitting, reason: 'overloaded' });
    expect(propose()).toContainEqual({ type: 'refused', from: 0, reason: 'overloaded' });
    voter.flushAll(now);
    expect(propose()).toContainEqual({ type: 'accepted', firstIndex: logIndex(fitting + 2), count: fitting });
  });
});
