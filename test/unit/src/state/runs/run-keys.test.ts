import { expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

it('removes expired idempotency keys when new ones are stored', () => {
  const state = new StateHarness();
  state.setJob('load');
  for (let hour = 0; hour < 72; hour += 1) {
    state.nowMs = wallMs(state.nowMs + 3_600_000);
    const result = state.run('load', ['n0'], undefined, `hour-${hour}`);
    expect(result.type).toBe('launched');
    for (const attempt of state.running('load')) state.finish(attempt, 'success');
  }
  expect(state.reader.list('runKeys')).toHaveLength(runLimits.runKeyMs / 3_600_000);
  expect(state.reader.list('runKeyOrder')).toHaveLength(runLimits.runKeyMs / 3_600_000);
});
