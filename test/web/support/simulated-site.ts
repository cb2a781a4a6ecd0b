import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { Browser, Page, WebSocketRoute } from 'playwright-core';
import type { Cluster } from '../../simulation/actions/harness/cluster.ts';
import { MIDNIGHT_MS } from '../../simulation/actions/harness/starts.ts';
import type { HttpEnd } from '../../simulation/support/simulated-http.ts';
import { repository } from '../../support/repository/source-tree.ts';
import type { WatchedPage } from './browser.ts';
import { openPage } from './browser.ts';

const types: Readonly<Record<string, string>> = {
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
};

interface Answer {
  readonly status: number;
  readonly headers: readonly (readonly [string, string])[];
  readonly body: Uint8Array | string;
}

/** Serves the built web interface with the API of a simulated cluster, whose time only passes while it works. */
export class SimulatedSite {
  /** `METHOD /target` of each request for the API, with the status of its response. */
  readonly requests: { readonly line: string; readonly status: number; readonly text: string }[] = [];
  /** If set, each request is only sent to the cluster once, so that pages can be compared. */
  answers: Map<string, Answer> | null = null;
  /** Returns a promise for the requests that must wait for it, and then fail. */
  breaks: (line: string) => Promise<void> | null = () => null;
  readonly #server = createServer((request, response) => void this.#serve(request, response));
  readonly #pending = new Set<ServerResponse>();
  #socket: WebSocketRoute | null = null;
  #cluster: Cluster | null = null;
  #turn: Promise<unknown> = Promise.resolve();

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async start(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  show(cluster: Cluster): void {
    this.#cluster = cluster;
  }

  /** The simulation can only do one thing at a time. */
  use<Result>(work: (cluster: Cluster) => Promise<Result>): Promise<Result> {
    const cluster = this.#cluster;
    if (cluster === null) throw new Error('no cluster is shown');
    const result = this.#turn.then(() => work(cluster));
    this.#turn = result.catch(() => undefined);
    return result;
  }

  /** The page gets no events, so it only changes when it asks. */
  async open(browser: Browser): Promise<WatchedPage> {
    const watched = await openPage(browser, this.url);
    await watched.page.routeWebSocket(/\/v1\/events/, (socket) => {
      this.#socket = socket;
      this.reportEvent();
    });
    return watched;
  }

  /** Makes the page ask again for everything, as after an interruption of its events. */
  reportEvent(): void {
    this.#socket?.send('{"type":"listening"}');
  }

  async go(page: Page, path: string): Promise<void> {
    await page.clock.setFixedTime(Math.ceil(MIDNIGHT_MS + (await this.use(async ({ nowMs }) => nowMs))));
    // An address that only differs in its fragment would not be loaded.
    if (path.includes('#')) await page.goto('about:blank');
    await page.goto(`/ui/${path}`);
  }

  /** Waits until the page has its responses, has drawn them, and asks for nothing more. */
  async settle(page: Page): Promise<void> {
    const drawn =
      'new Promise((done) => requestIdleCallback(() => requestAnimationFrame(() => done(document.body.textContent))))';
    let [last, unchanged] = ['', 0];
    while (unchanged < 3) {
      const now = `${await page.evaluate<string>(drawn)} ${this.requests.length}`;
      unchanged = now === last && this.#pending.size === 0 ? unchanged + 1 : 0;
      last = now;
    }
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = 'GET', url: target = '' } = request;
    const body = await buffer(request);
    const line = `${method} ${target}`;
    const broken = this.breaks(line);
    await broken;
    this.#pending.add(response);
    const answer =
      broken !== null
        ? overloaded
        : target.startsWith('/ui/')
          ? await readAsset(target)
          : await this.#ask(line, { method, target, body });
    response.writeHead(answer.status, answer.headers.flat()).end(answer.body);
    this.#pending.delete(response);
  }

  async #ask(
    line: string,
    sent: { readonly method: string; readonly target: string; readonly body: Buffer },
  ): Promise<Answer> {
    const key = `${line} ${sent.body}`;
    const answer =
      this.answers?.get(key) ??
      (await this.use(async (cluster) => {
        const ends: HttpEnd[] = [];
        cluster.server.http.send(sent, (end) => ends.push(end));
        await cluster.runUntil(() => ends.length > 0);
        const [end] = ends;
        if (end?.type !== 'answered') throw new Error(`${line} got no response`);
        return end.answer;
      }));
    this.answers?.set(key, answer);
    this.requests.push({
      line,
      status: answer.status,
      text: answer.status < 400 ? '' : `${Buffer.from(answer.body)} ${answer.headers}`,
    });
    return answer;
  }
}

/** Pages don't repeat a request after this status, so its failure shows at once. */
const overloaded: Answer = {
  status: 429,
  headers: [['Content-Type', 'application/json']],
  body: Buffer.from('{"message":"Broken on purpose"}'),
};

async function readAsset(target: string): Promise<Answer> {
  const folder = join(repository, 'dist/web');
  const [name = ''] = target.slice('/ui/'.length).split('?');
  if (/^assets\/|^[\w-]+\.\w+$/.test(name)) {
    const type = types[extname(name)] ?? 'application/octet-stream';
    return {
      status: 200,
      headers: [
        ['Content-Type', type],
        ['Cache-Control', 'max-age=3600'],
      ],
      body: await readFile(join(folder, name)),
    };
  }
  const html = (await readFile(join(folder, 'index.html'), 'utf8')).replace('<base href="./"', '<base href="/ui/"');
  return { status: 200, headers: [['Content-Type', 'text/html']], body: Buffer.from(html) };
}
