import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { outputLimits } from '../../src/state/outputs/limits.ts';
import { WebSocketClient } from '../support/api/web-socket-client.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { waitUntil } from '../support/wait-until.ts';
import { engines } from './support/engines.ts';
import { SharedNode } from './support/shared-node.ts';

/** A client that follows the output of an attempt. It can stop reading for a while. */
class Follower {
  status = 0;
  hasEnded = false;
  text = '';
  #incoming: http.IncomingMessage | null = null;
  readonly #request: http.ClientRequest;

  constructor(port: number, target: string) {
    this.#request = http.get({ host: '127.0.0.1', port, path: target, agent: false }, (incoming) => {
      this.#incoming = incoming;
      this.status = incoming.statusCode ?? 0;
      incoming.setEncoding('latin1').on('data', (chunk: string) => {
        this.text += chunk;
      });
      incoming.on('end', () => {
        this.hasEnded = true;
      });
      incoming.on('error', () => undefined);
    });
    this.#request.on('error', () => undefined);
  }

  pause(): void {
    this.#incoming?.pause();
  }

  resume(): void {
    this.#incoming?.resume();
  }

  destroy(): void {
    this.#request.destroy();
  }
}

class Scene {
  readonly node: NodeProcess;
  readonly folder = mkdtempSync(path.join(tmpdir(), 'carillon-follow-'));
  readonly #followers: Follower[] = [];

  constructor(node: NodeProcess) {
    this.node = node;
  }

  /** Creates the file for which a job's script waits. */
  open(gate: string): void {
    writeFileSync(path.join(this.folder, gate), '');
  }

  /** Returns shell code that waits until `open` is called with the same name. */
  await(gate: string): string {
    return `while [ ! -e ${this.folder}/${gate} ]; do sleep 0.02; done`;
  }

  /** Creates a job that runs a shell script, and starts it. Returns the API path of its attempt. */
  async run(name: string, script: string): Promise<string> {
    const config = { command: script, shell: 'true' };
    const body = JSON.stringify({ name, schedule: '@manually', executor: 'shell', executor_config: config });
    expect((await this.node.request({ method: 'POST', path: '/v1/jobs', body })).status).toBe(201);
    await this.node.request({ method: 'POST', path: `/v1/jobs/${name}` });
    const { text } = await this.node.request({ method: 'GET', path: `/v1/jobs/${name}/executions` });
    return `/v1/jobs/${name}/executions/${JSON.parse(text)[0].id}`;
  }

  follow(attempt: string, query = ''): Follower {
    const follower = new Follower(this.node.httpPort, `${attempt}/output?follow${query}`);
    this.#followers.push(follower);
    return follower;
  }

  async stored(attempt: string): Promise<string> {
    return (await this.node.request({ method: 'GET', path: `${attempt}/output` })).text;
  }

