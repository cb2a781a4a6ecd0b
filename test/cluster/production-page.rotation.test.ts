import { execFile, spawn } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { issue } from '../../src/security/certificates.ts';
import { newAuthority, validFor, writePair } from '../support/cluster/certificates.ts';
import { needs, needsFeature } from '../support/processes/programs.ts';
import { blocksOf } from '../support/repository/document-examples.ts';
import { waitUntil } from '../support/wait-until.ts';
import { PrivateNetwork } from './support/fleet/private-network.ts';

const repository = path.resolve(import.meta.dirname, '../..');
const servers = ['s1', 's2', 's3'];
const hosts = [...servers, 'proxy', 'web1', 'own'];
const hostsByWords: Readonly<Record<string, readonly string[]>> = {
  'each server': servers,
  'the proxy': ['proxy'],
  'your own computer': ['own'],
};

/** Does what the service of the packages does, with the folders of one host. */
const systemctl = `#!/bin/sh -e
if [ "$1" = restart ]; then
  kill "$(cat "$HOME/pid")"
  flock "$HOME/running" true
fi
sh -c 'exec 9> "$HOME/running"; flock 9; echo $$ > "$HOME/pid"
  exec carillon agent --config "$HOME/etc/carillon/carillon.yml" --threads compact' >> "$HOME/log" 2>&1 &
`;

const made = await PrivateNetwork.make(hosts);
afterAll(async () => {
  if (typeof made !== 'string') await made.release();
});

