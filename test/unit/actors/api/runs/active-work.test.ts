import { describe, expect, it } from 'vitest';
import { ActiveWork } from '../../../../../actors/api/runs/running.ts';
import { CoalescedRead } from '../../../../../actors/api/server/shared-reads.ts';
import { wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness } from '../../../../support/api/api-harness.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

/** A fake clock. The test runs the scheduled turns in the order of their due times. */
class Turns {
  nowMs = wallMs(0);
  #planned: { readonly at: number; readonly turn: () => void }[] = [];

  readonly clock = {
    nowMs: () => this.nowMs,
    after: (delayMs: number, turn: () => void) => {
      this.#planned.push({ at: this.nowMs + delayMs, turn });
      return () => undefined;
    },
  };

  /** Runs the next scheduled turn. Each turn takes 2 ms. */
  next(): boolean {
    const [first] = this.#planned.sort((a, b) => a.at - b.at);
    if (first === undefined) return false;
    this.#planned = this.#planned.filter((one) => one !== first);
    this.nowMs = wallMs(Math.max(this.nowMs, first.at) + 2);
    first.turn();
    return true;
  }
}

describe('a long read shared by several requests', () => {
  it('a long read runs once for all requests that arrive while it runs or soon after', () => {
    const turns = new Turns();
    let readings = 0;
    const heard: string[] = [];
    const reading = new CoalescedRead(function* () {
      readings += 1;
      yield;
      yield;
      return readings;
    }, turns.clock);
    const ask = (who: string): void => reading.get((result) => heard.push(`${who} ${result}`));
    ask('a');
    turns.next();
    ask('b');
    expect(heard).toEqual([]);
    turns.next();
    ask('c');
    expect(heard).toEqual(['a 1', 'b 1', 'c 1']);
    // The cached result expires, so the next request starts a new read.
    while (turns.next());
    ask('d');
    while (turns.next());
    expect(heard.at(-1)).toBe('d 2');
  });

  it('the result is not cached for longer than the given time, however long the read takes', () => {
    const turns = new Turns();
    let readings = 0;
    const reading = new CoalescedRead(
      function* () {
        readings += 1;
        yield;
        return readings;
      },
      turns.clock,
      1_000,
    );
    const heard: number[] = [];
    const ask = (): void => reading.get((result) => heard.push(result));
    ask();
    turns.nowMs = wallMs(5_000);
    turns.next();
    ask();
    turns.next();
    expect(turns.nowMs).toBeLessThan(6_100);
    ask();
    turns.next();
    expect(heard).toEqual([1, 1, 2]);
  });

  it('a read that ends within one turn of the event loop runs separately for each request', () => {
    let value = 1;
    const reading = new CoalescedRead(function* (): Generator<void, number> {
      if (value < 0) yield;
      return value;
    }, new Turns().clock);
    const heard: number[] = [];
    reading.get((result) => heard.push(result));
    value = 2;
    reading.get((result) => heard.push(result));
    expect(heard).toEqual([1, 2]);
  });
});

describe('the list of running attempts', () => {
  it('the list of running attempts is complete even if reading it takes several turns of the event loop', () => {
    const state = new StateHarness();
    const names = Array.from({ length: 450 }, (_, index) => `job-${String(index).padStart(3, '0')}`);
    for (const name of names) state.setJob(name, { retries: 1 });
    for (const name of names) state.run(name);
    const turns = new Turns();
    const underWay = new ActiveWork({ ...new ApiHarness().services, ...turns.clock, state: state.reader });
    const found: (readonly string[])[] = [];
    underWay.attempts(null, (attempts) => found.push(attempts.map(({ job }) => job)));
    let count = 0;
    while (found.length === 0 && turns.next()) count += 1;
    expect(found[0]).toEqual(names.toReversed());
    expect(count).toBe(4);
    underWay.running(({ loads }) => {
      expect([...loads.values()]).toEqual([{ running: 450, jobs: names.slice(0, 5) }]);
    });
  });
});
