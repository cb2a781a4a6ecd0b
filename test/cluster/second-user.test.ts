import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { endProcesses, listProcesses } from '../runner/processes.mjs';
import { send } from '../support/api/http-client.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { needs, needsRoot, needsSocketOwners } from '../support/processes/programs.ts';
import { readText, repository } from '../support/repository/source-tree.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { asStranger, expectLockedOut } from './support/stranger.ts';

const key = Buffer.from('marked-key-16byt').toString('base64');
const password = 'marked-password';

const npmStart: string = JSON.parse(readText('package.json')).scripts.start;
const [, execStart = ''] = /^ExecStart=(.*)$/m.exec(readText('src/packaging/debian/carillon.service')) ?? [];
const service = execStart
  .replace('/usr/bin/carillon', 'bin/carillon.cjs')
  .replace('/var/lib/carillon', 'carillon.data')
  .concat(` --config=${repository}/src/packaging/debian/carillon.yml`);

/** Only the paths and ports differ from those of the real installations. */
const ways = [
  { name: 'npm start', command: npmStart, host: '127.0.0.1', hasKey: false },
  { name: 'the service of the packages', command: `exec ${service}`, host: '127.0.0.1', hasKey: false },
  { name: 'the script of the image', command: 'exec sh bin/container.sh', host: '', hasKey: false },
  {
    name: 'the script of the image, with a key',
    command: `exec sh bin/container.sh agent --server --encrypt ${key} --mail-password=${password}`,
    host: '',
    hasKey: true,
  },
  {
    name: "the Compose file of a team's server",
    command: 'CARILLON_INBOUND_ADDR=:$INBOUND_PORT CARILLON_INBOUND_URL=http://localhost exec sh bin/container.sh',
    host: '',
    hasKey: false,
    hasInbound: true,
  },
  { name: 'a server with a key', command: `${npmStart} --encrypt=${key}`, host: '127.0.0.1', hasKey: true },
];

describe('another user of the host can neither read nor start anything', {
  ...needs('curl'),
  ...needsSocketOwners,
  ...needsRoot,
  timeout: 240_000,
}, () => {
  it.each(ways)('with $name', async ({ command, host, hasKey, hasInbound }) => {
    const folder = new TemporaryFolder();
    chmodSync(folder.path, 0o755);
    const [work, temporary] = [path.join(folder.path, 'work'), path.join(folder.path, 'tmp')];
    for (const made of [work, temporary]) mkdirSync(made, { mode: 0o755 });
    symlinkSync(path.join(repository, 'bin'), path.join(work, 'bin'));
    const [http = 0, gossip = 0, rpc = 0, inboundPort = 0] = await freePorts(4);
    const env = {
      PATH: process.env.PATH,
      HOME: work,
      TMPDIR: temporary,
      CARILLON_HTTP_ADDR: `${host}:${http}`,
      CARILLON_BIND_ADDR: `127.0.0.1:${gossip}`,
      CARILLON_RPC_PORT: String(rpc),
      INBOUND_PORT: String(inboundPort),
      CARILLON_THREADS: 'compact',
      CARILLON_CONTAINER_SOCKET: path.join(work, 'no-engine'),
    };
    const node = spawn('sh', ['-c', command], { cwd: work, env, stdio: 'ignore' });
    const pidsOf = (): number[] => {
      const [all, found] = [listProcesses(), new Set([node.pid ?? 0])];
      for (const { pid, words } of all) if (words.includes(folder.path)) found.add(pid);
      for (const member of found) for (const { pid, parentPid } of all) if (parentPid === member) found.add(pid);
      return [...found];
    };
    const asOwner = (method: string, target: string, body?: object) => {
      const file = path.join(work, 'carillon.data/admin-token');
      const headers = existsSync(file) ? { 'x-dkron-token': readFileSync(file, 'utf8').trim() } : {};
      return send(http, { method, path: target, headers, ...(body && { body: JSON.stringify(body) }) });
    };
    try {
      const isReady = async () => (await asOwner('GET', '/health/ready').catch(() => null))?.status === 200;
      await waitUntil(isReady, { what: 'the node is ready', deadlineMs: 180_000 });
      expect((await asOwner('PUT', '/v1/secrets/db', { value: password })).status).toBe(200);
      const script = '#!/bin/sh\necho "$P" >notes\nexec sleep 600\n';
      const job = { name: 'mine', schedule: '@manually', executor: 'shell', env_secrets: { P: 'db' } };
      expect((await asOwner('POST', '/v1/jobs', { ...job, executor_config: { command: script } })).status).toBe(201);
      await waitUntil(async () => (await asOwner('POST', '/v1/jobs/mine/run')).status === 200, { what: 'a run' });
      await waitUntil(() => existsSync(path.join(work, 'carillon.jobs/notes')), { what: 'the job is running' });

      const installation = { pids: pidsOf(), secrets: [key, password], apiPort: http, inboundPort };
      const { tcp, udp } = await expectLockedOut(installation);
      const usable = ['-mindepth', '1', '(', '-readable', '-o', '-writable', ')', '!', '-type', 'l'];
      const found = await asStranger('sh', '-c', 'find "$@" 2>/dev/null', 'sh', work, temporary, ...usable);
      expect(found.out).toBe('');
      const forNodes = hasKey ? [gossip, rpc] : [];
      expect(new Set(tcp)).toEqual(new Set([http, ...forNodes, ...(hasInbound ? [inboundPort] : [])]));
      expect(udp).toEqual(hasKey ? [gossip] : []);
      expect((await asOwner('GET', '/v1/jobs?consistent')).headers['x-total-count']).toBe('1');
    } finally {
      const ended = node.exitCode === null ? once(node, 'exit') : null;
      endProcesses(pidsOf());
      await ended;
      folder.remove();
    }
  });
});
