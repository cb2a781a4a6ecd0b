import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { closedLoop } from '../../../../bench/support/closed-loop.ts';
import { anonymousMegabytes } from '../../../../bench/support/processes.ts';
import type { HttpRequest } from '../../../support/api/http-client.ts';
import type { NodeProcess } from '../../../support/processes/node-process.ts';
import { Helper } from './helper.ts';

export interface EnduranceOptions {
  readonly launches: number;
  readonly jobs: number;
  readonly launchesPerSecond: number;
  /** How long other processes take the CPU. */
  readonly starvedSeconds: number;
}

/** The largest values among the servers at one moment. */
export interface Sample {
  /** The share of the launches that have been made. */
  readonly progress: number;
  readonly isStarved: boolean;
  /** Private memory, including that of child processes. */
  readonly memoryMB: number;
  readonly diskMB: number;
}

/** Shows that the servers really had the intended work. */
export interface Work {
  /** Only successful HTTP jobs are counted. */
  launches: number;
  failures: number;
  changes: number;
  pages: number;
  /** Requests for changes or pages that were rejected or not answered in time. */
  unanswered: number;
  events: number;
}

/** The jobs have as many stored runs as they may keep at this progress. */
const historyFullAt = 0.2;
export const starvedAt = 0.4;
const sampleMs = 1_000;
const pageEveryMs = 2_000;
const stalledAfterMs = 600_000;
const pagesPerServer = 3;
const busyProcessesPerCore = 4;

