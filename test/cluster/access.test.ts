import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { request } from 'node:http';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { limits } from '../../actors/api/access/authentication.ts';
import { roles } from '../../src/state/access/records.ts';
import type { DocumentedOperation, OpenApiDocument } from '../support/api/openapi.ts';
import { hasLoopbackRange, needsLoopbackRange } from '../support/processes/loopback.ts';
import { checksTokens, fewThreads, NodeProcess, withNode } from '../support/processes/node-process.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { ThreadFaults } from './support/thread-faults.ts';

type Operation = DocumentedOperation & { readonly 'x-access'?: string };

interface Route {
  readonly method: string;
  readonly path: string;
  readonly operation: Operation;
}

/**
 * Callers with different tokens. `nobody` has no token. The token of the operator is only valid for jobs whose names
 * begin with `theirs-`, and the requests name none of these.
 */
const callers = ['nobody', 'wrong', 'expired', 'viewer', 'operator', 'admin'] as const;
type Caller = (typeof callers)[number];

let nodes: readonly NodeProcess[] = [];
let routes: readonly Route[] = [];
const tokens = new Map<Caller, string>([['wrong', `carillon_${'0'.repeat(40)}`]]);

const bearer = (token: string | undefined): Record<string, string> =>
  token === undefined ? {} : { authorization: `Bearer ${token}` };

async function createToken(node: NodeProcess, admin: string, wanted: object): Promise<string> {
  const body = JSON.stringify(wanted);
  const answer = await node.request({ method: 'POST', path: '/v1/tokens', headers: bearer(admin), body });
  expect(answer.status, answer.text).toBe(201);
  return JSON.parse(answer.text).token;
}

beforeAll(async () => {
  nodes = await NodeProcess.startCluster({ servers: 2, flags: [fewThreads, checksTokens] });
  const [first] = nodes;
  if (first === undefined) throw new Error('there is no node');
  await first.request({ method: 'PUT', path: '/v1/settings', body: '{"tokens":"everywhere"}' });
  const admin = await first.ownToken();
  tokens.set('admin', admin);
  tokens.set('viewer', await createToken(first, admin, { name: 'viewer', role: 'viewer' }));
  tokens.set('operator', await createToken(first, admin, { name: 'operator', role: 'operator', jobs: 'theirs-' }));
  const expires = new Date(Date.now() + 3_000);
  tokens.set('expired', await createToken(first, admin, { name: 'expired', role: 'admin', expires_at: expires }));
  await waitUntil(() => Date.now() > expires.getTime(), { what: 'the token has expired' });
  const { text } = await first.request({ method: 'GET', path: '/v1/openapi.json', headers: bearer(admin) });
  const document: OpenApiDocument = JSON.parse(text);
  routes = Object.entries(document.paths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, operation]) => ({ method: method.toUpperCase(), path, operation })),
  );
}, 240_000);

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.dispose()));
});

/**
 * Returns the error code that this caller must get for a route with this access rule. Null if the caller has access.
 */
function refusalOf(caller: Caller, access: string): string | null {
  if (access === 'anybody' || access === 'inbound') return null;
  if (caller === 'nobody') return 'token_needed';
  if (caller === 'wrong' || caller === 'expired') return 'token_unknown';
  const isTooLow = (roles as readonly string[]).indexOf(caller) < roles.findIndex((role) => access.startsWith(role));
  const isOfOthers = caller === 'operator' && /of (?:the|the asked|all) jobs?$/.test(access);
  return isTooLow || isOfOthers ? 'not_allowed' : null;
}

