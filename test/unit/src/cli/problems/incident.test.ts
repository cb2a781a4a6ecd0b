import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

it('status and why show the current problem of a job, who works on it, the runbook, and what has been done', async () => {
  const { state } = api.harness;
  state.setJob('report', { metadata: { runbook: 'https://wiki.example.com/report' } });
  state.run('report');
  for (const record of state.running('report')) state.finish(record, 'failed', 'disk full\n');
  const before = await api.cli(['status', 'report']);
  expect(before.out).toMatch(
    /Problem since .*: disk full\nNot acknowledged. To take over: carillon problems acknowledge \w+/,
  );
  expect(before.out).toContain('Runbook: https://wiki.example.com/report\n');
  const [, cause = ''] = /acknowledge (\w+)/.exec(before.out) ?? [];
  expect((await api.cli(['problems', 'acknowledge', cause, '--name', 'ann', '--note', 'new disk'])).exitCode).toBe(0);
  expect((await api.cli(['why', 'report'])).out).toMatch(/ann is working on it since .*: new disk/);
});
