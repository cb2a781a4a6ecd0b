import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Agent, request } from 'undici';
import type { NodeProcess } from '../../support/processes/node-process.ts';
import { waitUntil } from '../../support/wait-until.ts';

export const plansPath = '/v1/jobs/remind/planned-runs';
/** The keys of the customer whose calls always fail. */
export const failingPrefix = 'c7:';
const CUSTOMERS = 49;
const CONFLICT = 409;

/** What the application itself knows about a reminder. */
export interface Reminder {
  readonly key: string;
  /** While a move isn't confirmed, this is the earlier of both times. */
  dueMs: number;
  isCancelled: boolean;
  /** Set if it was cancelled during an attempt, which is then its last one, even if it is lost before its call. */
  isCancelledLate?: boolean;
  /** Includes the calls that the application has refused. */
  calls: number;
  hasArrived: boolean;
}

export async function listen(listener: RequestListener) {
  const server = createServer({ keepAliveTimeout: 600_000 }, listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const close = (): void => server.close().closeAllConnections();
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close };
}

/** Plans, moves and cancels reminders, and compares each call with its own ledger. */
export class RemindingApplication {
  readonly ledger = new Map<string, Reminder>();
  readonly violations: string[] = [];
  /** Number of moves and cancellations that came too late. */
  refusedChanges = 0;
  isDown = false;
  readonly #servers: readonly NodeProcess[];
  readonly #agent = new Agent({ connections: 32 });
  #requests = 0;

  constructor(servers: readonly NodeProcess[]) {
    this.#servers = servers;
  }

  /** Records a call, and returns the status of the response. */
  receive(key: string): number {
    const reminder = this.ledger.get(key);
    if (reminder === undefined) {
      this.violations.push(`${key} was never planned`);
      return 404;
    }
    reminder.calls += 1;
    if (Date.now() < reminder.dueMs) this.violations.push(`${key} was ${reminder.dueMs - Date.now()} ms early`);
    if (reminder.isCancelled) this.violations.push(`${key} arrived after its cancellation`);
    if (this.isDown) return 502;
    if (key.startsWith(failingPrefix)) return 500;
    reminder.hasArrived = true;
    return 200;
  }

  /** Plans the next reminder. Of ten, two are changed at once, and two close to their due time. */
  async remind(): Promise<void> {
    const index = this.ledger.size;
    const kind = index % 10;
    const dueMs = Date.now() + (kind < 2 ? 86_400_000 : 1_000);
    const reminder: Reminder = {
      key: `c${index % CUSTOMERS}:${index}`,
      dueMs,
      isCancelled: false,
      calls: 0,
      hasArrived: false,
    };
    this.ledger.set(reminder.key, reminder);
    await this.#plan(reminder, dueMs);
    if (kind === 2 || kind === 3) {
      const changeMs = dueMs - 150 + ((index * 37) % 200);
      await waitUntil(() => Date.now() >= changeMs, { what: `${reminder.key} is nearly due` });
    }
    if (kind === 0 || kind === 2) await this.#plan(reminder, Date.now() + 1_000);
    if (kind === 1 || kind === 3) {
      reminder.isCancelled = await this.#change('DELETE', reminder.key);
      reminder.isCancelledLate = !reminder.isCancelled;
    }
    // This only limits the load. If the attempt is lost before its call, the reminder needs the rerun.
    const giveUpMs = Date.now() + 30_000;
    await waitUntil(() => reminder.isCancelled || reminder.calls > 0 || Date.now() > giveUpMs, {
      what: `${reminder.key} is called`,
      deadlineMs: 300_000,
      intervalMs: 250,
    });
  }

  async #plan(reminder: Reminder, atMs: number): Promise<void> {
    const formerMs = reminder.dueMs;
    reminder.dueMs = Math.min(formerMs, atMs);
    const isConfirmed = await this.#change('PUT', `${reminder.key}?create`, { at: new Date(atMs).toISOString() });
    reminder.dueMs = isConfirmed ? atMs : formerMs;
  }

  /** Returns false if the run has already started. */
  async #change(method: string, path: string, body?: object): Promise<boolean> {
    const { status, text } = await this.#send(method, `${plansPath}/${path}`, body);
    if (status === CONFLICT) this.refusedChanges += 1;
    else if (status !== 200) throw new Error(`${method} ${path}: ${status} ${text}`);
    return status === 200;
  }

  async ask<Body>(method: string, path: string, body?: object): Promise<Body> {
    const { status, text } = await this.#send(method, path, body);
    if (status >= 300) throw new Error(`${method} ${path}: ${status} ${text}`);
    return JSON.parse(text);
  }

  /** Repeats a request with the next server until one gives a definite response. */
  #send(method: string, path: string, json?: object) {
    let last = '';
    const failed = (error: unknown): null => {
      last = String(error);
      return null;
    };
    const attempt = async () => {
      this.#requests += 1;
      const server = this.#servers[this.#requests % this.#servers.length];
      const body = json === undefined ? null : JSON.stringify(json);
      const response = await request(`${server?.url}${path}`, { method, body, dispatcher: this.#agent });
      const text = await response.body.text();
      return [503, 504].includes(response.statusCode) ? failed(text) : { status: response.statusCode, text };
    };
    return waitUntil(() => attempt().catch(failed), {
      what: `${method} ${path}`,
      deadlineMs: 120_000,
      intervalMs: 100,
      seen: () => last,
    });
  }

  close(): Promise<void> {
    return this.#agent.destroy();
  }
}
