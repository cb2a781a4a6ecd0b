import { describe, expect, it } from 'vitest';
import { logLimits } from '../../../../actors/log/core/limits.ts';
import { Feed, limits } from '../../../../actors/log/feed.ts';
import type { LogEvent } from '../../../../actors/log/protocol.ts';
import { logIndex, monoMs, term } from '../../../../src/common/units.ts';
import { localRef } from '../../../../src/runtime/types.ts';

const feedAfter = (index: number): Feed => new Feed(localRef<LogEvent>('state'), logIndex(index));

describe('the feed of committed entries', () => {
  it('sends committed entries in order, at most limits.entriesPerAppend at a time', () => {
    const feed = feedAfter(3);
    expect(feed.next(logIndex(3))).toBeNull();
    expect(feed.next(logIndex(5))).toMatchObject({ from: 4, to: 5 });
    expect(feed.next(logIndex(100_000))).toMatchObject({ from: 4, to: 3 + logLimits.entriesPerAppend });
  });

  it('continues after the entries that an earlier feed has already sent to the state', () => {
    const feed = feedAfter(250);
    feed.applied(logIndex(263));
    feed.check();
    expect(feed.next(logIndex(263))).toBeNull();
    expect(feed.next(logIndex(264))).toMatchObject({ from: 264, to: 264 });
  });
});

describe('the entries that a follower sends to its state', () => {
  /** Returns a function that reports the commit and the last urgent entry at a time, and returns what is sent. */
  function follower(payloadBytes = 10) {
    const feed = feedAfter(0);
    const take = (atMs: number, commit: number, urgent: number): number[] => {
      const cachedEntries = (from: number, count: number, maxBytes: number) =>
        Array.from(
          { length: Math.min(count, commit - from + 1, Math.max(1, Math.floor(maxBytes / payloadBytes))) },
          (_, at) =>
            ({
              index: logIndex(from + at),
              term: term(1),
              kind: 'command',
              payload: new Uint8Array(payloadBytes),
            }) as const,
        );
      const source = { commitIndex: logIndex(commit), urgentIndex: logIndex(urgent), cachedEntries };
      return [...feed.take(source, monoMs(atMs), () => null)].flatMap(({ entries }) =>
        entries.map(({ index }) => index),
      );
    };
    return { feed, take };
  }

  it('are collected for an interval if nobody waits for them', () => {
    const { feed, take } = follower();
    expect([take(1_000, 1, 0), take(1_050, 2, 0), take(1_100, 3, 0)]).toEqual([[1], [], []]);
    expect(feed.dueAt(logIndex(3))).toBe(1_000 + limits.followerApplyMs);
    expect(take(1_000 + limits.followerApplyMs, 3, 0)).toEqual([2, 3]);
    expect(feed.dueAt(logIndex(3))).toBeNull();
  });

  it('are sent at once if one of them is urgent', () => {
    const { take } = follower();
    expect([take(0, 1, 1), take(1, 2, 1), take(2, 4, 3), take(3, 5, 3)]).toEqual([[1], [], [2, 3, 4], []]);
  });

  it('are sent at once if they would delay the next urgent one, because they are many or large', () => {
    const { take } = follower();
    expect([take(0, 1, 0), take(1, 1 + limits.delayedEntries, 0)]).toEqual([[1], []]);
    expect(take(2, 2 + limits.delayedEntries, 0)).toHaveLength(limits.delayedEntries + 1);
    const large = follower(limits.delayedBytes + 1);
    expect([large.take(0, 1, 0), large.take(1, 2, 0)]).toEqual([[1], [2]]);
  });
});
