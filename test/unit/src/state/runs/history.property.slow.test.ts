import fc from 'fast-check';
import { expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import type { FinishItem } from '../../../../../src/state/runs/command-fields.ts';
import { readOutcomes } from '../../../../../src/state/runs/history/stored-outcomes.ts';
import type { DueOutcome } from '../../../../../src/state/runs/records.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

const job = jobName('a');

/** The result of a run, and how its attempts end. */
const runs = fc.constantFrom<readonly [DueOutcome, readonly FinishItem['outcome'][]]>(
  ['succeeded', ['success']],
  ['succeeded', ['success', 'success', 'success']],
  ['failed', ['failed']],
  ['lost', ['lost']],
  ['partially_failed', ['failed', 'success']],
  ['partially_failed', ['lost', ...Array<'success'>(9).fill('success')]],
  ['missed', []],
);
const step = fc.record({
  run: runs,
  afterMs: fc.constantFrom(1_000, 1_000, 1_000, 7_000),
  /** A manual run has the same time as the run before it. */
  isManual: fc.constantFrom(false, false, false, true),
  cleanup: fc.constantFrom(null, null, null, null, 'prune', 'wipe', 'restart'),
});

it('the history and the stored runs together count each run once, whatever the retention', () => {
  fc.assert(
    fc.property(
      fc.array(step, { maxLength: 60, size: 'max' }),
      fc.constantFrom(1, 2, 5, 20, 1_000),
      fc.boolean(),
      (steps, count, hasRules) => {
        const state = new StateHarness();
        if (hasRules) state.adoptRules();
        state.setJob(job, { retention: { count, age: null } });
        const expected: string[] = [];
        for (const {
          run: [result, outcomes],
          afterMs,
          isManual,
          cleanup,
        } of steps) {
          const nodes = outcomes.map((_, at) => `n${at}`);
          if (isManual && nodes.length > 0) state.run(job, nodes);
          else {
            state.nowMs = wallMs(state.nowMs + afterMs);
            state.launch(job, 0, nodes);
          }
          for (const [at, record] of state.running(job).entries()) state.finish(record, outcomes[at] ?? 'success');
          expected.push(`${state.nowMs - T0} ${result}`);
          if (cleanup === 'prune') state.apply({ type: 'prune', items: [{ job, endedBeforeMs: state.nowMs }] });
          if (cleanup === 'wipe') state.apply({ type: 'deleteExecutions', name: job });
          if (cleanup === 'restart') state.restart();
        }
        const results = readOutcomes(state.reader, job).ranges.filter(({ kind }) => kind !== 'settled');
        const counted = results.flatMap(({ kind, firstMs, lastMs, count }) =>
          Array.from(
            { length: count },
            (_, at) => `${firstMs + (at * (lastMs - firstMs)) / Math.max(1, count - 1) - T0} ${kind}`,
          ),
        );
        expect(counted.sort()).toEqual(expected.sort());
      },
    ),
    { numRuns: 40 },
  );
});
