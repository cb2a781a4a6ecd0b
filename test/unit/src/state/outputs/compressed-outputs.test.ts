import { randomBytes } from 'node:crypto';
import { beforeEach, expect, it } from 'vitest';
import { attemptIdOf, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { gzip } from '../../../../../src/encoding/gzip.ts';
import { compressOutput } from '../../../../../src/state/outputs/compressed-outputs.ts';
import { outputLimits } from '../../../../../src/state/outputs/limits.ts';
import { ParentRuns } from '../../../../../src/state/runs/chains/parent-runs.ts';
import type { AttemptRecord } from '../../../../../src/state/runs/records.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { finishItem, StateHarness } from '../../../../support/state/state-harness.ts';

const log = `${Array.from({ length: 2_000 }, (_, at) => `invoice ${at} was booked\n`).join('')}all done\n`;
const compressed = compressOutput(Buffer.from(log));

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
  api.state.setJob('a');
});

function finish(attempts: readonly AttemptRecord[], output = compressed): string {
  const { state } = api;
  const items = attempts.map((attempt) => ({ ...finishItem(attempt, 'success', '', state.nowMs), ...output }));
  state.apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items });
  return attempts.map(({ stamp, node }) => `/v1/jobs/a/executions/${attemptIdOf(stamp, node)}/output`).join();
}

function run(output = compressed): string {
  api.state.run('a');
  return finish(api.state.running('a'), output);
}

const outputsIn = (state: StateHarness) =>
  state.attemptsOfJob('a').map((one) => Buffer.from(state.reader.output(one)).toString());

it('short and incompressible outputs stay as they are', () => {
  expect([Buffer.alloc(500), randomBytes(50_000)].map(compressOutput)).toEqual([null, null]);
});

it('the API, a search and a child get the original bytes', () => {
  const { state } = api;
  state.setJob('child', { schedule: '', parentJob: 'a' });
  expect(textOf(api.send('GET', run()))).toBe(log);
  expect(state.attemptsOfJob('a')).toMatchObject([{ outputBytes: log.length }]);
  expect(state.reader.list('outputs')[0]?.length).toBeLessThan(log.length / 5);
  state.nowMs = wallMs(state.nowMs + 1_000);
  expect(textOf(api.send('GET', '/v1/executions/matches?text=1234'))).toContain('invoice 1234 was booked');
  const parents = state.reader
    .list('work')
    .flatMap(({ job, runStamp }) => new ParentRuns(state.reader).of({ job, runStamp }));
  expect(parents).toMatchObject([{ output: expect.stringContaining('invoice 1999 was booked\nall done') }]);
});

it('a backup has the original bytes, and a restore compresses them again', () => {
  run();
  const backup = backupBytes(api.state);
  expect(Buffer.from(backup).includes(log)).toBe(true);
  const restored = new StateHarness();
  restoreBytes(restored, backup, (command) => restored.apply(command));
  expect([outputsIn(restored), restored.attemptsOfJob('a')[0]?.compressedBytes]).toEqual([
    [log],
    compressed?.compressedBytes,
  ]);
});

it('a late result can be compressed too', () => {
  api.state.run('a');
  const attempts = api.state.running('a');
  for (const attempt of attempts) api.state.finish(attempt, 'lost', 'attempt lost');
  finish(attempts);
  expect(outputsIn(api.state)).toEqual([log]);
});

it.each([
  ['damaged', gzip(Buffer.from(log)).fill(7, 100, 104)],
  ['far too long', gzip(Buffer.alloc(outputLimits.outputLimitBytes + 1))],
])('data that is %s gives an error for that output only', (_, output) => {
  const paths = [run({ output, compressedBytes: output.length }), run(), '/v1/jobs/a/executions'];
  expect(paths.map((path) => api.send('GET', path).status)).toEqual([500, 200, 200]);
  expect(outputsIn(api.state)).toEqual([expect.stringContaining('is damaged'), log]);
});
