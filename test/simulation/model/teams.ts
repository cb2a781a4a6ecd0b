import { hashOf } from '../../../actors/api/access/authentication.ts';
import { assert } from '../../../src/common/assert.ts';
import { wallMs } from '../../../src/common/units.ts';
import { textOf } from '../../support/api/api-harness.ts';
import type { Fleet } from '../support/fleet.ts';
import type { HttpEnd } from '../support/simulated-http.ts';
import type { Client } from './client.ts';
import type { TeamView } from './history.ts';

const tokenOf = (job: string): string => `carillon_${job}`;

const lists = ['problems', 'resolved-problems', 'not-repeated-runs', 'channels', 'webhooks', 'settings', 'jobs'];

/** Each job belongs to a team whose token is restricted to it. The teams take turns in reading all that they can. */
export class Teams {
  readonly views: TeamView[] = [];
  readonly #fleet: Fleet;
  readonly #admin: Client;
  readonly #jobs: string[] = [];
  #turn = 0;

  constructor(fleet: Fleet, admin: Client) {
    this.#fleet = fleet;
    this.#admin = admin;
  }

  /** A simulated server can't generate the secret of a token, so this doesn't use the API. */
  add(job: string): void {
    const access = { name: job, role: 'operator', jobs: job, hash: hashOf(tokenOf(job)) } as const;
    const token = { ...access, expiresAtMs: null, createdAtMs: wallMs(0) };
    this.#fleet.leader()?.submit(0, { type: 'changeAccess', change: { type: 'setToken', token } });
    this.#jobs.push(job);
  }

  look(): void {
    const job = this.#jobs[this.#turn % this.#jobs.length];
    if (job === undefined) return;
    this.#turn += 1;
    const ofProblems = this.#admin.problemIds().map((id) => `problems/${id}`);
    const names = [...this.#admin.names.values()];
    const ofJobs = names.flatMap((name) => ['recipients', 'why', 'executions'].map((page) => `jobs/${name}/${page}`));
    this.#read(job, [...lists, ...ofProblems, ...ofJobs]);
  }

  #read(job: string, pages: readonly string[]): void {
    const { simulation } = this.#fleet;
    const leader = this.#fleet.leader();
    if (leader === null) return;
    const ends = new Map<string, HttpEnd>();
    for (const page of pages) leader.http.getAs(tokenOf(job), `/v1/${page}`, (end) => ends.set(page, end));
    simulation.runUntil(() => pages.every((page) => ends.has(page)));
    for (const [page, end] of ends) {
      if (end.type !== 'answered') continue;
      const text = textOf(end.answer);
      assert(end.answer.status !== 401 && end.answer.status !== 500, `the team of ${job} can't read ${page}: ${text}`);
      this.views.push({ atMs: simulation.nowMs, job, page, text });
    }
  }
}
