import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { type HttpRequest, send } from '../support/api/http-client.ts';
import { needs } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { DkronClient } from './support/dkron-client.ts';
import { PrivateNetwork } from './support/fleet/private-network.ts';

const root = path.resolve(import.meta.dirname, '../..');
const program = path.join(root, 'dist/bundle/actors/main.js');
const key = 'AAECAwQFBgcICQoLDA0ODw==';

interface Service {
  readonly command: string;
  readonly environment: Readonly<Record<string, string>>;
}

/** Returns the services of a Compose file, and inserts an encryption key. The image also sets `DKRON_HTTP_ADDR`. */
function servicesOf(file: string): ReadonlyMap<string, Service> {
  const text = readFileSync(file, 'utf8').replace(/\$\{CARILLON_ENCRYPT:[^}]*\}/, key);
  const { services }: { services: Readonly<Record<string, Service>> } = parse(text, { merge: true });
  return new Map(Object.entries(services));
}

it('docker-compose.yml starts three servers and two agents that run a job', {
  ...needs('ip'),
  timeout: 300_000,
}, async ({ skip }) => {
  const services = servicesOf(path.join(root, 'src/packaging/docker-compose.yml'));
  const names = [...services.keys()];
  expect(names).toEqual(['server1', 'server2', 'server3', 'agent1', 'agent2']);
  const network = await PrivateNetwork.make(names);
  if (typeof network === 'string') return skip(network);
  let log = '';
  try {
    for (const [name, { command, environment }] of services) {
      network.writeHosts(name);
      const cwd = path.join(network.folder, name);
      mkdirSync(cwd);
      const [starter = '', ...args] = [...(network.place(name).startedBy ?? []), process.execPath, program];
      const env = { PATH: process.env.PATH, HOME: cwd, TZ: 'UTC', DKRON_HTTP_ADDR: ':8080', ...environment };
      const node = spawn(starter, [...args, ...command.split(' ')], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
      for (const stream of [node.stdout, node.stderr]) {
        stream.on('data', (printed) => {
          log = (log + printed).slice(-100_000);
        });
      }
    }
    const clientOf = (name: string) => ({
      request: (request: HttpRequest) => {
        const token = readFileSync(path.join(network.folder, name, 'carillon.data/admin-token'), 'utf8').trim();
        const headers = { authorization: `Bearer ${token}` };
        return send(8_080, { ...request, headers }, { host: network.addressOf(name) });
      },
    });
    const get = async (name: string, target: string): Promise<string> =>
      (await clientOf(name).request({ method: 'GET', path: target })).text;
    const isComplete = async (): Promise<boolean> => {
      const members = await Promise.all(['server1', 'server2', 'server3'].map((name) => get(name, '/v1/members')));
      const alive = members.map((text) => [...text.matchAll(/"statusText":"alive"/g)].length);
      return alive.join() === '5,5,5' && /"name":"server\d"/i.test(await get('server2', '/v1/leader'));
    };
    const seen = (): string => log;
    await waitUntil(() => isComplete().catch(() => false), {
      what: 'all nodes are alive and have a leader',
      deadlineMs: 200_000,
      seen,
    });
    const config = { executor_config: { command: 'hostname' }, tags: { kind: 'worker' } };
    const dkron = new DkronClient(clientOf('server3'));
    await dkron.create({ name: 'job', schedule: '@every 1s', ...config });
    await dkron.untilAttempts('job', 'both agents have run it', (attempts) => {
      const nodes = attempts.filter(({ success }) => success).map(({ id }) => id.slice(id.indexOf('-') + 1));
      return [...new Set(nodes)].sort().join() === 'agent1,agent2';
    });
  } finally {
    await network.release();
  }
});
