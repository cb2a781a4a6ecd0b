import { beforeEach, expect, it } from 'vitest';
import { findUnneededOutputs, sendWholeOutput } from '../../../../../actors/api/outputs/whole-outputs.ts';
import { type AttemptId, attemptIdOf, jobName, wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { NODE } from '../../../../support/state/state-harness.ts';

const whole = `warning\n${'x'.repeat(100_000)}`;
let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
  api.state.setJob('a');
  api.wholeOutput = Buffer.from(whole);
});

/** Without `droppedBytes`, the attempt keeps running. */
function attempt(droppedBytes?: number): AttemptId {
  api.state.nowMs = wallMs(api.state.nowMs + 10_000);
  api.state.launch('a', 0);
  const record = api.state.running('a')[0]!;
  if (droppedBytes !== undefined) api.state.finish(record, 'success', 'stored', undefined, undefined, droppedBytes);
  return attemptIdOf(record.stamp, record.node);
}

const download = (id: string, more = '') => api.send('GET', `/v1/jobs/a/executions/${id}/output?full${more}`);

it("the file is served for a cut output, but not in the place of a processor's note", () => {
  expect(textOf(download(attempt(9)))).toBe(whole);
  expect(textOf(download(attempt(0)))).toBe('stored');
  expect(api.services.running.downloads).toBe(0);
});

it('a download continues at the byte that the client names', () => {
  expect(textOf(download(attempt(9), '&from=3'))).toBe(whole.slice(3));
  expect(textOf(download(attempt(9), `&from=${whole.length + 1}`))).toBe('');
  expect(textOf(download(attempt(0), '&from=3'))).toBe('red');
});

it('the beginning of an output is served, but is not called whole', () => {
  const id = attempt(9);
  const check = () => JSON.parse(textOf(api.send('GET', `/v1/jobs/a/executions/${id}/whole-output`)));
  expect(check()).toEqual({ bytes: whole.length });
  expect(download(id).headers).not.toContainEqual(['Carillon-Incomplete', 'true']);
  api.isWholeOutputPartial = true;
  expect(check()).toEqual({ partial_bytes: whole.length, problem: expect.stringContaining('only has the first') });
  expect(download(id).headers).toContainEqual(['Carillon-Incomplete', 'true']);
  expect(textOf(download(id))).toBe(whole);
});

it.each(['&times', '&follow'])('full is refused together with %s', (more) => {
  expect(download(attempt(9), more).status).toBe(400);
});

it('a slow client holds back the node, and the response is cut if the node then disappears', () => {
  const calls: string[] = [];
  let resume = (): void => undefined;
  const stream = {
    isBehind: true,
    write: () => void calls.push('write'),
    whenReady: (ready: () => void) => {
      resume = ready;
    },
    end: () => void calls.push('end'),
    cut: () => void calls.push('cut'),
  };
  const stop = sendWholeOutput(api.services, { id: attempt(9), from: 0, totalBytes: whole.length }, stream);
  expect([calls, api.services.running.downloads]).toEqual([['write'], 1]);
  api.wholeOutput = 'away';
  resume();
  stop();
  expect([calls, api.services.running.downloads]).toEqual([['write', 'cut'], 0]);
});

it('a node only keeps the files of cut or running attempts, even if their job was renamed', () => {
  const [cut, note, running, deleted] = [attempt(9), attempt(0), attempt(), '1-n0' as AttemptId];
  const outputs = [cut, note, running, deleted].map((id) => ({ id, job: jobName('a') }));
  const unneeded = () => findUnneededOutputs(api.state.reader, { type: 'outputsKept', node: NODE, outputs });
  expect(unneeded()).toEqual([note, deleted]);
  expect(api.send('POST', '/v1/jobs/a/rename', { body: '{"name":"b"}' }).status).toBe(200);
  expect(unneeded()).toEqual([note, deleted]);
});
