import { afterEach, beforeEach, expect, it } from 'vitest';
import { textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let api: HttpApi;
let folder: TemporaryFolder;
beforeEach(async () => {
  api = await HttpApi.start();
  folder = new TemporaryFolder();
});
afterEach(() => {
  api.close();
  folder.remove();
});

const BATCH = 'POST /v1/job-batches';
const link = (at: number): object => ({
  name: `link-${at}`,
  command: 'true',
  ...(at === 0 ? { schedule: '@manually' } : { after: `link-${at - 1}` }),
});
const chainOf = (length: number): readonly object[] => Array.from({ length }, (_, at) => link(at));

function apply(jobs: readonly object[], ...flags: readonly string[]) {
  folder.write('a.json', jobs);
  api.requests.length = 0;
  return api.cli(['apply', '.', '--yes', ...flags], noTerminal, folder.path);
}

/** Calls `act` after the jobs were checked, and before the first of them is saved. */
function beforeFirstBatch(act: () => void): void {
  api.intercept = () => {
    if (api.requests.at(-1) === BATCH && api.writes().length === 1) act();
    return false;
  };
}

it('apply creates, prunes and restores a long chain with one request each', async () => {
  api.harness.signature = { by: { who: 'ci', from: '10.1.2.3', atMs: api.harness.state.nowMs }, keepsFormer: true };
  expect(await apply(chainOf(30))).toMatchObject({ exitCode: 0 });
  expect([api.writes(), api.names().length]).toEqual([[BATCH], 30]);
  expect(await apply(chainOf(1), '--prune')).toMatchObject({ exitCode: 0 });
  expect([api.writes(), api.names()]).toEqual([[BATCH], ['link-0']]);
  expect((await apply(chainOf(30))).out).toContain('undoes its deletion');
  expect([api.writes(), api.names().length]).toEqual([[BATCH], 30]);
});

it('apply divides jobs that exceed one request', async () => {
  const long = chainOf(20).map((job) => ({ ...job, metadata: { text: 'ä'.repeat(40_000) } }));
  expect(await apply(long)).toMatchObject({ exitCode: 0 });
  expect([api.writes(), api.names().length]).toEqual([[BATCH, BATCH], 20]);
});

it('after a refusal in a batch, the descendants of that job are left out, and all other jobs are saved', async () => {
  api.create({ name: 'other' });
  beforeFirstBatch(() => api.harness.send('DELETE', '/v1/jobs/other'));
  const orphan = { name: 'orphan', command: 'true', after: { jobs: ['link-1', 'other'] } };
  const child = { name: 'child', command: 'true', after: 'orphan' };
  const grandchild = { name: 'grandchild', command: 'true', after: 'child' };
  const { exitCode, error } = await apply([...chainOf(8), orphan, child, grandchild]);
  expect(exitCode).toBe(3);
  expect(error).toContain('job orphan: specified parent job not found');
  expect(error).toContain('job child: its parent orphan was rejected');
  expect(error).toContain('job grandchild: its parent child was rejected');
  expect([api.writes(), api.names()]).toEqual([[BATCH, BATCH], chainOf(8).map((_, at) => `link-${at}`)]);
});

it('a job that is already gone does not stop a batch of deletions', async () => {
  await apply(chainOf(8));
  beforeFirstBatch(() => api.harness.send('DELETE', '/v1/jobs/link-7'));
  expect(await apply(chainOf(1), '--prune')).toMatchObject({ exitCode: 0 });
  expect(api.names()).toEqual(['link-0']);
});

it('apply stops if the server refuses all changes of a batch', async () => {
  api.harness.services.pause.isPaused = true;
  expect(await apply(chainOf(8))).toMatchObject({
    exitCode: 3,
    error: expect.stringContaining('New job submissions are currently paused; 0 of 8 changes were made'),
  });
});

it('apply sends plain requests to a server without batches', async () => {
  api.intercept = (exchange) => {
    if (api.requests.at(-1) === BATCH) Object.assign(exchange.request, { target: '/v1/unknown' });
    return false;
  };
  expect(await apply(chainOf(8))).toMatchObject({ exitCode: 0 });
  expect([api.writes().length, api.names().length]).toEqual([9, 8]);
});

it('the server begins no further group when the client has gone', async () => {
  const abortListeners: (() => void)[] = [];
  api.intercept = (exchange) => {
    if (api.requests.at(-1) !== BATCH) return false;
    const begin = exchange.stream;
    exchange.onAborted = (listener) => void abortListeners.push(listener);
    exchange.stream = (head) => {
      const stream = begin(head);
      const write = (chunk: Uint8Array): void => {
        stream.write(chunk);
        for (const listener of abortListeners) listener();
        stream.cut();
      };
      return { ...stream, write };
    };
    return false;
  };
  expect(await apply(chainOf(8))).toMatchObject({
    exitCode: 4,
    error: expect.stringContaining('of 8 changes were made. Repeat the command'),
  });
  expect(api.names()).toEqual(['link-0']);
});

const sendBatch = (groups: readonly (readonly object[])[], token = '') =>
  fetch(`${api.url}/v1/job-batches`, {
    method: 'POST',
    body: JSON.stringify({ groups }),
    headers: token === '' ? {} : { authorization: `Bearer ${token}` },
  });
const deletion = (name: string): object => ({ method: 'DELETE', path: `/v1/jobs/${name}` });

it('each request of a batch needs the permission for its own job, and a failure ends the batch', async () => {
  for (const name of ['web-a', 'web-b', 'etl-a']) api.create({ name });
  const body = JSON.stringify({ name: 'web', role: 'operator', jobs: 'web-' });
  const { token } = JSON.parse(textOf(api.harness.send('POST', '/v1/tokens', { body })));
  const answer = await sendBatch([[deletion('web-a'), deletion('etl-a')], [deletion('web-b')]], token);
  expect(await answer.json()).toMatchObject([{ status: 200 }, { status: 403, may_repeat: false }]);
  expect(api.names()).toEqual(['etl-a', 'web-b']);
});

it.each([
  [[{ method: 'POST', path: '/v1/job-batches' }]],
  [[{ method: 'POST', path: '/v1/jobs/a/run' }]],
  [[deletion('a/executions')]],
  [Array.from({ length: 65 }, () => deletion('a'))],
])('an invalid batch changes nothing: %#', async (group) => {
  api.create({ name: 'a' });
  const { status } = await sendBatch([[deletion('a')], group]);
  expect([status, api.names()]).toEqual([400, ['a']]);
});
