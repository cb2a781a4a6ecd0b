import { afterEach, beforeEach, expect, it } from 'vitest';
import { nodeName } from '../../../../../src/common/units.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

it('carillon nodes cordon and uncordon change which nodes start new jobs, and name who did it', async () => {
  const [member] = api.harness.members;
  const node = member?.name ?? '';
  const cordoned = await api.cli(['nodes', 'cordon', node]);
  expect(cordoned).toMatchObject({ exitCode: 0, error: '' });
  expect(cordoned.out).toMatch(/starts no new jobs \(cordoned by local on .*\)\. Its running jobs continue/);
  expect(api.harness.state.reader.list('cordons')).toMatchObject([{ node, by: 'local' }]);
  expect((await api.cli(['nodes', 'cordon', node])).exitCode, 'a second cordon changes nothing').toBe(0);
  expect((await api.cli(['nodes', 'uncordon', node])).out).toBe(`${node} starts new jobs again\n`);
  expect(api.harness.state.reader.list('cordons')).toEqual([]);
  expect(await api.cli(['nodes', 'cordon', 'n9'])).toMatchObject({
    out: '',
    error: expect.stringContaining('n9 does not exist'),
  });
});

it('members and why show that a node starts no new jobs, and who decided that', async () => {
  const cordon = { node: nodeName('worker'), by: 'ann', sinceMs: api.harness.state.nowMs };
  api.harness.members = api.harness.members.map((member) => ({ ...member, cordon }));
  api.harness.state.setJob('job1', {});
  expect((await api.cli(['nodes'])).out).toContain('alive, cordoned');
  expect((await api.cli(['why', 'job1'])).out).toContain('the node worker starts no new jobs, because ann cordoned it');
});