describe('every route of the OpenAPI document, on the leader and on followers', () => {
  it('every API route declares its access rule', () => {
    expect(routes.length).toBeGreaterThan(60);
    expect(routes.filter(({ operation }) => operation['x-access'] === undefined)).toEqual([]);
  });

  it.each(callers)(
    'grants or refuses access as documented for the caller "%s"',
    { ...needsLoopbackRange, timeout: 180_000 },
    // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
    async (caller) => {
      const differences: string[] = [];
      for (const node of nodes) {
        for (const [at, { method, path, operation }] of routes.entries()) {
          const expected = refusalOf(caller, operation['x-access'] ?? '');
          // With access, this request would stop the node.
          if (path === '/v1/leave' && expected === null) continue;
          const sent = {
            method,
            path: path.replace(/\{(?:secret|variable)\}/, 'theirs-x').replace(/\{\w+\}/g, 'x'),
            headers: bearer(tokens.get(caller)),
            ...(operation.requestBody === undefined ? {} : { body: '{}' }),
          };
          // Uses several addresses, because an address can only send a limited number of invalid tokens.
          const from = `127.0.${callers.indexOf(caller)}.${2 + Math.floor(at / (limits.maxInvalidTokenAttempts / 2))}`;
          const answer = await node.request(sent, { from });
          const [code = ''] = String(answer.headers['carillon-error'] ?? '').split(';');
          const isRefused = [401, 403, 429].includes(answer.status) && path !== '/v1/login';
          const isRight = expected === null ? !isRefused : code === expected;
          if (!isRight || operation.responses[answer.status] === undefined)
            differences.push(`${node.name} ${method} ${path}: ${answer.status} ${code}, not ${expected}`);
        }
      }
      expect(differences).toEqual([]);
    },
  );

  it('the events WebSocket accepts every caller that may read at least some jobs', { timeout: 60_000 }, async () => {
    const statuses = async (node: NodeProcess): Promise<(number | undefined)[]> =>
      await Promise.all(callers.map((caller) => statusOfSocket(node, tokens.get(caller))));
    for (const node of nodes) expect(await statuses(node)).toEqual([401, 401, 401, 101, 101, 101]);
  });

  it('the audit log names the caller, on the server that received the request and on all other servers', {
    timeout: 60_000,
  }, async () => {
    const headers = bearer(tokens.get('admin'));
    const body = '{"name":"theirs-1","schedule":"@manually","executor":"shell","executor_config":{"command":"true"}}';
    const operator = bearer(tokens.get('operator'));
    for (const { name } of nodes)
      await nodes[0]?.request({
        method: 'PUT',
        path: `/v1/members/${name}/allow`,
        headers,
        body: '{"prefixes":["theirs-"]}',
      });
    const from = hasLoopbackRange ? '127.0.0.9' : '127.0.0.1';
    for (const [at, node] of nodes.entries()) {
      // A consistent read ensures that this server has all changes that the other one has acknowledged.
      await node.request({ method: 'GET', path: '/v1/jobs?consistent', headers: operator });
      const path = `/v1/jobs${at === 0 ? '' : '/theirs-1/run'}`;
      const sent = { method: 'POST', path, headers: operator, ...(at === 0 ? { body } : {}) };
      const { status, text } = await node.request(sent, { from });
      expect(status, text).toBe(at === 0 ? 201 : 200);
    }
    for (const node of nodes) {
      const answer = await node.request({ method: 'GET', path: '/v1/audit?consistent', headers });
      const by = { who: 'operator', from, about: 'theirs-1' };
      const [latest, before] = JSON.parse(answer.text);
      expect([latest, before]).toMatchObject([
        { ...by, action: 'job_run' },
        { ...by, action: 'job_set' },
      ]);
    }
  });
});