  end(): void {
    for (const follower of this.#followers) follower.destroy();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

async function inScene(node: SharedNode, play: (scene: Scene) => Promise<void>): Promise<void> {
  const scene = new Scene(node.process);
  try {
    await play(scene);
  } finally {
    scene.end();
  }
}

const untilText = (follower: Follower, text: string): Promise<true> =>
  waitUntil(() => follower.text === text, { what: JSON.stringify(text), seen: () => follower.text.slice(-500) });
const untilEnd = (follower: Follower): Promise<true> =>
  waitUntil(() => follower.hasEnded, { what: 'the response has ended', seen: () => follower.text.slice(-500) });

/**
 * Parses the followed output of a job that writes `go`, many `x` in a line, and `bye`. Returns the number of skipped
 * bytes, as reported in the output, and the text that was received.
 */
function partsOf(text: string): { readonly skipped: number; readonly rest: string } {
  let skipped = 0;
  const written = text.replace(/\[carillon: (\d+) bytes were skipped\]\n/g, (_, bytes: string) => {
    skipped += Number(bytes);
    return '';
  });
  // If a line was interrupted, the server has inserted a newline before the report.
  return { skipped, rest: written.replace(/(?<=x)\n(?=[x\n])/g, '') };
}

describe.each(engines)('followed output, on a node with %s', (_engine, options) => {
  const node = new SharedNode(options);

  it('clients receive output as it is written, even if they connect late', async () => {
    await inScene(node, async (scene) => {
      const steps = [1, 2, 3].map((step) => `echo line ${step}; ${scene.await(`gate${step}`)}`);
      const attempt = await scene.run('steps', `${steps.join('; ')}; printf end; exit 3`);
      const first = scene.follow(attempt);
      await untilText(first, 'line 1\n');
      scene.open('gate1');
      await untilText(first, 'line 1\nline 2\n');
      const [second, later] = [scene.follow(attempt), scene.follow(attempt, '&from=9')];
      await untilText(second, 'line 1\nline 2\n');
      await untilText(later, 'ne 2\n');
      const gone = scene.follow(attempt);
      await untilText(gone, 'line 1\nline 2\n');
      gone.destroy();
      scene.open('gate2');
      await untilText(first, 'line 1\nline 2\nline 3\n');
      expect([first.hasEnded, second.hasEnded]).toEqual([false, false]);
      scene.open('gate3');
      for (const follower of [first, second, later]) await untilEnd(follower);
      // In the stored output, the exit status is the first line. Followers get it last, because it is only known at the
      // end.
      const whole = 'line 1\nline 2\nline 3\nend\nexit status 3\n';
      expect([first.text, second.text, later.text]).toEqual([whole, whole, whole.slice(9)]);
      expect(await scene.stored(attempt)).toBe('exit status 3\nline 1\nline 2\nline 3\nend');
      const after = [scene.follow(attempt), scene.follow(attempt, '&from=9')];
      for (const follower of after) await untilEnd(follower);
      expect(after.map(({ text }) => text)).toEqual([await scene.stored(attempt), 'ne 2\nline 3\nend']);
    });
  });

  it('a client that reads too slowly is told how many bytes it missed, and does not slow down other clients', async () => {
    await inScene(node, async (scene) => {
      const bytes = 24_000_000;
      const flood = `head -c ${bytes} /dev/zero | tr '\\0' x; echo; ${scene.await('watched')}; echo bye`;
      const attempt = await scene.run('flood', `echo go; ${scene.await('ready')}; ${flood}`);
      const [slow, quick] = [scene.follow(attempt), scene.follow(attempt)];
      const listener = new WebSocketClient(scene.node.httpPort, '/v1/events?topics=output,execution');
      await waitUntil(() => listener.isOpen, { what: 'the WebSocket is open' });
      for (const follower of [slow, quick]) await untilText(follower, 'go\n');
      slow.pause();
      scene.open('ready');
      await waitUntil(() => quick.text.endsWith('x\n'), {
        what: 'the end of the long line',
        deadlineMs: 25_000,
        // Checking such a long text takes a while.
        intervalMs: 200,
      });
      scene.open('watched');
      await untilEnd(quick);
      slow.resume();
      await untilEnd(slow);
      for (const { text } of [slow, quick]) {
        const { skipped, rest } = partsOf(text);
        // Not with `toMatch`, because its error message would contain the whole text.
        expect(/^go\nx*\nbye\n$/.test(rest)).toBe(true);
        expect(skipped + rest.length).toBe(bytes + 8);
      }
      const chunks = (): { offset: number; bytes: number; text: string }[] =>
        listener.texts.map((text) => JSON.parse(text)).filter(({ topic }) => topic === 'output');
      await waitUntil(() => chunks().some(({ text }) => text.endsWith('bye\n')), { what: 'the last chunk' });
      let end = 0;
      for (const { offset, bytes: length } of chunks()) {
        expect(offset).toBeGreaterThanOrEqual(end);
        expect(length).toBeLessThanOrEqual(outputLimits.liveOutputBytes);
        end = offset + length;
      }
      expect(end).toBe(bytes + 8);
      listener.destroy();
    });
  });

  it('output of a short job is also sent as an event', async () => {
    await inScene(node, async (scene) => {
      const listener = new WebSocketClient(scene.node.httpPort, '/v1/events?topics=output&job=short');
      await waitUntil(() => listener.texts.length === 1, { what: 'the WebSocket is open' });
      await scene.run('short', 'echo quick');
      await waitUntil(() => listener.texts.length === 2, { what: 'an event' });
      expect(JSON.parse(listener.texts[1] ?? '')).toMatchObject({
        type: 'chunk',
        offset: 0,
        bytes: 6,
        text: 'quick\n',
      });
      listener.destroy();
    });
  });
});

it('every server sends the output of a running job as it is written', { timeout: 120_000 }, async () => {
  const nodes = await NodeProcess.startCluster({ servers: 3, flags: [fewThreads] });
  const [scene, ...others] = nodes.map((node) => new Scene(node));
  try {
    if (scene === undefined) throw new Error('there must be three servers');
    const attempt = await scene.run('steps', `echo first; ${scene.await('gate')}; echo second`);
    for (const node of nodes) {
      const answer = await node.request({ method: 'GET', path: `${attempt}?consistent` });
      expect(answer.status, answer.text).toBe(200);
    }
    const followers = [scene, ...others].map((each) => each.follow(attempt));
    const listeners = nodes.map(({ httpPort }) => new WebSocketClient(httpPort, '/v1/events?topics=output'));
    for (const follower of followers) await untilText(follower, 'first\n');
    for (const { texts } of listeners) await waitUntil(() => texts.length > 0, { what: 'the WebSocket is open' });
    scene.open('gate');
    for (const follower of followers) await untilText(follower, 'first\nsecond\n');
    for (const { texts } of listeners)
      await waitUntil(() => texts.at(-1)?.includes('second'), { what: 'the event', seen: () => texts.join('\n') });
    for (const listener of listeners) listener.destroy();
  } finally {
    for (const each of [scene, ...others]) each?.end();
    await Promise.all(nodes.map((node) => node.dispose()));
  }
});
