import { describe, expect, it, onTestFinished } from 'vitest';
import { jobYaml } from '../../../../../src/cli/jobs/apply/job-yaml.ts';
import { jobName, nodeName } from '../../../../../src/common/units.ts';
import { outboundTag } from '../../../../../src/state/nodes/targets.ts';
import { ApiHarness, testMember } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';

const fleet = {
  s1: { role: 'db', dc: 'dc1' },
  'web-1': { role: 'web', dc: 'dc1', rack: 'r1' },
  'web-2': { role: 'web', dc: 'dc1', rack: 'r7' },
  gate: { role: 'api', dc: 'dc2', rack: 'r21' },
  edge: { role: 'api', dc: 'dc1', [outboundTag]: 's1' },
};

async function serve() {
  const harness = new ApiHarness();
  harness.members = Object.entries(fleet).map(([name, tags]) => ({
    ...testMember,
    name: nodeName(name),
    tags: { ...testMember.tags, ...tags },
  }));
  const api = await HttpApi.serve(harness);
  onTestFinished(() => api.close());
  const applyFile = (file: string, ...options: string[]) =>
    api.cli(['apply', '-', ...options], undefined, undefined, file);
  const apply = (lines: string, ...options: string[]) =>
    applyFile(`name: a\nschedule: "@daily"\ncommand: work\n${lines}\n`, ...options);
  return { harness, api, apply, applyFile, tags: () => harness.state.reader.job(jobName('a'))?.tags };
}

describe('a job file', () => {
  it.each([
    [
      'tags: { role: [web, api], rack: except r7 }',
      { role: 'web or api', rack: 'except r7' },
      /role: \[web, api]|- api/,
    ],
    ['tags: { role: web or api:1 }', { role: 'web or api:1' }, /web or api:1/],
    ['node: [web-1, gate]', { node: 'web-1 or gate' }, /node: \[web-1, gate]|- gate/],
    ['node: web-1 or gate:1', { node: 'web-1 or gate:1' }, /node: .?web-1 or gate:1/],
    ['node: except web-1 or gate', { node: 'except web-1 or gate', region: 'global:1' }, /node: except web-1 or gate/],
    ['tags: { version: [1.10, 2] }', { version: '1.10 or 2' }, /1\.10/],
  ])('with %j is unchanged by an export, and by a client of Dkron', async (lines, stored, written) => {
    const { harness, apply, applyFile, tags } = await serve();
    expect(await apply(lines)).toMatchObject({ exitCode: 0 });
    expect(tags()).toEqual(stored);
    const body = Buffer.from(harness.send('GET', '/v1/jobs/a').body).toString();
    for (const spelling of ['api', 'short'] as const) {
      const exported = jobYaml(JSON.parse(body), spelling);
      expect(exported).toMatch(written);
      expect((await applyFile(exported)).out).toContain('0 to change, 0 to delete, 1 unchanged');
    }
    expect(harness.send('POST', '/v1/jobs', { body }).status).toBe(201);
    expect(tags()).toEqual(stored);
  });

  it.each([
    ['node: a or b', 'write "node: [a, b]" to run the job on each of these nodes, or "node: a or b:1"'],
    ['tags: { role: [] }', 'the list for the tag role is empty'],
    ['tags: { role: [web, "api:1"] }', 'can only contain plain values'],
    ['node: [except a, b]', 'can only contain plain values'],
    ['tags: { role: [except, b] }', 'can only contain plain values'],
  ])('with %j is refused', async (lines, message) => {
    const { apply, tags } = await serve();
    expect((await apply(lines)).error).toContain(message);
    expect(tags()).toBeUndefined();
  });
});

describe('apply', () => {
  it.each([
    ['tags: { role: [web, apj] }', 'the alternative role=apj matches no running node; the nearest value is api'],
    [
      'tags: { role: api, rack: except r22 }',
      'the exclusion rack=r22 matches no running node; the nearest value is r21',
    ],
    ['node: except s1', 'the job runs on one of gate, web-[1–2], and on no outbound agent'],
    ['node: except s1\ntags: { dc: "dc1:1" }', 'the job runs on one of web-[1–2], and on no outbound agent'],
  ])('has a note for %j, which passes --strict', async (lines, note) => {
    const { exitCode, error } = await (await serve()).apply(lines, '--strict');
    expect(error).toContain(note);
    expect(exitCode).toBe(0);
  });

  it('has no note if a tag of the user selects the nodes, and each value exists', async () => {
    const { apply } = await serve();
    expect((await apply('tags: { role: [web, api], rack: except r7 }')).error).toBe('');
  });

  it.each([
    ['tags: { role: "!db" }', '"!db" is compared literally, so write "role: except db"'],
    ['tags: { role: not db }', 'write "role: except db"'],
    ['tags: { role: "web,api:1" }', 'write "role: web or api:1"'],
  ])('and why show the spelling for %j, which matches no node', async (lines, hint) => {
    const { api, apply } = await serve();
    const { error } = await apply(lines);
    expect(error).toMatch(/^Warning: job a: no running node has the tags/);
    expect(error).toContain(hint);
    expect((await api.cli(['why', 'a'])).out).toContain(hint);
  });

  it.each([
    ['"except web-1, gate"', 'so write "node: except web-1 or gate"'],
    ['web-*', 'tags have no patterns, so list the values, as in "node: [web-1, web-2]"'],
    ['except web-*', 'list the values, as in "node: except web-1 or web-2"'],
  ])('refuses the node %s, which can only be a mistake', async (value, hint) => {
    const refused = await (await serve()).apply(`tags: { role: web, node: ${value} }`);
    expect(refused).toMatchObject({ exitCode: 3, error: expect.stringContaining(hint) });
  });

  it('refuses a count for each alternative', async () => {
    const { apply } = await serve();
    expect((await apply('tags: { role: "web:1 or api:1" }')).error).toContain('write one number at the end');
  });

  it('says which nodes a changed job gains and loses', async () => {
    const { apply } = await serve();
    await apply('tags: { role: web }');
    const { out } = await apply('tags: { role: [web, api], rack: except r7 }', '--dry-run');
    expect(out).toContain('    gains 2 nodes: edge, gate\n    loses 1 node: web-2\n');
    expect((await apply('tags: { role: "web:1" }', '--dry-run')).out).not.toMatch(/gains|loses/);
  });
});

it('why names the tag that leaves out a host', async () => {
  const { api, apply } = await serve();
  await apply('tags: { role: web, rack: except r7 or r21 }');
  expect((await api.cli(['why', 'a'])).out).toMatch(/The tag rack=except r7 or r21 leaves out web-2\n/);
  expect((await api.cli(['why', 'a@web-2'])).out).toContain('the tag rack=except r7 or r21 leaves out web-2');
  expect((await api.cli(['why', 'a@s1'])).out).toContain('the tag role=web leaves out s1');
});

it('a filter by tag finds a job by each alternative, but not by an exclusion', async () => {
  const { harness, applyFile } = await serve();
  const roles = { both: 'api or web:1', none: 'except web', other: 'webs', plain: 'web:2' };
  const jobs = Object.entries(roles).map(([name, role]) => ({
    name,
    schedule: '@daily',
    command: 'work',
    tags: { role },
  }));
  await applyFile(JSON.stringify(jobs));
  const found: { name: string }[] = JSON.parse(
    Buffer.from(harness.send('GET', '/v1/jobs?tags[role]=web').body).toString(),
  );
  expect(found.map(({ name }) => name)).toEqual(['both', 'plain']);
});