describe('the page about production', {
  ...needsFeature('network namespaces', typeof made !== 'string'),
  ...needs('nginx', 'curl', 'flock'),
  timeout: 300_000,
}, () => {
  const network = made as PrivateNetwork;
  const shared = (name: string): string => path.join(network.folder, name);
  const fileOn = (host: string, name: string): string => path.join(network.folder, host, name);
  const logOf = (host: string): string =>
    existsSync(fileOn(host, 'log')) ? readFileSync(fileOn(host, 'log'), 'utf8') : '';
  const until = <Value>(what: string, check: () => Promise<Value> | Value) =>
    waitUntil(check, { what, deadlineMs: 90_000, intervalMs: 500, seen: () => hosts.map(logOf).join('\n') });
  let printed = '';

  function commandOn(host: string, script: string) {
    const [program = '', ...args] = [...(network.place(host).startedBy ?? []), 'sh', '-ec', script];
    const programs = [shared('bin'), path.join(repository, 'bin'), path.dirname(process.execPath), process.env.PATH];
    const env = {
      PATH: programs.join(path.delimiter),
      HOME: fileOn(host, ''),
      CARILLON_DATA_DIR: fileOn(host, 'data'),
      CURL_CA_BUNDLE: shared('ca.pem'),
      NODE_EXTRA_CA_CERTS: shared('ca.pem'),
    };
    return [program, args, { cwd: fileOn(host, ''), env }] as const;
  }
  const runOn = async (host: string, script: string): Promise<string> =>
    (await promisify(execFile)(...commandOn(host, script))).stdout;
  const statusOn = (host: string, request: string): Promise<string> =>
    runOn(host, `curl -s -o /dev/null -w '%{http_code}' ${request} || true`);

  /** Only `own` is in the network that may use the API. */
  const adapted = (text: string, host: string): string =>
    text
      .replace('bind-addr: 10.0.0.1', `bind-addr: ${network.addressOf(host)}`)
      .replace('10.0.0.0/8', network.addressOf('own'))
      .replace(/10\.0\.0\.(\d)/g, (_, number) => network.addressOf(`s${number}`))
      .replace('TOKEN', /--register (\S+)/.exec(printed)?.[1] ?? '')
      .replaceAll('/etc/', fileOn(host, 'etc/'));

  function write(file: string, text: string, mode = 0o600): void {
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, text, { mode });
  }

  /** Follows the code blocks of a step. The first line of each says to which hosts it applies. */
  async function follow(step: number, afterEach: (text: string) => Promise<void> = async () => undefined) {
    const page = readFileSync(path.join(repository, 'docs/operate/production.md'), 'utf8');
    const section = page.split('\n## ').find((text) => text.startsWith(`${step}. `)) ?? '';
    const blocks = [...blocksOf(section)];
    expect(blocks.length).toBeGreaterThan(0);
    for (const { text } of blocks) {
      const [, file, words = ''] = /^# (?:On|(\S+) on) (.*)/.exec(text) ?? [];
      for (const host of hostsByWords[words] ?? [words]) {
        if (file === undefined) printed += await runOn(host, adapted(text, host));
        else write(fileOn(host, file), adapted(text, host));
      }
      await afterEach(text);
    }
  }

  it('starts three servers', async () => {
    write(shared('bin/systemctl'), systemctl, 0o755);
    for (const host of hosts) {
      mkdirSync(fileOn(host, 'etc/carillon'), { recursive: true });
      network.writeHosts(host, { 'jobs.example.com': ['proxy'] });
    }
    await follow(1, async (text) => {
      if (text.includes('carillon certs'))
        for (const host of servers) copyFileSync(fileOn('own', `${host}.join`), fileOn(host, 'etc/carillon/node.join'));
      if (text.includes('systemctl'))
        // A new server stores its admin token shortly after it has become ready.
        await until('s1 lists the members', async () => (await runOn('s1', 'carillon nodes || :')).includes(' alive '));
    });
    expect((await runOn('s1', 'carillon nodes')).match(/ alive /g)).toHaveLength(3);
  });

  it('publishes the inbound routes to everybody, and the API only to the own network', async () => {
    await follow(2);
    const authority = newAuthority();
    write(shared('ca.pem'), authority.certificate);
    const pair = issue(authority, { name: 'proxy', uri: null, addresses: ['jobs.example.com'] }, validFor(30));
    for (const name of ['jobs.pem', 'jobs.key']) writePair(fileOn('proxy', `etc/nginx/${name}`), pair);
    const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((use) => `${use}_temp_path ${use};`);
    const http = `access_log off; ${folders.join(' ')} include etc/nginx/conf.d/*.conf;`;
    write(
      fileOn('proxy', 'nginx.conf'),
      `daemon off; user root; pid pid; include etc/nginx/nginx.conf; http { ${http} }`,
    );
    // This is the limit of systemd's services.
    spawn(...commandOn('proxy', 'ulimit -Sn 1024; exec nginx -e log -p "$HOME" -c nginx.conf >/dev/null 2>&1'));
    const site = 'https://jobs.example.com';
    await until('nginx responds', async () => (await statusOn('web1', `${site}/health/ready`)) === '200');
    const withToken = `-H 'Authorization: Bearer ${/carillon_[0-9a-f]{40}/.exec(printed)?.[0]}' ${site}/v1/jobs`;
    expect([
      await statusOn('own', withToken),
      await statusOn('own', `${site}/ui/`),
      await statusOn('own', `${site}/v1/jobs`),
      await statusOn('web1', withToken),
    ]).toEqual(['200', '200', '401', '403']);
  });

  it('holds the connections of 700 hosts', async () => {
    // These WebSockets take the same two connections as those of agents, of which this host can't run that many.
    const script = `
      import { once } from 'node:events';
      import WebSocket from '${repository}/node_modules/ws/wrapper.mjs';
      const headers = { authorization: 'Bearer ${/carillon_[0-9a-f]{40}/.exec(printed)?.[0]}' };
      const sockets = [];
      while (sockets.length < 700) {
        sockets.push(new WebSocket('wss://jobs.example.com/v1/events?topics=job', { headers }));
        await once(sockets.at(-1), 'open');
      }
      console.log(sockets.filter(({ readyState }) => readyState === WebSocket.OPEN).length);
      process.exit();`;
    write(fileOn('own', 'connect.mjs'), script);
    expect(await runOn('own', 'node connect.mjs')).toBe('700\n');
  });

  it('adds a host, and a ping and a webhook reach their jobs', async () => {
    await follow(3);
    await until('web1 is connected', () => logOf('web1').includes('connected to the server'));
    await follow(4);
    const logs = (): Promise<string> => runOn('s1', 'carillon logs backup; carillon logs deploy || true');
    await until('both have run', async () => (await logs()) === 'saved\ndeployed\n');
  });

  it('loses no ping and no webhook in a rolling restart', async () => {
    const [ping, hook] = (await runOn('s1', 'carillon jobs url backup; carillon jobs url deploy')).split('\n');
    const send = (url = ''): string =>
      `curl -s -o /dev/null -w '%{http_code}\\n' -H "Idempotency-Key: $n" -d $n ${url} || true`;
    const sending = runOn(
      'web1',
      `n=0; until [ -e end ]; do n=$((n + 1)); ${send(ping)}; ${send(hook)}; sleep 0.3; done`,
    );
    await follow(5).finally(() => write(fileOn('web1', 'end'), ''));
    const statuses = (await sending).trim().split('\n');
    expect(new Set(statuses)).toEqual(new Set(['200']));
    expect(servers.map((host) => logOf(host).match(/ is ready: /g)?.length)).toEqual([2, 2, 2]);
    const successes = async (): Promise<number> =>
      JSON.parse(await runOn('s1', 'carillon jobs get deploy --json')).success_count;
    await until('each webhook has run once', async () => (await successes()) === 1 + statuses.length / 2);
  });

  it('passes on each webhook in time and once while a server hangs, and logs no URL', async () => {
    const hook = (await runOn('s1', 'carillon jobs url deploy')).trim();
    const successes = async (): Promise<number> =>
      JSON.parse(await runOn('s1', 'carillon jobs get deploy --json')).success_count;
    const before = await successes();
    const { pid } = JSON.parse(readFileSync(fileOn('s3', 'data/carillon.lock'), 'utf8'));
    const send = (): Promise<string> => statusOn('web1', `-m 10 -d '{}' ${hook}`);
    await runOn('s3', `kill -STOP ${pid}`);
    const statuses = await Promise.all(Array.from({ length: 9 }, send)).finally(() => runOn('s3', `kill -CONT ${pid}`));
    expect(statuses).toEqual(Array(9).fill('200'));
    // When s3 has accepted this one, it has also read those that have waited in its sockets.
    const direct = `-H 'Idempotency-Key: last' -d '{}' http://localhost:8090${new URL(hook).pathname}`;
    await until('s3 accepts webhooks', async () => (await statusOn('s3', direct)) === '200');
    await until('all have run', async () => (await successes()) >= before + 10);
    await until('nothing runs', async () => /\b0 running +0 waiting/.test(await runOn('s1', 'carillon status')));
    expect(await successes()).toBe(before + 10);
    expect(logOf('proxy')).not.toContain(new URL(hook).pathname);
  });
});
