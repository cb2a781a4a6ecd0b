import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect } from 'vitest';
import { WebSocketClient } from '../../support/api/web-socket-client.ts';
import type { NodeProcess } from '../../support/processes/node-process.ts';
import { waitUntil } from '../../support/wait-until.ts';
import type { SharedNode } from './shared-node.ts';

export interface Message {
  readonly id: string;
  readonly topic?: string;
  readonly type: string;
  readonly job?: string;
  readonly from?: string;
  readonly to?: string;
  readonly topics?: readonly string[];
  readonly execution?: string;
  readonly offset?: number;
  readonly bytes?: number;
  readonly text?: string;
}

const parsed = new WeakMap<WebSocketClient, Message[]>();

/**
 * Returns the messages that a client has received. Each message is only parsed once, because tests call this function
 * repeatedly, and some clients receive many megabytes.
 */
export function messagesOf(client: WebSocketClient): readonly Message[] {
  const messages = parsed.get(client) ?? [];
  parsed.set(client, messages);
  for (const text of client.texts.slice(messages.length)) messages.push(JSON.parse(text));
  return messages;
}

export const events = (client: WebSocketClient): readonly Message[] =>
  messagesOf(client).filter(({ topic }) => topic !== undefined);
export const ids = (client: WebSocketClient): string[] => events(client).map(({ id }) => id);

export class EventScene {
  readonly node: NodeProcess;
  /** Contains the files of the scene's jobs. */
  readonly folder: string;
  readonly clients: WebSocketClient[] = [];
  written = 0;

  constructor(node: NodeProcess) {
    this.node = node;
    this.folder = mkdtempSync(path.join(node.dataDir, 'scene-'));
  }

  async listen(query = ''): Promise<WebSocketClient> {
    const client = new WebSocketClient(this.node.httpPort, `/v1/events${query}`);
    this.clients.push(client);
    await waitUntil(() => messagesOf(client).some(({ type }) => type === 'listening'), {
      what: `a client is connected to /v1/events${query}`,
      seen: () => client.head,
    });
    return client;
  }

  /** Creates jobs with a single request. Each job causes one event. */
  async writeJobs(count: number): Promise<void> {
    const jobs = Array.from({ length: count }, (_, at) => ({
      name: `job${at}`,
      schedule: '@manually',
      executor: 'shell',
    }));
    const head = '--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n';
    const answer = await this.node.request({
      method: 'POST',
      path: '/v1/restore',
      headers: { 'content-type': 'multipart/form-data; boundary=b' },
      body: `${head}${JSON.stringify(jobs)}\r\n--b--\r\n`,
    });
    expect([answer.status, answer.text.includes('error')]).toEqual([200, false]);
    this.written += count;
  }

  async gauge(name: string): Promise<number> {
    const { text } = await this.node.request({ method: 'GET', path: '/metrics' });
    return Number(new RegExp(`^carillon_${name} (\\d+)$`, 'm').exec(text)?.[1] ?? Number.NaN);
  }

  /** Creates a job that runs a shell script, and starts it. */
  async run(name: string, script: string): Promise<void> {
    const config = { shell: 'true', command: script };
    const job = { name, schedule: '@manually', executor: 'shell', executor_config: config };
    await this.node.request({ method: 'POST', path: '/v1/jobs', body: JSON.stringify(job) });
    await this.node.request({ method: 'POST', path: `/v1/jobs/${name}` });
  }

  /** Starts jobs that continuously write output, until `endFlood` is called. */
  async flood(count: number): Promise<void> {
    const go = path.join(this.folder, 'go');
    writeFileSync(go, '');
    // Uses the shell's built-in `printf`. Starting hundreds of processes per second would take more CPU time than the
    // tested code.
    const write = "printf '%060000d' 0; sleep 0.05";
    for (let at = 0; at < count; at += 1) await this.run(`flood${at}`, `while [ -e ${go} ]; do ${write}; done`);
  }

  endFlood(): void {
    rmSync(path.join(this.folder, 'go'));
  }

  end(): void {
    for (const client of this.clients) client.destroy();
  }
}

/**
 * Runs a test with a new scene. Scenes can share a node, because clients only receive events that happen while they are
 * connected.
 */
export async function inScene(node: SharedNode, play: (scene: EventScene) => Promise<void>): Promise<void> {
  const scene = new EventScene(node.process);
  try {
    await play(scene);
  } finally {
    scene.end();
  }
}
