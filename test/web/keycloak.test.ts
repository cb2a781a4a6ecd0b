import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { end, start } from '../support/services/brokers.ts';
import { Visitor } from '../support/services/openid-provider.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { needsBrowser, openBrowser } from './support/browser.ts';

/** The folder in which Keycloak is installed. */
const { KEYCLOAK: installation = '' } = process.env;
const documentation = readFileSync(path.resolve(import.meta.dirname, '../../docs/operate/company-login.md'), 'utf8');
/** Returns the first code block in this language from the documentation. */
const block = (language: string): string =>
  new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 's').exec(documentation)?.[1] ?? '';

const admin = { username: 'admin', password: 'admin' };
const ann = { username: 'ann', password: 'a password' };

const options = { ...needsBrowser, timeout: 600_000 };

describe.skipIf(installation === '')('the documented setup with Keycloak', options, () => {
  const folder = new TemporaryFolder();
  let keycloak: ChildProcess | undefined;
  let node: NodeProcess | undefined;
  let url = '';

  /**
   * Returns an access token of Keycloak's admin. Each request gets a new one, because tokens expire after a minute,
   * which a single request can take on a busy machine.
   */
  const login = async (): Promise<string> => {
    const body = new URLSearchParams({ client_id: 'admin-cli', grant_type: 'password', ...admin });
    const answer = await fetch(`${url}/realms/master/protocol/openid-connect/token`, { method: 'POST', body });
    return JSON.parse(await answer.text()).access_token;
  };
  const ask = async (method: string, target: string, body?: object) => {
    const response = await fetch(`${url}/admin/realms${target}`, {
      method,
      headers: { authorization: `Bearer ${await login()}`, 'content-type': 'application/json' },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    expect(response.ok, `${target}: ${text}`).toBe(true);
    return text === '' ? null : JSON.parse(text);
  };

  /**
   * Imports the file on the page **Import client**, as the documentation describes. Keycloak's API is less strict, and has
   * other defaults.
   */
  const importClient = async (file: string): Promise<void> => {
    // The browser must not contact any other machine.
    const browser = await openBrowser(['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1']);
    try {
      const page = await browser.newPage();
      page.setDefaultTimeout(300_000);
      await page.goto(`${url}/admin/master/console/#/company/clients`);
      await page.locator('#username').fill(admin.username);
      await page.locator('#password').fill(admin.password);
      await page.locator('#kc-login').click();
      await page.getByRole('link', { name: 'Import client' }).click();
      await page.locator('input[type=file]').setInputFiles(file);
      const clientId = page.getByRole('textbox', { name: 'Client ID' });
      await waitUntil(async () => (await clientId.inputValue()) === 'carillon', { what: 'the file was read' });
      await page.getByRole('button', { name: 'Save' }).click();
      await page.getByText('Client imported successfully').waitFor();
    } finally {
      await browser.close();
    }
  };

  beforeAll(async () => {
    const [port = 0] = await freePorts(1);
    url = `http://127.0.0.1:${port}`;
    keycloak = await start(folder, {
      command: path.join(installation, 'bin/kc.sh'),
      args: ['start-dev', '--http-host=127.0.0.1', `--http-port=${port}`, '--cache=local', '--db=dev-mem'],
      environment: { KC_BOOTSTRAP_ADMIN_USERNAME: admin.username, KC_BOOTSTRAP_ADMIN_PASSWORD: admin.password },
      ready: /Listening on/,
      // At its first start, Keycloak compiles its configuration.
      limitMs: 600_000,
    });
    const [httpPort = 0, bind = 0, rpc = 0] = await freePorts(3);
    const own = `http://127.0.0.1:${httpPort}/`;
    const documented = (text: string): string =>
      text.replaceAll('https://jobs.example.com/', own).replaceAll('https://login.example.com', url);
    const { username, password } = ann;
    const person = { username, email: 'ann@example.com', emailVerified: true, firstName: 'Ann', lastName: 'Lee' };
    await ask('POST', '', { realm: 'company', enabled: true, groups: [{ name: 'billing' }] });
    const credentials = [{ type: 'password', value: password }];
    await ask('POST', '/company/users', { ...person, enabled: true, groups: ['billing'], credentials });
    folder.write('client.json', documented(block('json')));
    await importClient(path.join(folder.path, 'client.json'));
    const [client] = await ask('GET', '/company/clients?clientId=carillon');
    const { value: secret } = await ask('GET', `/company/clients/${client.id}/client-secret`);

    folder.write('secret', secret);
    const file = documented(block('yaml')).replace('/etc/carillon/oidc-secret', path.join(folder.path, 'secret'));
    folder.write('carillon.yaml', file);
    const flags = [fewThreads, `--config=${path.join(folder.path, 'carillon.yaml')}`];
    node = await NodeProcess.start({ flags, ports: { http: httpPort, bind, rpc } });
  }, 1_200_000);
  afterAll(async () => {
    await node?.dispose();
    if (keycloak !== undefined) await end(keycloak);
    folder.remove();
  });

  it('logs people in with the permissions of their groups, in a browser and on the command line, and logs them out', async () => {
    if (node === undefined) throw new Error('there is no node');
    const { url: own } = node;
    const send = async (request: string, secret: string, body?: object) => {
      const [method = '', target = ''] = request.split(' ');
      const headers = secret === '' ? {} : { authorization: `Bearer ${secret}` };
      const answer = await node?.request({ method, path: target, headers, body: JSON.stringify(body ?? {}) });
      return JSON.parse(answer?.text ?? '');
    };
    await send('PUT /v1/login/groups', await node.ownToken(), [
      { group: 'billing', role: 'operator', jobs: 'billing-' },
    ]);
    const expected = { name: 'ann@example.com', role: 'operator', jobs: 'billing-' };

    const visitor = new Visitor();
    await visitor.open(`${own}/v1/login/sso`);
    await visitor.submit(ann);
    expect(visitor.url, visitor.page).toBe(`${own}/ui/`);
    const session = visitor.cookies.get('carillon_token') ?? '';
    expect(await send('GET /v1/whoami', session)).toMatchObject(expected);

    const device = await send('POST /v1/login/device', '');
    const body = { device_code: device.device_code };
    await visitor.open(device.full_url);
    await visitor.submit(ann);
    await visitor.submit({ accept: 'Yes' });
    const { token: onDevice } = await send('POST /v1/login/device/token', '', body);
    expect(await send('GET /v1/whoami', onDevice)).toMatchObject(expected);

    const { logout_url: logoutUrl } = await send('POST /v1/logout', session);
    await visitor.open(logoutUrl);
    expect(visitor.url, visitor.page).toBe(`${own}/ui/`);
    expect(await send('GET /v1/whoami', session)).toMatchObject({ name: null });
    // Keycloak asks for the password again.
    await visitor.open(`${own}/v1/login/sso`);
    expect(visitor.url).toContain(url);
  });
});
