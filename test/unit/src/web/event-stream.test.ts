import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { EventStream } from '../../../../src/web/api/event-stream.ts';

const listening = '{"type":"listening","id":"4.3"}';

describe('the event stream of the web UI', () => {
  /** All calls that the stream has made, in order. */
  let calls: string[];
  let answers: boolean;
  let hear: (text: string) => void;
  let closed: () => void;
  let stream: EventStream;

  beforeEach(() => {
    vi.useFakeTimers();
    calls = [];
    answers = true;
    stream = new EventStream({
      connect: (from, heard, ended) => {
        calls.push(`connect ${from}`);
        [hear, closed] = [heard, ended];
        return { send: () => calls.push('send'), close: () => calls.push('close') };
      },
      ask: async () => {
        calls.push('ask');
        if (!answers) throw new Error('no answer');
      },
      wasLost: () => calls.push('lost'),
      isBack: () => calls.push('back'),
    });
    stream.start();
  });
  afterEach(() => vi.useRealTimers());

  const state = (): string => stream.connection().state;
  /** Returns the calls since `done` was last called. */
  const done = (): string => calls.splice(0).join(', ');

  it('reconnects if a connection attempt gets no response', async () => {
    hear(listening);
    closed();
    expect(state()).toBe('offline');
    await vi.advanceTimersByTimeAsync(500);
    expect(done()).toBe('connect null, close, connect 4.3');
    await vi.advanceTimersByTimeAsync(6_000);
    expect(done()).toBe('lost, close, connect 4.3');
    hear(listening);
    expect([state(), done()]).toEqual(['live', 'back']);
  });

  it('has all data loaded again after the first connection, but not after a reconnection without missed events', async () => {
    const news: boolean[] = [];
    stream.listen(({ missed }) => news.push(missed));
    hear(listening);
    await vi.advanceTimersByTimeAsync(250);
    expect(news.splice(0)).toEqual([true]);
    closed();
    await vi.advanceTimersByTimeAsync(500);
    hear(listening);
    await vi.advanceTimersByTimeAsync(250);
    expect(news).toEqual([]);
  });

  it('the event stream has the state `live` only while the server responds', async () => {
    hear(listening);
    await vi.advanceTimersByTimeAsync(5_000);
    expect([state(), done()]).toEqual(['live', 'connect null, send, ask, send, ask']);
    answers = false;
    await vi.advanceTimersByTimeAsync(2_500);
    expect([state(), done()]).toEqual(['offline', 'send, ask, lost, close']);
  });

  it('still detects an unresponsive server after it has reconnected', async () => {
    hear(listening);
    vi.advanceTimersByTime(2_500);
    closed();
    vi.advanceTimersByTime(500);
    hear(listening);
    answers = false;
    await vi.advanceTimersByTimeAsync(2_500);
    expect(state()).toBe('offline');
  });
});
