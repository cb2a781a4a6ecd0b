import { describe, expect, it } from 'vitest';
import { logLimits } from '../../../../actors/log/core/limits.ts';
import { Feed } from '../../../../actors/log/feed.ts';
import type { LogEvent } from '../../../../actors/log/protocol.ts';
import { logIndex } from '../../../../src/common/units.ts';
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
