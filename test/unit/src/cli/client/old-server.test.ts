import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

/** Answers like a server of an earlier release, which only names its release in `GET /v1`. */
function serveAs(version: string): void {
  api.harness.api.handle = (exchange) => {
    const body = JSON.stringify(exchange.request.target === '/v1' ? { agent: { version } } : []);
    exchange.answer({ status: 200, headers: [['X-Whom', 's1']], body });
  };
}

it('refuses a server that is older than the previous release', async () => {
  serveAs('0.12.3');
  const { exitCode, out, error } = await api.cli(['secrets', 'list', '--json']);
  expect([exitCode, out]).toEqual([3, '']);
  expect(error).toContain('the server has release 0.12.3, but this command line requires 0.13');
});

it('works with a server of the previous release', async () => {
  serveAs('0.13.0');
  expect(await api.cli(['secrets', 'list', '--json'])).toMatchObject({ exitCode: 0, out: '[]\n' });
});

it("doesn't ask a current server for its release", async () => {
  await api.cli(['secrets', 'list']);
  expect(api.requests).toHaveLength(1);
});
