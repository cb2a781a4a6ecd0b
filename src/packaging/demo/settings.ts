import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

/** The name of the webhook that is the default recipient. */
export const alertWebhook = 'ops-chat';

export interface AlertMock {
  readonly url: string;
  readonly close: () => void;
}

/** Stands in for a chat service on this host. It accepts every alert, and calls `onAlert` for each. */
export async function startAlertMock(host: string, onAlert: () => void): Promise<AlertMock> {
  const server = createServer((request, response) => {
    request.resume().on('end', () => {
      response.end('ok');
      onAlert();
    });
  });
  await once(server.listen(0, host), 'listening');
  const { port } = server.address() as AddressInfo;
  return { url: `http://${host}:${port}/alerts`, close: () => server.close().closeAllConnections() };
}

/** The settings of a well-run installation, in an order in which each one only refers to earlier ones. */
function shopSettings(alertUrl: string): readonly (readonly [path: string, body: object])[] {
  const thisYear = new Date().getFullYear();
  const holidays = [thisYear, thisYear + 1].flatMap((year) =>
    ['01-01', '05-01', '12-25', '12-26'].map((day) => `${year}-${day}`),
  );
  return [
    [`webhooks/${alertWebhook}`, { url: alertUrl }],
    ['settings', { default_recipients: [`webhook:${alertWebhook}`] }],
    ['summaries/morning', { at: '07:30', to: [`webhook:${alertWebhook}`] }],
    ['secrets/orders-db', { value: 'a made-up password' }],
    ['secrets/ads-token', { value: 'a made-up token' }],
    ['pools/database', { size: 2 }],
    ['calendars/holidays', { days: holidays }],
  ];
}

/** Sets up the running server at `url`. The address of the mock isn't known while the history is made up. */
export async function applySettings(url: string, token: string, alertUrl: string): Promise<void> {
  for (const [path, body] of shopSettings(alertUrl)) {
    const headers = { 'content-type': 'application/json', 'x-dkron-token': token };
    const response = await fetch(`${url}/v1/${path}`, { method: 'PUT', headers, body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`PUT /v1/${path} failed: ${await response.text()}`);
  }
  // The shop has saved the key of its secrets, so that is not among its problems.
  await fetch(`${url}/v1/secrets-key`, { headers: { 'x-dkron-token': token } });
}
