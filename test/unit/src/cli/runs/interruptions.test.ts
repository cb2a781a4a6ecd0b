import { expect, it } from 'vitest';
import { createWorkEnd } from '../../../../../actors/executor/core/tracked-attempts.ts';
import { wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import type { WayOfEnding } from '../../../../../src/state/runs/attempts/endings.ts';
import { ApiHarness } from '../../../../support/api/api-harness.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';
import { finishItem } from '../../../../support/state/state-harness.ts';

/** Returns the command line of a cluster whose job `a` has ended in this way. */
async function endedWith(way: WayOfEnding, error: string, stop: 'node' | null) {
  const api = new ApiHarness();
  const { state } = api;
  state.setJob('a', { schedule: '@daily' });
  state.nowMs = wallMs(state.nowMs + 1_000);
  state.launch('a', 0);
  const result = { success: false, output: new Uint8Array(), droppedBytes: 0, way, error };
  const { ending } = createWorkEnd('a', result, stop, 1_000);
  const items = state
    .running('a')
    .map((one) => ({ ...finishItem(one, 'failed', error, state.nowMs), ...(ending && { ending }) }));
  state.apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items });
  return await commandLineOf(api);
}

it('why names a shutdown instead of its signal', async () => {
  const cli = await endedWith({ code: 'signal', value: 'terminated' }, 'signal: terminated', 'node');
  const { out } = await cli('why', 'a');
  expect(out).toMatch(/^Failed .*its node shut down/m);
  expect(out).not.toContain('signal');
});

it.each(['why a', 'status a', 'jobs list'])('%s says what to do about a call without a response', async (command) => {
  const cli = await endedWith({ code: 'no_response', value: '30000' }, 'context deadline exceeded', null);
  expect((await cli(...command.split(' '))).out).toMatch(/within 30 s.*may still be working. Raise "timeout"/);
});
