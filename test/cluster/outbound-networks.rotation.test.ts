import { execFileSync, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { issue, type Validity } from '../../src/security/certificates.ts';
import { joinToken, newAuthority, validFor, writePair } from '../support/cluster/certificates.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needs, needsFeature } from '../support/processes/programs.ts';
import { waitUntil } from '../support/wait-until.ts';
import { leaderOf } from './support/fleet/leader.ts';
import { PrivateNetwork } from './support/fleet/private-network.ts';
import {
  call,
  createToken,
  findMember,
  resultsOf,
  startJob,
  startOutbound,
  untilLogged,
  untilStatus,
} from './support/outbound.ts';

const made = await PrivateNetwork.make(['direct', 'office', 'proxy']);
const options = {
  ...needsFeature('network namespaces', typeof made !== 'string'),
  ...needs('iptables', 'ss', 'nginx', 'tinyproxy'),
  timeout: 240_000,
};
const [HTTPS, NO_UPGRADE, FUTURE, CLOSED, TINYPROXY] = [443, 8080, 8443, 8444, 8888];

afterAll(async () => {
  if (typeof made !== 'string') await made.release();
});

describe('outbound agents whose firewalls drop all incoming traffic', options, () => {
  const network = made as PrivateNetwork;
  const authority = newAuthority();
  const file = (name: string): string => path.join(network.folder, name);
  const commandIn = (host: string, line: string): [string, string[]] => {
    const [program = '', ...args] = [...(network.place(host).startedBy ?? []), 'sh', '-c', `exec ${line}`];
    return [program, args];
  };
  const runIn = (host: string, line: string): string => execFileSync(...commandIn(host, line), { encoding: 'utf8' });
  let servers: NodeProcess[] = [];
  let agents: NodeProcess[] = [];
  /** The inbound addresses of the servers. */
  let inbound: string[] = [];
  let proxy = '';

  function startProxies(): void {
    const pairFor = (name: string, validity: Validity): string => {
      writePair(file(name), issue(authority, { name: 'proxy', uri: null, addresses: [proxy] }, validity));
      return `ssl_certificate ${file(name)}; ssl_certificate_key ${file(name)};`;
    };
    const nextYear = { from: validFor(365).to, to: validFor(730).to };
    const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((use) => `${use}_temp_path ${file(use)};`);
    const location = `location = /connect { proxy_pass http://carillon; proxy_http_version 1.1;
      proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $http_connection; }`;
    // With only this header, uWebSockets.js would still accept the upgrade, and nginx would pass it on.
    const withoutKey = 'proxy_set_header Sec-WebSocket-Key "";';
    writeFileSync(
      file('nginx.conf'),
      `daemon off; master_process off; pid ${file('nginx.pid')}; events {}
      http { access_log off; ${folders.join(' ')}
        upstream carillon { ${inbound.map((address) => `server ${address};`).join(' ')} }
        server { listen ${HTTPS} ssl; ${pairFor('now.pem', validFor(30))} ${location} }
        server { listen ${FUTURE} ssl; ${pairFor('future.pem', nextYear)} ${location} }
        server { listen ${NO_UPGRADE}; location / { proxy_pass http://carillon; proxy_http_version 1.1; ${withoutKey} } } }`,
    );
    const allowed = [HTTPS, inbound[0]?.split(':')[1]].map((port) => `ConnectPort ${port}\n`).join('');
    writeFileSync(file('tinyproxy.conf'), `Port ${TINYPROXY}\nTimeout 60\nBasicAuth ann secret\n${allowed}`);
    for (const line of [`nginx -e stderr -c ${file('nginx.conf')}`, `tinyproxy -d -c ${file('tinyproxy.conf')}`])
      spawn(...commandIn('proxy', line), { stdio: 'ignore' });
  }

  const isListening = (port: number): Promise<boolean> =>
    new Promise((resolve) => {
      const socket = connect(port, proxy, () => resolve(socket.destroy().destroyed)).on('error', () => resolve(false));
    });

  beforeAll(async () => {
    proxy = network.addressOf('proxy');
    inbound = (await freePorts(3)).map((port) => `${network.ownAddress}:${port}`);
    writeFileSync(file('ca.pem'), authority.certificate);
    for (const host of ['direct', 'office']) {
      runIn(host, 'iptables -A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT');
      runIn(host, 'iptables -P INPUT DROP');
    }
    runIn('office', `iptables -A OUTPUT -d ${proxy} -p tcp --dport ${TINYPROXY} -j ACCEPT`);
    runIn('office', 'iptables -P OUTPUT DROP');
    startProxies();
    const ownOptions = (name: string) => {
      writeFileSync(file(name), joinToken(authority, 'server', name), { mode: 0o600 });
      return { flags: [`--join-token-file=${file(name)}`, `--inbound-addr=${inbound[Number(name[1]) - 1]}`] };
    };
    servers = await NodeProcess.startCluster({ servers: 3, flags: [fewThreads], ownOptions, servesWithinMs: 180_000 });
    for (const port of [HTTPS, TINYPROXY])
      await waitUntil(() => isListening(port), { what: `a proxy has port ${port}` });
    await call(await leaderOf(servers), 'PUT', '/v1/secrets/db', { value: 'twelve chars' });
  }, 240_000);

  afterEach(async () => {
    await Promise.all(agents.map((agent) => agent.dispose()));
    agents = [];
  });
  afterAll(() => Promise.all(servers.map((server) => server.dispose())));

  let hosts = 0;
  async function addHost(host: string, url: string, env: Readonly<Record<string, string>> = {}): Promise<NodeProcess> {
    hosts += 1;
    const name = `${host}${hosts}`;
    const token = await createToken(await leaderOf(servers), { name });
    const place = { ...network.place(host), env: { SSL_CERT_FILE: file('ca.pem'), ...env } };
    const agent = await startOutbound(name, url, token, place);
    agents.push(agent);
    return agent;
  }

  const through = (login = 'ann:secret@') => {
    const url = `http://${login}${proxy}:${TINYPROXY}`;
    return { HTTP_PROXY: url, HTTPS_PROXY: url };
  };

  async function expectWork({ name }: NodeProcess): Promise<void> {
    const running = servers.filter((server) => server.running);
    for (const server of running) await untilStatus(server, name, 'alive');
    const leader = await leaderOf(servers);
    const job = await startJob(leader, name, 'echo ${#PASSWORD}', { env_secrets: { PASSWORD: 'db' } });
    expect(await resultsOf(leader, job)).toEqual([[true, '12\n']]);
  }

  it('one connects directly, and listens on no port', async () => {
    await expectWork(await addHost('direct', inbound.map((address) => `http://${address}`).join()));
    expect(runIn('direct', 'ss --no-header --listening --tcp --udp')).toBe('');
  });

  it('one that may only use tinyproxy connects with HTTP, and another with HTTPS', async () => {
    await expectWork(await addHost('office', `http://${inbound[0]}`, through()));
    await expectWork(await addHost('office', `https://${proxy}`, through()));
  });

  it.each<readonly [string, () => Parameters<typeof addHost>, RegExp]>([
    ['a closed port', () => ['direct', `http://${proxy}:${CLOSED}`], /TCP connection.*port is closed.*--inbound-addr/],
    [
      'a reverse proxy that forwards no upgrade',
      () => ['direct', `http://${proxy}:${NO_UPGRADE}`],
      /upgrade to a WebSocket failed \(426\).*must forward the headers Upgrade and Connection/,
    ],
    [
      'a clock that is earlier than the certificate',
      () => ['direct', `https://${proxy}:${FUTURE}`],
      /HTTPS handshake failed \(CERT_NOT_YET_VALID\).*correct the clock/,
    ],
    [
      'a certificate of an unknown CA',
      () => ['direct', `https://${proxy}`, { SSL_CERT_FILE: '' }],
      /HTTPS handshake failed.*NODE_EXTRA_CA_CERTS/,
    ],
    ['a proxy that requires a login', () => ['office', `https://${proxy}`, through('')], /proxy \S+ requires a login/],
    [
      'a proxy that refuses the port',
      () => ['office', `https://${proxy}:${FUTURE}`, through()],
      /proxy \S+ did not open a tunnel \(403\): it must allow CONNECT/,
    ],
  ])('the agent names the step that fails, and what to do: %s', async (_, given, explanation) => {
    const agent = await addHost(...given());
    await untilLogged(agent, explanation);
    expect(agent.log).not.toContain('ann:secret');
  });

  it('one connects through nginx with TLS, and its run survives the death of its server', async () => {
    const agent = await addHost('direct', `https://${proxy}`);
    await expectWork(agent);
    const leader = await leaderOf(servers);
    const job = await startJob(leader, agent.name, `while [ ! -e ${file('gate')} ]; do sleep 0.1; done; echo once`);
    const holder = (await findMember(leader, agent.name))?.Tags.carillon_outbound;
    await servers.find(({ name }) => name === holder)?.kill();
    await untilLogged(agent, /connected to the server.*connected to the server/s);
    writeFileSync(file('gate'), '');
    expect(await resultsOf(await leaderOf(servers), job)).toEqual([[true, 'once\n']]);
    await expectWork(agent);
  });
});
