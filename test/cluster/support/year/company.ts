import { once } from 'node:events';
import {
  closeSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { json } from 'node:stream/consumers';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../../../support/processes/node-process.ts';
import type { SkippingClock } from '../../../support/processes/skipping-clock.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { call, createToken, startOutbound, untilStatus } from '../outbound.ts';
import { companyJobs, definitionOf, jobScript, SERVER, webHosts } from './jobs.ts';
import type { Attempt, Message } from './judge.ts';

/** The machines of a small company: a server with the flags of `npm start`, two hosts, and a chat for all alerts. */
export class Company {
  readonly clock: SkippingClock;
  readonly messages: Message[] = [];
  /** What the jobs have recorded, by their work. */
  readonly attempts = new Map<string, Attempt[]>();
  readonly removedAtMs = new Map<string, number>();
  readonly hangingJobs = new Set<string>();
  isChatDown = false;
  /** The token with which a script of the company uses the API. */
  apiToken = '';
  readonly #folder = mkdtempSync(path.join(tmpdir(), 'carillon-year-'));
  readonly #workFile = openSync(path.join(this.#folder, 'work'), 'a+');
  /** A link to the clone from which the nodes start. */
  readonly #installed = path.join(this.#folder, 'installed');
  #unreadWork = '';
  readonly #nodes = new Map<string, NodeProcess>();
  readonly #chat = createServer(async (request, response) => {
    const { text } = (await json(request)) as { text: string };
    if (!this.isChatDown) this.messages.push({ atMs: this.clock.nowMs, text: text.replaceAll('*', '') });
    response.writeHead(this.isChatDown ? 503 : 200).end();
  });

  constructor(clock: SkippingClock) {
    this.clock = clock;
  }

  /** `clone`: a folder with a built release. */
  async start(clone: string): Promise<void> {
    const { scripts } = JSON.parse(readFileSync(path.join(clone, 'package.json'), 'utf8'));
    const [inboundPort] = await freePorts(1);
    const flags = [...scripts.start.match(/--\S+/g), fewThreads, `--inbound-addr=127.0.0.1:${inboundPort}`];
    symlinkSync(clone, this.#installed);
    const options = { program: path.join(this.#installed, 'dist/bundle/actors/main.js'), env: this.clock.env };
    const server = await NodeProcess.start({ ...options, name: SERVER, flags });
    this.#nodes.set(SERVER, server);
    for (const name of webHosts) {
      const token = await createToken(server, { name, tags: { kind: 'web' } });
      this.#nodes.set(name, await startOutbound(name, `http://127.0.0.1:${inboundPort}`, token, options));
    }
    await this.#untilConnected();
    await once(this.#chat.listen(0, '127.0.0.1'), 'listening');
    const { port } = this.#chat.address() as AddressInfo;
    await this.ask('PUT', '/v1/settings', { default_recipients: [`slack:http://127.0.0.1:${port}/`] });
  }

  async createJobs(): Promise<void> {
    const scriptFile = path.join(this.#folder, 'job.sh');
    writeFileSync(scriptFile, jobScript);
    for (const job of companyJobs) await this.ask('POST', '/v1/jobs', definitionOf(job, scriptFile));
  }

  node(name: string): NodeProcess {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`there is no node ${name}`);
    return node;
  }

  ask<Body>(method: string, route: string, body?: object): Promise<Body> {
    return call(this.node(SERVER), method, route, body);
  }

  async boot(name: string): Promise<void> {
    await this.node(name).boot();
    await this.#untilConnected();
  }

  /** Restarts the running nodes with another release, and the same flags and data. */
  async upgrade(clone: string): Promise<void> {
    unlinkSync(this.#installed);
    symlinkSync(clone, this.#installed);
    for (const node of [...this.#nodes.values()].filter(({ running }) => running)) {
      await node.stop();
      await this.boot(node.name);
    }
  }

  async kill(name: string): Promise<void> {
    await this.node(name).kill();
  }

  breakJob(job: string, how: 'fails' | 'hangs', error = ''): void {
    writeFileSync(path.join(this.#folder, `${job}.${how}`), `${error}\n`);
  }

  repairJob(job: string, how: 'fails' | 'hangs'): void {
    rmSync(path.join(this.#folder, `${job}.${how}`));
  }

  /** Adds the lines that jobs have written since the last call to `attempts`. */
  readWork(): void {
    const lines = (this.#unreadWork + readFileSync(this.#workFile, 'utf8')).split('\n');
    this.#unreadWork = lines.pop() ?? '';
    for (const line of lines) {
      const [job = '', node, due, result] = line.split(' ');
      const work = `${job} ${node} ${due}`;
      const attempt = { atMs: this.clock.nowMs, isDone: result === 'done' };
      this.attempts.set(work, [...(this.attempts.get(work) ?? []), attempt]);
      if (result === 'hangs') this.hangingJobs.add(job);
    }
  }

  async close(): Promise<void> {
    for (const node of this.#nodes.values()) await node.dispose();
    this.#chat.close();
    closeSync(this.#workFile);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** A skip during a handshake would make it time out. */
  async #untilConnected(): Promise<void> {
    for (const host of webHosts.map((name) => this.node(name)).filter(({ running }) => running)) {
      const isConnected = () =>
        host.log.match(/connected to the server|server was lost|ended: code/g)?.at(-1) === 'connected to the server';
      await waitUntil(isConnected, { what: `${host.name} is connected`, deadlineMs: 90_000, seen: () => host.log });
      await untilStatus(this.node(SERVER), host.name, 'alive');
    }
  }
}
