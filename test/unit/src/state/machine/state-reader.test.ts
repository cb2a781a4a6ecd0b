import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ApiStateReader } from '../../../../../actors/api/ports.ts';
import { assert } from '../../../../../src/common/assert.ts';
import { instantOfNs, jobName, wallMs } from '../../../../../src/common/units.ts';
import { keyOfRun } from '../../../../../src/state/runs/records.ts';
import { lmdbStores } from '../../../../../src/store/lmdb-store.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

it('a job shows the end of its latest run, even if the clock was ahead during earlier runs', () => {
  const state = new StateHarness();
  const reader = new ApiStateReader(state.store, () => state.nowMs);
  const run = (atMs: number, outcome: 'success' | 'failed'): void => {
    state.nowMs = wallMs(atMs);
    state.run('a');
    for (const record of state.running('a')) state.finish(record, outcome);
  };
  const endAt = (atMs: number) => instantOfNs((BigInt(atMs + 5) * 1_000_000n) as Parameters<typeof instantOfNs>[0]);
  state.setJob('a');
  const day = 24 * 3_600_000;
  run(T0 + day, 'success');
  run(T0 + day + 1_000, 'failed');
  run(T0 + 1_000, 'success');
  // The time of the last failure is in the future. It is replaced by the end of the next run, which is this success.
  const ends = { lastSuccess: endAt(T0 + 1_000), lastError: endAt(T0 + 1_000) };
  expect(reader.job(jobName('a'))).toMatchObject(ends);
  expect(reader.listedJob(jobName('a'))).toMatchObject(ends);
  run(T0 + 2_000, 'failed');
  expect(reader.job(jobName('a'))).toMatchObject({ ...ends, lastError: endAt(T0 + 2_000) });
});

it('a job name that is too long for a key of the store is treated as unknown', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'carillon-long-names-'));
  const store = lmdbStores(directory).open('state', 'write');
  const reader = new ApiStateReader(store, () => wallMs(T0));
  const name = 'x'.repeat(5_000);
  expect(reader.get('pools', name)).toBeUndefined();
  expect(reader.listedJob(jobName(name))).toBeUndefined();
  await new Promise<void>((resolve) => store.close(resolve));
  rmSync(directory, { recursive: true });
});

it('a run that is read for each of its attempts is only decoded again when it has changed', () => {
  const state = new StateHarness();
  state.setJob('all');
  state.launch('all', 1_000, ['n0', 'n1']);
  const [attempt] = state.running('all');
  assert(attempt !== undefined, 'the run must have begun');
  const read = () => state.reader.get('runs', keyOfRun(attempt.job, attempt.runStamp));
  read();
  expect(read()).toBe(read());
  state.finish(attempt, 'success');
  expect(read()).toMatchObject({ succeeded: 1, pending: 1 });
});
