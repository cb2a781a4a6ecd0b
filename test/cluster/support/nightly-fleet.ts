import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { json } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { freePorts } from '../../support/processes/free-ports.ts';
import { fewThreads, NodeProcess } from '../../support/processes/node-process.ts';
import { SkippingClock } from '../../support/processes/skipping-clock.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { openBrowser } from '../../web/support/browser.ts';
import { run } from './cli-process.ts';
import { leaderOf } from './fleet/leader.ts';
import { call, createToken, findMember, startOutbound, untilStatus } from './outbound.ts';

export const hosts = ['db1', 'db2', 'db3'] as const;
type Host = (typeof hosts)[number];

const secretsKey = path.resolve(import.meta.dirname, '../../fixtures/released-data/secrets.key');
const DEADLINE_MS = 120_000;

/** Three real servers and three outbound agents whose idle time is skipped, and a chat for their alerts. */
export class NightlyFleet {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'carillon-nights-'));
  readonly alerts: string[] = [];
  readonly #clock: SkippingClock;
  readonly #inboundPorts: readonly number[];
  readonly #agents = new Map<Host, NodeProcess>();
  readonly #chat = createServer(async (request, response) => {
    const { text } = (await json(request)) as { text: string };
    this.alerts.push(text);
    response.end();
  });
  #servers: readonly NodeProcess[] = [];
  #takenAlerts = 0;

  private constructor(clock: SkippingClock, inboundPorts: readonly number[]) {
    this.#clock = clock;
    this.#inboundPorts = inboundPorts;
    writeFileSync(path.join(this.folder, 'work'), '');
  }

  static async start(time: string): Promise<NightlyFleet> {
    const fleet = new NightlyFleet(await SkippingClock.start(Date.parse(time)), await freePorts(3));
    try {
      await fleet.#startServers();
      await once(fleet.#chat.listen(0, '127.0.0.1'), 'listening');
      const { port } = fleet.#chat.address() as AddressInfo;
      await fleet.#ask('PUT', '/v1/settings', { default_recipients: [`slack:http://127.0.0.1:${port}/`] });
      for (const host of hosts) await fleet.#addHost(host);
      return fleet;
    } catch (error) {
      await fleet.close();
      throw error;
    }
  }

  /** The lines that the jobs have written. */
  get work(): readonly string[] {
    return readFileSync(path.join(this.folder, 'work'), 'utf8').split('\n').slice(0, -1);
  }

  /** Runs `carillon`, which must succeed, and returns its output. */
  async cli(...words: readonly string[]): Promise<string> {
    const { code, out, error } = await run(await leaderOf(this.#servers), this.folder, words);
    expect(code, `carillon ${words.join(' ')}: ${out}${error}`).toBe(0);
    return out + error;
  }

  /** Does what a pipeline does after a merge. */
  apply(jobs: readonly object[]): Promise<string> {
    writeFileSync(path.join(this.folder, 'jobs.json'), JSON.stringify({ jobs }));
    return this.cli('apply', 'jobs.json', '--prune', '--yes');
  }

  async killHost(host: Host): Promise<void> {
    await this.#agents.get(host)?.kill();
    const isDown = async () => (await findMember(await leaderOf(this.#servers), host))?.statusText === 'failed';
    await this.#passTimeUntil(`${host} is down`, isDown);
  }

  async bootHost(host: Host): Promise<void> {
    await this.#agents.get(host)?.boot();
    await this.#untilConnected();
  }

  /** Makes a backup, loses all servers, and restores it on new ones with the same addresses. */
  async replaceServers(): Promise<void> {
    await this.cli('backup', '-o', 'carillon.backup');
    await Promise.all(this.#servers.map((server) => server.dispose()));
    await this.#startServers();
    await this.cli('restore', 'carillon.backup', '--take-over');
    await this.#untilConnected();
  }

  /** The jobs are due at 02:00. The last stop is after their catch-up window. */
  async passNight(day: string): Promise<void> {
    for (const time of ['01:59:50', '02:00:00', '02:15:00', '07:00:00']) {
      await this.#clock.skipTo(Date.parse(`${day}T${time}Z`));
      await this.#untilConnected();
      if (time === '02:00:00') await this.#untilWritten(new RegExp(`^collect .* ${day}`));
      if (time === '02:15:00') await this.#untilWritten(new RegExp(`^report .* ${day}`));
      await this.#untilIdle();
    }
  }

  async untilInstances(job: string, count: number): Promise<void> {
    const hasThem = async () => (await this.#ask<{ total: number }>('GET', `/v1/jobs/${job}/nodes`)).total === count;
    await waitUntil(hasThem, { what: `${job} has ${count} nodes`, deadlineMs: DEADLINE_MS, intervalMs: 100 });
  }

  async untilVerdicts(expected: Readonly<Record<string, string>>): Promise<void> {
    let seen = {};
    const areShown = async (): Promise<boolean> => {
      const jobs = await this.#ask<readonly { name: string; verdict: string }[]>('GET', '/v1/jobs?health=true');
      seen = Object.fromEntries(jobs.map(({ name, verdict }) => [name, verdict]));
      return isDeepStrictEqual(seen, expected);
    };
    await this.#passTimeUntil(`the verdicts are ${JSON.stringify(expected)}`, areShown, () => JSON.stringify(seen));
  }

  /** Waits until the alerts since the last call match, and returns them. */
  async takeAlertsUntil(pattern: RegExp): Promise<string> {
    const recent = (): string => this.alerts.slice(this.#takenAlerts).join('\n');
    await this.#passTimeUntil(`an alert matches ${pattern}`, async () => pattern.test(recent()), recent);
    const taken = recent();
    this.#takenAlerts = this.alerts.length;
    return taken;
  }

  /** Returns what a screen reader gets for each row of the page Jobs, by the name of its job. */
  async readJobsPage(): Promise<ReadonlyMap<string, string>> {
    const jobs = await this.#ask<readonly { name: string }[]>('GET', '/v1/jobs');
    const browser = await openBrowser();
    try {
      const page = await browser.newPage({ viewport: { width: 1_440, height: 900 } });
      await page.goto(`${(await leaderOf(this.#servers)).url}/ui/jobs`, { timeout: DEADLINE_MS });
      const rows = new Map<string, string>();
      for (const { name } of jobs) {
        // A row gets its checkbox together with its details.
        const row = page.getByRole('row').filter({ has: page.getByRole('checkbox', { name: `Select ${name}` }) });
        rows.set(name, await row.first().ariaSnapshot({ timeout: DEADLINE_MS }));
      }
      return rows;
    } finally {
      await browser.close();
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#agents.values(), ...this.#servers].map((node) => node.dispose()));
    this.#chat.close();
    this.#clock.close();
    rmSync(this.folder, { recursive: true, force: true });
  }

  async #startServers(): Promise<void> {
    const inboundOf = (name: string) => `--inbound-addr=127.0.0.1:${this.#inboundPorts[Number(name.slice(1)) - 1]}`;
    const keys = [`--encrypt=${randomBytes(32).toString('base64')}`, `--secrets-key-file=${secretsKey}`];
    this.#servers = await NodeProcess.startCluster({
      servers: 3,
      flags: [fewThreads, '--catchup-window=half_interval', ...keys],
      servesWithinMs: DEADLINE_MS,
      ownOptions: (name) => ({ env: this.#clock.env, flags: [inboundOf(name)] }),
    });
  }

  async #addHost(name: Host): Promise<void> {
    const tags = { kind: 'db', ...(name === 'db3' && { role: 'web' }) };
    const token = await createToken(await leaderOf(this.#servers), { name, tags });
    const [first = '', ...others] = this.#inboundPorts.map((port) => `http://127.0.0.1:${port}`);
    const flags = others.map((url) => `--connect=${url}`);
    this.#agents.set(name, await startOutbound(name, first, token, { env: this.#clock.env, flags }));
    await this.#untilConnected();
  }

  async #ask<Body>(method: string, target: string, body?: object): Promise<Body> {
    return call(await leaderOf(this.#servers), method, target, body);
  }

  async #untilConnected(): Promise<void> {
    for (const [name, agent] of this.#agents)
      if (agent.running) await untilStatus(await leaderOf(this.#servers), name, 'alive');
  }

  async #untilWritten(line: RegExp): Promise<void> {
    const what = `a job has written ${line}`;
    await waitUntil(() => this.work.some((one) => line.test(one)), { what, deadlineMs: DEADLINE_MS });
  }

  /** An attempt that is running during a skip would be lost. */
  async #untilIdle(): Promise<void> {
    const isIdle = async () =>
      (await this.#ask<readonly unknown[]>('GET', '/v1/executions?state=running')).length === 0;
    await waitUntil(isIdle, { what: 'no attempt is running', deadlineMs: DEADLINE_MS, intervalMs: 100 });
  }

  /** Periodic work of the nodes happens once for each skip. */
  async #passTimeUntil(what: string, isMet: () => Promise<boolean>, seen = (): string => ''): Promise<void> {
    const probe = async (): Promise<boolean> => {
      if (await isMet()) return true;
      await this.#untilIdle();
      await this.#clock.skip(2_000);
      return false;
    };
    await waitUntil(probe, { what, deadlineMs: DEADLINE_MS, intervalMs: 200, seen });
  }
}