/** Lets servers launch jobs, some of which fail, while a client changes jobs and pages of the web interface are open. */
export class EnduranceCampaign {
  readonly work: Work = { launches: 0, failures: 0, changes: 0, pages: 0, unanswered: 0, events: 0 };
  readonly #servers: readonly NodeProcess[];
  readonly #options: EnduranceOptions;
  readonly #target = createServer((request, response) => {
    const fails = request.url === '/fail';
    this.work[fails ? 'failures' : 'launches'] += 1;
    // Each output is different, like real ones.
    response.writeHead(fails ? 500 : 200).end(`${'output '.repeat(20)}${Math.random()}`);
  });
  readonly #names: string[];
  readonly #listeners: Helper[] = [];
  #busy: readonly ChildProcess[] | null = null;
  #isOver = false;

  constructor(servers: readonly NodeProcess[], options: EnduranceOptions) {
    this.#servers = servers;
    this.#options = options;
    this.#names = Array.from({ length: options.jobs }, (_, at) => `job-${at}`);
  }

  /** Rejects as soon as a server exits. `close` then ends the clients. */
  async run(onSample: (sample: Sample) => void): Promise<void> {
    const exits = this.#servers.map(async (server) => {
      const { code, signal } = await server.exited();
      throw new Error(`the server ${server.name} has exited with ${signal ?? `code ${code}`}`);
    });
    await Promise.race([...exits, this.#run(onSample)]);
  }

  async #run(onSample: (sample: Sample) => void): Promise<void> {
    await once(this.#target.listen(0, '127.0.0.1'), 'listening');
    await closedLoop(16, this.#names.length, (at) => this.#untilDone(at, this.#saving(at, 0)));
    if (this.#isOver) return;
    for (const { httpPort: port, dataDir } of this.#servers) {
      const plan = { port, webSockets: pagesPerServer, listenTo: 'all', countsFile: path.join(dataDir, 'clients') };
      this.#listeners.push(new Helper('listeners', plan));
    }
    await Promise.all(this.#listeners.map((listeners) => listeners.untilReady()));
    const clients = Promise.all([this.#changeJobs(), this.#loadPages()]);
    await Promise.race([this.#watch(onSample), clients]);
    this.#isOver = true;
    await clients;
    for (const listeners of this.#listeners) this.work.events += (await listeners.end<{ heard: number }>()).heard;
  }

  close(): void {
    this.#isOver = true;
    for (const child of this.#busy ?? []) child.kill('SIGKILL');
    for (const listeners of this.#listeners) listeners.dispose();
    this.#target.close().closeAllConnections();
  }

  async #watch(onSample: (sample: Sample) => void): Promise<void> {
    let latest = { progress: 0, atMs: performance.now() };
    for (let isStarved = false; latest.progress < 1 || isStarved; ) {
      await pause(sampleMs);
      if (this.#isOver) return;
      const progress = this.work.launches / this.#options.launches;
      if (progress > latest.progress) latest = { progress, atMs: performance.now() };
      else if (performance.now() > latest.atMs + stalledAfterMs) throw new Error('the servers launch no more jobs');
      if (progress >= starvedAt) this.#busy ??= takeCpu(this.#options.starvedSeconds);
      isStarved = (this.#busy ?? []).some((child) => child.exitCode === null);
      const memoryMB = Math.max(...this.#servers.map(({ pid }) => anonymousMegabytes([pid])));
      onSample({ progress, isStarved, memoryMB, diskMB: Math.max(...this.#servers.map(diskMegabytesOf)) });
    }
  }

  /** One of 20 jobs always fails and is retried, and one of 50 is a shell job. */
  #saving(at: number, revision: number): HttpRequest {
    const { launches, jobs, launchesPerSecond } = this.#options;
    const url = `http://127.0.0.1:${(this.#target.address() as AddressInfo).port}/${at % 20 === 1 ? 'fail' : ''}`;
    const http = { executor: 'http', executor_config: { method: 'GET', url, expectCode: '200' } };
    const job = {
      name: this.#names[at],
      schedule: `@every ${Math.ceil(jobs / launchesPerSecond)}s`,
      retries: 1,
      retention: { count: Math.max(1, Math.min(100, Math.floor((historyFullAt * launches) / jobs))) },
      metadata: { revision: String(revision) },
      ...(at % 50 === 2 ? { executor: 'shell', executor_config: { command: 'date' } } : http),
    };
    return { method: 'POST', path: '/v1/jobs', body: JSON.stringify(job) };
  }

  /** Each second, changes one job, and replaces one of the first 100 with a job that has a new name. */
  async #changeJobs(): Promise<void> {
    for (let turn = 1; !this.#isOver; turn += 1) {
      await this.#untilDone(turn, this.#saving((7 * turn) % this.#names.length, turn));
      const at = turn % Math.min(100, this.#names.length);
      await this.#untilDone(turn, { method: 'DELETE', path: `/v1/jobs/${this.#names[at]}` });
      this.#names[at] = `new-${turn}`;
      await this.#untilDone(turn, this.#saving(at, turn));
      this.work.changes += 1;
      await pause(sampleMs);
    }
  }

  async #loadPages(): Promise<void> {
    for (let turn = 0; !this.#isOver; turn += 1) {
      const job = this.#names[turn % this.#names.length];
      const pages = ['jobs?_sort=name&_end=25', `jobs/${job}/executions?_end=25`, 'runs', 'problems', 'members'];
      for (const page of pages) await this.#untilDone(turn, { method: 'GET', path: `/v1/${page}` });
      this.work.pages += 1;
      await pause(pageEveryMs);
    }
  }

  /** A missing job is no error: it may just have been replaced, or an earlier attempt may have deleted it. */
  async #untilDone(turn: number, request: HttpRequest): Promise<void> {
    const server = this.#servers[turn % this.#servers.length]!;
    while (!this.#isOver) {
      const answer = await server.request(request).catch(() => null);
      if (answer !== null && answer.status < 500) {
        if (answer.status < 300 || (answer.status === 404 && request.path.startsWith('/v1/jobs/'))) return;
        throw new Error(`${request.method} ${request.path}: ${answer.status} ${answer.text}`);
      }
      this.work.unanswered += 1;
      await pause(sampleMs);
    }
  }
}

/** The processes end by themselves, even if the test is killed. */
function takeCpu(seconds: number): readonly ChildProcess[] {
  const program = `while (Date.now() < ${Date.now() + seconds * 1_000});`;
  const count = busyProcessesPerCore * availableParallelism();
  return Array.from({ length: count }, () => spawn(process.execPath, ['-e', program], { stdio: 'ignore' }));
}

function diskMegabytesOf({ dataDir }: NodeProcess): number {
  const blocks = execFileSync('find', [dataDir, '-ignore_readdir_race', '-printf', '%k\n'], { encoding: 'utf8' });
  return blocks.split('\n').reduce((sum, kib) => sum + (Number(kib) * 1_024) / 1e6, 0);
}
