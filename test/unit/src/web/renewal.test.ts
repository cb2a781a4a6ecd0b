import { QueryClient, QueryObserver } from '@tanstack/react-query';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { noteOwnChange } from '../../../../src/web/api/own-changes.ts';
import { Renewal } from '../../../../src/web/api/renewal.ts';

const restMs = 1_000;

describe('displayed data that changes on the server', () => {
  /** Number of changes so far. Each response contains this number at the time of its request. */
  let changes: number;
  let requests: number;
  let answerMs: number;
  let renewal: Renewal;
  let shown: () => unknown;
  let close: () => void;

  beforeEach(async () => {
    vi.useFakeTimers();
    [changes, requests, answerMs] = [0, 0, 600];
    const client = new QueryClient();
    const observer = new QueryObserver(client, {
      queryKey: ['changes'],
      queryFn: async ({ signal }) => {
        requests += 1;
        const seen = changes;
        await new Promise((done) => setTimeout(done, answerMs));
        signal.throwIfAborted();
        return seen;
      },
    });
    const unsubscribe = observer.subscribe(() => undefined);
    renewal = new Renewal(client, () => ({ queryKey: ['changes'] }));
    shown = () => observer.getCurrentResult().data;
    close = () => {
      renewal.stop();
      unsubscribe();
      client.clear();
    };
    await vi.advanceTimersByTimeAsync(answerMs);
  });
  afterEach(() => {
    close();
    vi.useRealTimers();
  });

  const change = (): void => {
    changes += 1;
    renewal.dataChanged(restMs);
  };

  it('displayed data is updated even if events arrive faster than responses', async () => {
    for (let batch = 0; batch < 40; batch += 1) {
      change();
      await vi.advanceTimersByTimeAsync(250);
    }
    // There is one request every 1.6 s, because the response takes 0.6 s, and the next request is sent 1 s later.
    expect([shown(), requests]).toEqual([36, 7]);
  });

  it('displayed data is loaded once more if it has changed during a request', async () => {
    change();
    await vi.advanceTimersByTimeAsync(restMs + 100);
    change();
    await vi.advanceTimersByTimeAsync(500);
    expect(shown()).toBe(1);
    await vi.advanceTimersByTimeAsync(10_000);
    expect([shown(), requests]).toEqual([2, 3]);
  });

  it('displayed data is no longer loaded after the page was closed', async () => {
    change();
    await vi.advanceTimersByTimeAsync(restMs + 100);
    change();
    renewal.stop();
    await vi.advanceTimersByTimeAsync(10_000);
    expect(requests).toBe(2);
  });

  it("the effects of the user's own action are shown without the usual pause, which returns afterwards", async () => {
    const changeSlowly = (): void => {
      changes += 1;
      renewal.dataChanged(10_000);
    };
    // The event arrives before the response to the action.
    changeSlowly();
    noteOwnChange();
    renewal.hurry();
    await vi.advanceTimersByTimeAsync(1_000);
    expect(shown()).toBe(1);
    changeSlowly();
    await vi.advanceTimersByTimeAsync(1_000);
    expect(shown()).toBe(2);

    await vi.advanceTimersByTimeAsync(4_000);
    changeSlowly();
    await vi.advanceTimersByTimeAsync(2_000);
    expect(shown()).toBe(2);
  });
});
