import { describe, expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

describe('open attempts', () => {
  it('are found without a scan of the runs, even if a job has many launches', () => {
    const harness = new StateHarness();
    const launches = 50;
    for (const name of ['a', 'b']) {
      harness.setJob(name);
      for (let launch = 0; launch < launches; launch += 1) harness.run(name);
    }
    harness.store.visits = 0;
    let open = 0;
    harness.reader.eachOpenAttempt(() => {
      open += 1;
    });
    expect(open).toBe(2 * launches);
    // A few records of the timeline lead to the runs, which are read by their keys.
    expect(harness.store.visits).toBe(2);
  });

  it('do not include attempts that have ended, regardless of the order in which they ended', () => {
    const harness = new StateHarness();
    harness.setJob('a', { retries: 1 });
    for (let launch = 0; launch < 5; launch += 1) {
      harness.nowMs = wallMs(harness.nowMs + 1_000);
      harness.run('a', ['n0', 'n1']);
    }
    for (const [at, record] of harness.running('a').entries()) {
      if (at < 2 || at === 4 || at > 7) harness.finish(record, 'success');
      else if (at === 5) harness.finish(record, 'failed');
    }
    harness.assignAll();
    const found: string[] = [];
    harness.reader.eachOpenAttempt(({ stamp, node }) => found.push(`${stamp}-${node}`));
    const running = harness.running('a').map(({ stamp, node }) => `${stamp}-${node}`);
    expect(running).toHaveLength(5);
    expect(found.sort()).toEqual(running);
  });
});
