import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { ClusterMember } from '../../../../../actors/api/nodes/cluster-view.ts';
import { nodeName } from '../../../../../src/common/units.ts';
import { writeRunOn } from '../../../../../src/web/format/run-on.ts';
import { testMember, textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const timing = { name: 'a', schedule: '0 0 9 * * *' };
const short = { ...timing, command: 'work' };
const long = { ...timing, executor: 'shell', executor_config: { command: 'work' } };
const [onOne, onAll] = [{ region: 'global:1' }, { region: 'global' }];
const bothLines = 'write "tags: { region: global:1 }". To run it on all, write "tags: { region: global }"';
const second: ClusterMember = { ...testMember, name: nodeName('second') };

async function start(...others: readonly ClusterMember[]) {
  const api = await HttpApi.start();
  const folder = new TemporaryFolder();
  onTestFinished(() => {
    api.close();
    folder.remove();
  });
  api.harness.members = [testMember, ...others];
  /** With an `answer`, the command has a terminal. */
  const apply = (jobs: unknown, answer?: string) => {
    folder.write('jobs.json', JSON.stringify(jobs));
    const ask = async (question: string): Promise<string> => (question.startsWith('Apply') ? 'y' : (answer ?? ''));
    return answer === undefined
      ? api.cli(['apply', 'jobs.json', '--yes'], noTerminal, folder.path)
      : api.cli(['apply', 'jobs.json'], { ...noTerminal, ask }, folder.path);
  };
  const send = (method: string, path: string, body: object) =>
    api.harness.send(method, `/v1/${path}`, { body: JSON.stringify(body) });
  const tags = () => JSON.parse(textOf(api.harness.send('GET', '/v1/jobs/a'))).tags;
  return { api, folder, apply, send, tags };
}

it.each([
  [{}, onOne],
  [{ tags: { node: 'except second' } }, { node: 'except second', ...onOne }],
  [{ placement: 'round_robin' }, onOne],
  [{ tags: { dc: 'dc1' } }, { dc: 'dc1' }],
  [{ per_node: true }, null],
  [{ schedule: undefined, after: 'first', placement: 'parent' }, null],
  [{ command: undefined, schedule: '0 9 * * *', heartbeat: {} }, null],
])('a short job with %j gets the tags %j, from a file and from a request', async (keys, expected) => {
  const [ofFile, ofRequest] = [await start(second), await start(second)];
  for (const { api } of [ofFile, ofRequest]) api.create({ name: 'first' });
  expect(await ofFile.apply({ ...short, ...keys })).toMatchObject({ exitCode: 0 });
  expect(ofRequest.send('POST', 'jobs', { ...short, ...keys }).status).toBe(201);
  expect([ofFile.tags(), ofRequest.tags()]).toEqual([expected, expected]);
  expect((await ofFile.apply({ ...short, ...keys })).out).toContain('1 unchanged');
});

it('the form states its choice, also if the cluster would do the same without tags', () => {
  for (const untagged of ['one', 'all'] as const) {
    const written = [1, null].map((count) => writeRunOn({ count, tags: {} }, { untagged, region: 'global' }));
    expect(written).toEqual([onOne, onAll]);
  }
});

it('a stored job without tags gets one node if that moves no work', async () => {
  const [alone, chosen] = [await start(), await start(second)];
  chosen.send('PUT', 'settings', { untagged_jobs: 'one' });
  for (const { api, apply, tags } of [alone, chosen]) {
    api.create(long);
    expect((await apply(short)).out).toContain('tags.region: not set → "global:1"');
    expect(tags()).toEqual(onOne);
  }
});

it.each([
  ['short', 'no tags', short, long, second],
  ['short', 'no tags, and a node that is shut down', short, long, { ...second, status: 'left' }],
  ['short', 'the tag of the region', short, { ...long, tags: onAll }, second],
  ['long', 'no tags', long, long, second],
  ['long', 'one node', long, { ...long, tags: onOne }, second],
  ['long', 'not been created', long, null, second],
] as const)('a %s file without tags needs a choice if its job has %s', async (_spelling, _has, file, stored, node) => {
  for (const [answer, expected] of [
    ['y', onOne],
    ['n', onAll],
  ] as const) {
    const { api, apply, tags } = await start(node);
    if (stored !== null) api.create(stored);
    expect(await apply(file)).toMatchObject({ exitCode: 3, error: expect.stringContaining(bothLines) });
    expect(api.requests.filter((request) => !request.startsWith('GET'))).toEqual([]);
    expect((await apply(file, answer)).error).toContain(`add "tags: { region: ${expected.region} }"`);
    expect(tags()).toEqual(expected);
    expect(await apply({ ...file, tags: expected })).toMatchObject({ out: expect.stringContaining('1 unchanged') });
  }
});

it("a job in Dkron's spelling gets no tags", async () => {
  const [alone, several] = [await start(), await start(second)];
  await alone.apply(long);
  several.send('POST', 'jobs', long);
  expect([alone.tags(), several.tags()]).toEqual([null, null]);
});

it.each([
  ['all', onAll],
  ['one', onOne],
])('exports say that a job without tags runs on %s', async (rule, expected) => {
  const { api, folder, send } = await start(second);
  send('PUT', 'settings', { untagged_jobs: rule });
  api.create(long);
  const texts = [(await api.cli(['jobs', 'get', 'a'])).out];
  for (const flags of [[], ['--short']]) {
    await api.cli(['jobs', 'export', 'out', ...flags], noTerminal, folder.path);
    texts.push(readFileSync(join(folder.path, 'out', 'a.yaml'), 'utf8'));
  }
  for (const text of texts) {
    const other = await start(second);
    await other.api.cli(['apply', '-'], noTerminal, '/', text);
    expect(other.tags()).toEqual(expected);
  }
});

it('no run is planned for a job without tags that several nodes would run', async () => {
  const { api, send } = await start();
  const at = { at: '1h' };
  const plan = (key: string) => [
    send('POST', 'jobs/a/planned-runs', at),
    send('PUT', `jobs/a/planned-runs/${key}?create`, at),
  ];
  api.create(long);
  expect(plan('early').map(({ status }) => status)).toEqual([201, 200]);
  api.harness.members = [testMember, second];
  for (const answer of plan('late'))
    expect([answer.status, JSON.parse(textOf(answer)).message]).toEqual([400, expect.stringContaining(bothLines)]);
  expect(send('PUT', 'jobs/a/planned-runs/early?create', { at: '2h' }).status).toBe(200);
  api.create({ ...long, tags: onAll });
  expect(plan('late').map(({ status }) => status)).toEqual([201, 200]);
});
