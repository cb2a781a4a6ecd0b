import { waitUntil } from '../../../support/wait-until.ts';
import type { Company } from './company.ts';
import { companyJobs, DAY_MS, formatTime, HOUR_MS, isOfficeHour, MINUTE_MS, SERVER, STEP_MS, workOf } from './jobs.ts';
import type { History, ProblemList } from './judge.ts';
import { People } from './people.ts';
import { chatOutage, type Story, type StoryEvent } from './story.ts';

/** Periodic work of a node happens once for each skip. After a change, it gets further turns after these delays. */
const followUpsMs = [5_000, 40_000, 80_000, 150_000, 200_000, 11 * MINUTE_MS];
const LONGEST_SKIP_MS = 8 * HOUR_MS;
/** After a skip of an hour, the search for end dates and expired problems distrusts the clock for thirty turns. */
const calm = { turns: 38, turnMs: 7_000 };
/** The leader collects results for this long. */
const RESULT_DELAY_MS = 250;
/** How long to wait in real time for a run that should start. If it doesn't, the judge decides what that means. */
const START_PATIENCE_MS = 20_000;

interface Problems {
  readonly causes: readonly { title: string; jobs: string[]; blocked: { job: string }[] }[];
  readonly active: { readonly running: number; readonly slot: number };
}

/** Plays the story. It skips from one due time or event to the next, whenever nothing is left to do. */
export class Player {
  readonly #company: Company;
  readonly #incidents: Story['incidents'];
  readonly #people: People;
  readonly #problemLists: ProblemList[] = [];
  #agenda: StoryEvent[] = [];

  /** If the story has no incidents, nobody reads the messages. */
  constructor(company: Company, { incidents, events }: Story) {
    this.#incidents = incidents;
    this.#company = company;
    this.#people = new People(company, incidents);
    const beginnings = incidents.map(({ fromMs, begin }) => ({ atMs: fromMs, happen: begin }));
    for (const { atMs, happen } of [...events, ...beginnings])
      this.#plan(atMs, async () => {
        await happen?.(company);
        this.#followUp();
      });
  }

  async play(fromMs: number, untilMs: number): Promise<History> {
    const { clock, attempts, messages, removedAtMs, hangingJobs } = this.#company;
    for (let atMs = fromMs; atMs < untilMs; atMs += STEP_MS) {
      await this.#playAgenda(atMs);
      const time = new Date(atMs);
      const isDue = companyJobs.some((job) => job.isDue(time));
      const longestMs = hangingJobs.size > 0 ? 3 * STEP_MS : LONGEST_SKIP_MS;
      if (!isDue && atMs + STEP_MS - clock.nowMs <= longestMs) continue;
      await clock.skipTo(atMs);
      if (!this.#company.node(SERVER).running) continue;
      if (isDue) await this.#untilRecorded(time);
      await this.#untilIdle();
      const isAttended = isOfficeHour(time) && this.#incidents.length > 0;
      if (isAttended && (await this.#people.work(() => this.#untilIdle()))) await this.#passCalmly();
      if (atMs % DAY_MS !== 2 * HOUR_MS) continue;
      const isQuiet = !this.#people.hasOpenIncidents && this.#problemLists.at(-1)?.text === '';
      if (!isQuiet || time.getUTCDay() === 0) await this.#passCalmly();
      await this.#recordProblems();
    }
    const faults = this.#incidents
      .filter(({ subject, fromMs: beginMs }) => beginMs < untilMs && companyJobs.every(({ name }) => name !== subject))
      .map((one) => ({
        subject: one.subject,
        fromMs: one.fromMs,
        untilMs: this.#people.repairedAtMs.get(one) ?? Infinity,
      }));
    const problemLists = this.#problemLists;
    return { fromMs, untilMs, jobs: companyJobs, attempts, messages, removedAtMs, faults, chatOutage, problemLists };
  }

  #plan(atMs: number, happen: StoryEvent['happen']): void {
    this.#agenda = [...this.#agenda, { atMs, happen }].sort((a, b) => a.atMs - b.atMs);
  }

  #followUp(): void {
    for (const delayMs of followUpsMs) this.#plan(this.#company.clock.nowMs + delayMs, () => undefined);
  }

  async #passCalmly(): Promise<void> {
    for (let turn = 0; turn < calm.turns; turn += 1) await this.#company.clock.skip(calm.turnMs);
    this.#plan(this.#company.clock.nowMs + MINUTE_MS, () => undefined);
  }

  async #playAgenda(untilMs: number): Promise<void> {
    for (let [next] = this.#agenda; next !== undefined && next.atMs < untilMs; [next] = this.#agenda) {
      this.#agenda.shift();
      await this.#company.clock.skipTo(next.atMs);
      await next.happen(this.#company);
      if (this.#company.node(SERVER).running) await this.#untilIdle();
    }
  }

  /** Waits until each job that can run at this time has written its line. */
  async #untilRecorded(time: Date): Promise<void> {
    const company = this.#company;
    const succeeded = new Set<string>();
    const patienceMs = performance.now() + START_PATIENCE_MS;
    for (const job of companyJobs.filter(({ isDue }) => isDue(time))) {
      if (!job.parents.every((parent) => succeeded.has(parent))) continue;
      const works = job.nodes
        .filter((node) => company.node(node).running)
        .map((node) => workOf(job, node, time.getTime()));
      const isRecorded = (): boolean => {
        company.readWork();
        return works.every((work) => company.attempts.has(work)) || performance.now() > patienceMs;
      };
      await waitUntil(isRecorded, { what: `${job.name} runs`, intervalMs: 3, deadlineMs: Infinity });
      if (works.every((work) => company.attempts.get(work)?.[0]?.isDone)) succeeded.add(job.name);
      else if (time.getUTCMinutes() === 0) this.#followUp();
    }
  }

  /** Waits until the results of all attempts are stored, apart from those that hang. */
  async #untilIdle(): Promise<void> {
    const company = this.#company;
    let skipsLeft = 4;
    const isIdle = async (): Promise<boolean> => {
      // On a slow machine, further skips would make the runs late.
      if (skipsLeft > 0) await company.clock.skip(RESULT_DELAY_MS);
      skipsLeft -= 1;
      const { active } = await company.ask<Problems>('GET', '/v1/problems?_end=0');
      company.readWork();
      return active.running + active.slot <= company.hangingJobs.size;
    };
    const what = `all attempts have ended at ${formatTime(company.clock.nowMs)}`;
    await waitUntil(isIdle, {
      what,
      intervalMs: 3,
      deadlineMs: 120_000,
      seen: () => company.node(SERVER).log.slice(-5_000),
    });
  }

  /** Only the judge sees this list. Its request also keeps the API token in use. */
  async #recordProblems(): Promise<void> {
    const company = this.#company;
    const headers = { authorization: `Bearer ${company.apiToken}` };
    await company.node(SERVER).request({ method: 'GET', path: '/v1/whoami', headers });
    const { causes } = await company.ask<Problems>('GET', '/v1/problems');
    const words = causes.flatMap(({ title, jobs, blocked }) => [title, ...jobs, ...blocked.map(({ job }) => job)]);
    this.#problemLists.push({ atMs: company.clock.nowMs, text: words.join('\n') });
  }
}