it("the CLI uses the local server's token, creates and revokes tokens, and stores the token of a login", {
  timeout: 120_000,
}, async () => {
  const [node] = nodes;
  if (node === undefined) throw new Error('there is no node');
  const folder = new TemporaryFolder();
  const program = resolve(import.meta.dirname, '../../dist/bundle/actors/main.js');
  const carillon = (home: string, args: readonly string[], input = '') => {
    const env = { PATH: process.env.PATH, HOME: join(folder.path, home), CARILLON_API: node.url };
    const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...args], {
      cwd: folder.path,
      env,
      input,
      encoding: 'utf8',
    });
    return { status, out: stdout, error: stderr };
  };
  try {
    folder.write('server/.carillon/carillon.json', { 'data-dir': `${node.dataDir}/data` });
    folder.write('ann/nothing', '');
    const made = carillon('server', ['tokens', 'create', 'ann', '--jobs', 'a-', '--expires', '2h']);
    expect([made.status, made.out], made.error).toEqual([0, expect.stringMatching(/^carillon_[0-9a-f]{40}\n$/)]);
    expect(carillon('server', ['tokens', 'list']).out).toMatch(/^ann +viewer +a-… /m);

    const refused = carillon('ann', ['jobs', 'list']);
    expect([refused.status, refused.error]).toEqual([3, expect.stringContaining('carillon login')]);
    expect(carillon('ann', ['login'], 'carillon_wrong').status).toBe(3);
    expect(carillon('ann', ['login'], made.out)).toMatchObject({
      status: 0,
      out: expect.stringContaining('ann, viewer'),
    });
    expect(statSync(join(folder.path, 'ann/.carillon/logins')).mode & 0o777).toBe(0o600);
    expect(carillon('ann', ['jobs', 'list']).status).toBe(0);

    expect(carillon('server', ['tokens', 'revoke', 'ann']).status).toBe(0);
    expect(carillon('ann', ['jobs', 'list']).status).toBe(3);
  } finally {
    folder.remove();
  }
});

function statusOfSocket(node: NodeProcess, token: string | undefined): Promise<number | undefined> {
  const socket = { connection: 'Upgrade', upgrade: 'websocket', 'sec-websocket-version': '13' };
  const headers = { ...socket, 'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==', ...bearer(token) };
  return new Promise((resolve, reject) => {
    const asked = request({ host: '127.0.0.1', port: node.httpPort, path: '/v1/events', headers });
    asked.on('upgrade', ({ statusCode }, connection) => {
      connection.destroy();
      resolve(statusCode);
    });
    asked.on('response', (answer) => {
      answer.resume();
      resolve(answer.statusCode);
    });
    asked.on('error', reject);
    asked.end();
  });
}

it('no log or API response reveals a password, key or token', { timeout: 240_000 }, async () => {
  const faults = new ThreadFaults();
  const { env = {}, flags = [] } = faults.nodeOptions();
  const key = Buffer.from('marked-key-16byt').toString('base64');
  const password = 'marked-password';
  const mail = [
    '--mail-host=127.0.0.1',
    '--mail-from=a@b.example',
    '--mail-username=ann',
    `--mail-password=${password}`,
  ];
  try {
    await withNode(
      { env, flags: [...flags, checksTokens, `--encrypt=${key}`, ...mail], servesWithinMs: 60_000 },
      async (node) => {
        await node.request({ method: 'PUT', path: '/v1/settings', body: '{"tokens":"everywhere"}' });
        const own = await node.ownToken();
        const made = await createToken(node, own, { name: 'made', role: 'admin' });
        const wrong = 'marked-wrong-token';
        for (const token of [made, wrong]) {
          const cookie = `carillon_token=${token}`;
          for (const headers of [bearer(token), { 'x-dkron-token': token }, { cookie }]) {
            await node.request({ method: 'GET', path: '/v1/jobs', headers });
            await node.request({ method: 'POST', path: '/v1/jobs', headers, body: '{' });
          }
          await node.request({ method: 'POST', path: '/v1/login', body: JSON.stringify({ token }) });
        }
        await faults.strike(node, ['dispatcher'], 'throw');
        const paths = ['backup', 'audit', 'tokens', 'settings', 'members', 'servers', 'keys', 'whoami', ''];
        const shown = ['/metrics', '/debug/vars', ...paths.map((path) => `/v1/${path}`)].map(async (path) => {
          const answer = await node.request({ method: 'GET', path, headers: bearer(made) });
          expect([path, answer.status]).toEqual([path, 200]);
          return answer.bytes.toString('latin1');
        });
        const everything = [node.log, ...(await Promise.all(shown))].join('\n');
        expect(node.log).toContain('dispatcher');
        for (const secret of [own, made, wrong, key, password]) expect(everything.includes(secret), secret).toBe(false);
      },
    );
  } finally {
    faults.close();
  }
});
