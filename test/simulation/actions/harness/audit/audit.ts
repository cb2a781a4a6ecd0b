import type { Cluster } from '../cluster.ts';
import { timeText } from '../starts.ts';
import { CycleRules, faultsOfWaiting } from './cycle-rules.ts';
import { needsAllAgents } from './definitions.ts';
import { DueWork } from './due-work.ts';
import { faultsOfHours } from './hours-rules.ts';
import { faultsOfCommandLine, faultsOfFilters, faultsOfTotals } from './list-rules.ts';
import { readViews } from './views.ts';
import { WorkRules } from './work-rules.ts';

/**
 * The absolute check of the table and the twins. It takes due times from the definitions, and successes from what the jobs
 * did. Whatever a view calls fine must have succeeded, and all other work must be open, listed or decided.
 */
export class Audit {
  /** The first occurrence of each fault, with its time. */
  readonly #faults = new Map<string, string>();
  readonly #cluster: Cluster;
  readonly #work: DueWork;
  #checks = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#work = new DueWork(cluster);
  }

  get faults(): readonly string[] {
    return [...this.#faults].map(([fault, time]) => `${time}: ${fault}`);
  }

  /** Must be called after each action that may change a definition. */
  async noteAction(): Promise<void> {
    await this.#work.update();
  }

  async check(): Promise<void> {
    const cluster = this.#cluster;
    await this.#work.update();
    const jobs = [...this.#work.definitions.values()];
    const withNodes = jobs.filter((job) => needsAllAgents(job) || job.per_node === true || job.placement === 'parent');
    const views = await readViews(
      cluster,
      withNodes.map(({ name }) => name),
    );
    for (const shown of views.jobs) {
      const job = this.#work.definitions.get(shown.name);
      const faults = job === undefined ? [] : new WorkRules(cluster, this.#work, views, job).faults(shown);
      for (const fault of faults) this.#note(`${shown.name} ${fault}`);
    }
    for (const job of jobs) for (const fault of faultsOfHours(cluster, views, job)) this.#note(`${job.name} ${fault}`);
    const cycles = new CycleRules(cluster);
    for (const job of jobs) for (const fault of cycles.faults(job)) this.#note(`${job.name} ${fault}`);
    for (const fault of faultsOfWaiting(views, this.#work.definitions)) this.#note(fault);
    for (const fault of faultsOfTotals(views)) this.#note(fault);
    // The other views need many requests, so the jobs take turns. A prime step reaches the jobs of each twin soon.
    this.#checks += 1;
    const job = jobs[(this.#checks * 7) % jobs.length];
    if (job === undefined) return;
    const owned = jobs.filter(({ owner }) => owner === job.owner).map(({ name }) => name);
    for await (const fault of faultsOfFilters(cluster, views, job, owned)) this.#note(fault);
    for await (const fault of faultsOfCommandLine(cluster, views, job)) this.#note(fault);
  }

  #note(fault: string): void {
    if (!this.#faults.has(fault)) this.#faults.set(fault, timeText(this.#cluster.nowMs));
  }
}
