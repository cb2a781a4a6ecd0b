import { waitUntil } from '../../../support/wait-until.ts';
import type { Company } from './company.ts';
import { companyJobs } from './jobs.ts';
import { isAllClear, type Message, mentions } from './judge.ts';
import type { Incident } from './story.ts';

interface ListedRun {
  readonly job: string;
  readonly scheduled_at: string;
}

/** The people of the company. They read the chat during office hours, and only look at what a message names. */
export class People {
  readonly repairedAtMs = new Map<Incident, number>();
  readonly #company: Company;
  readonly #incidents: readonly Incident[];
  readonly #noticed = new Set<Incident>();
  readonly #acknowledged = new Set<Incident>();
  /** Jobs whose runs they want to repeat as soon as the cause is repaired. */
  readonly #jobsToRepeat = new Set<string>();
  #readCount = 0;

  constructor(company: Company, incidents: readonly Incident[]) {
    this.#incidents = incidents;
    this.#company = company;
  }

  /** `untilIdle` waits for the end of all attempts. Returns whether they have done anything. */
  async work(untilIdle: () => Promise<void>): Promise<boolean> {
    const { messages, clock } = this.#company;
    const unread = messages.slice(this.#readCount);
    this.#readCount = messages.length;
    for (const message of unread) await this.#read(message);
    const repairs = this.#open.filter((one) => this.#noticed.has(one) && clock.nowMs >= (one.repairableFromMs ?? 0));
    for (const incident of repairs) {
      this.repairedAtMs.set(incident, clock.nowMs);
      await incident.repair(this.#company);
      await untilIdle();
    }
    const broken = this.#open.map(({ subject }) => subject);
    const ready = companyJobs
      .filter(({ name }) => this.#jobsToRepeat.has(name))
      .filter(({ name, nodes, parents }) => ![name, ...nodes, ...parents].some((one) => broken.includes(one)));
    for (const { name } of ready) {
      this.#jobsToRepeat.delete(name);
      await this.#repeat(name);
      await untilIdle();
    }
    return repairs.length + ready.length > 0;
  }

  get hasOpenIncidents(): boolean {
    return this.#open.length > 0;
  }

  get #open(): readonly Incident[] {
    return this.#incidents.filter((one) => one.fromMs <= this.#company.clock.nowMs && !this.repairedAtMs.has(one));
  }

  async #read(message: Message): Promise<void> {
    if (isAllClear(message) && !message.text.includes('not done')) return;
    for (const { name } of companyJobs) if (mentions(message.text, name)) this.#jobsToRepeat.add(name);
    for (const incident of this.#open.filter(({ subject }) => mentions(message.text, subject))) {
      if (message.atMs >= (incident.overlookedUntilMs ?? incident.fromMs)) this.#noticed.add(incident);
      else if (incident.isAcknowledged && !this.#acknowledged.has(incident)) await this.#acknowledge(incident);
    }
  }

  async #acknowledge(incident: Incident): Promise<void> {
    this.#acknowledged.add(incident);
    const { causes } = await this.#company.ask<{ causes: { id: string; jobs: string[] }[] }>('GET', '/v1/problems');
    for (const { id } of causes.filter(({ jobs }) => jobs.includes(incident.subject)))
      await this.#company.ask('PUT', `/v1/problems/${id}/acknowledgement`, { note: 'I will look at it tomorrow' });
  }

  async #repeat(name: string): Promise<void> {
    const listed = await this.#company.ask<{ runs: ListedRun[] }>('GET', `/v1/not-repeated-runs?job=${name}`);
    const runs = listed.runs.map(({ job, scheduled_at }) => ({ job, scheduled_at }));
    if (runs.length === 0) return;
    await this.#company.ask('POST', '/v1/reruns', { runs });
    await this.#untilRepeated();
  }

  async #untilRepeated(): Promise<void> {
    const isOver = async (): Promise<boolean> => {
      const reruns = await this.#company.ask<{ state: string }[]>('GET', '/v1/reruns?kind=all');
      this.#company.readWork();
      return reruns.every(({ state }) => state !== 'running');
    };
    await waitUntil(isOver, { what: 'the rerun has ended', deadlineMs: 120_000 });
  }
}
