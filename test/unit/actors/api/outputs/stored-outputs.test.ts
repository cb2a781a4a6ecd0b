import { expect, it } from 'vitest';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

it('finds the stored outputs of earlier attempts of a renamed job', () => {
  const api = new ApiHarness();
  const urlOf = (id: string): unknown =>
    JSON.parse(textOf(api.send('GET', `/v1/jobs/b/executions/${id}/stored-output`)));
  const runOnce = (name: string): string => {
    api.state.launch(name, 1_000);
    const [run] = api.state.running(name);
    return `${run?.stamp}-${run?.node}`;
  };
  api.state.setJob('a', { processors: { s3: {} }, concurrency: 'allow' });
  const first = runOnce('a');
  api.send('POST', '/v1/jobs/a/rename', { body: '{"name":"b"}' });
  const [stored] = api.state.attemptsOfJob('b');
  expect(stored).toMatchObject({ startedAs: 'a' });
  expect(urlOf(first)).toEqual({ url: `https://s3/a/${first}` });
  expect(urlOf('1-n0')).toEqual({ url: 'https://s3/b/1-n0' });
});
