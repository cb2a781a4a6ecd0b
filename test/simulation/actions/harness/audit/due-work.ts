import type { Act, Cluster } from '../cluster.ts';
import { hasAgentTag, isAbout, wasAvailable } from './acts.ts';
import { type Definition, dueTimesOf, needsAllAgents, readDefinitions } from './definitions.ts';

/** A time at which a job with a schedule had work to do. */
export interface Due {
  readonly forMs: number;
  /** The nodes that each had a part. Null if one node was enough. */
  readonly nodes: readonly string[] | null;
  /** The jobs that a person had paused or disabled at that time. */
  readonly heldJobs: ReadonlySet<string>;
}

interface Pause {
  readonly selector: { readonly names?: readonly string[] };
}

/** A moved job doesn't repeat the due times that it has had, and no history moves one further than this number of them. */
const MOVED_DUE_TIMES = 3;

/** Collects the due times of all jobs from their definitions. It never looks at a run. */
export class DueWork {
  definitions: ReadonlyMap<string, Definition> = new Map();
  readonly #cluster: Cluster;
  readonly #dueTimes = new Map<string, Due[]>();
  /** When each job was created, enabled or got other parents. A step owes nothing from before then. */
  readonly #sinceMs = new Map<string, number>();
  /** The number of next due times of each job that may be ones that it has had before a move. */
  readonly #uncertain = new Map<string, number>();
  readonly #formerNames = new Map<string, string>();
  #heldJobs: ReadonlySet<string> = new Set();
  #untilMs = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Oldest first. */
  of(job: string): readonly Due[] {
    return this.#dueTimes.get(job) ?? [];
  }

  sinceMsOf(job: string): number {
    return this.#sinceMs.get(job) ?? 0;
  }

  namesOf(job: string): readonly string[] {
    const former = this.#formerNames.get(job);
    return former === undefined ? [job] : [job, former];
  }

  /** Must be called after each action that may change a definition, while the server is there. */
  async update(): Promise<void> {
    const cluster = this.#cluster;
    const fromMs = this.#untilMs;
    this.#untilMs = cluster.nowMs;
    for (const job of this.definitions.values())
      for (const forMs of dueTimesOf(job, fromMs, this.#untilMs)) this.#add(job, forMs);
    const acts = cluster.acts.filter(({ atMs }) => atMs >= fromMs);
    if (acts.length === 0 && this.#heldJobs.size === 0) return;
    const before = this.definitions;
    this.definitions = await readDefinitions(cluster);
    for (const job of this.definitions.values()) this.#noteChanges(job, before.get(job.name), acts);
    const pauses = await cluster.ask<readonly Pause[]>('GET', '/v1/schedule-pauses');
    const disabled = [...this.definitions.values()].filter((job) => job.disabled).map(({ name }) => name);
    const paused = pauses.flatMap(({ selector }) => selector.names ?? []).map((name) => name.replace(/@.*/, ''));
    this.#heldJobs = new Set([...disabled, ...paused]);
  }

  #add(job: Definition, forMs: number): void {
    const uncertain = this.#uncertain.get(job.name) ?? 0;
    this.#uncertain.set(job.name, Math.max(0, uncertain - 1));
    const hasStarted = this.#cluster.starts.some((start) => start.job === job.name && start.scheduledMs === forMs);
    if (uncertain > 0 && !hasStarted) return;
    const nodes = needsAllAgents(job) ? this.#expectedAgents(job, forMs) : null;
    this.#dueTimes.set(job.name, [...this.of(job.name), { forMs, nodes, heldJobs: this.#heldJobs }]);
  }

  /** An outbound agent is expected until it is removed. A gossiping one may only be expected while it is there. */
  #expectedAgents(job: Definition, forMs: number): readonly string[] {
    const { agents, acts, hasOutboundAgents } = this.#cluster;
    const isAlwaysExpected = hasOutboundAgents || job.per_node === true;
    return agents.filter(
      (host) => hasAgentTag(acts, host, forMs) && (isAlwaysExpected || wasAvailable(acts, host, forMs)),
    );
  }

  #noteChanges(job: Definition, before: Definition | undefined, acts: readonly Act[]): void {
    const { name } = job;
    const own = acts.filter((act) => isAbout(act, [name]));
    if (own.some(({ line }) => line.startsWith('jobs move'))) this.#uncertain.set(name, MOVED_DUE_TIMES);
    if (before?.disabled === true && !job.disabled) this.#sinceMs.set(name, this.#untilMs);
    if (before !== undefined) return;
    const [, former] = own.map(({ line }) => /^jobs rename (\S+)/.exec(line)).find((found) => found !== null) ?? [];
    if (former !== undefined) {
      this.#formerNames.set(name, former);
      this.#dueTimes.set(name, [...this.of(former)]);
      return;
    }
    this.#sinceMs.set(name, this.#untilMs);
    const isUndone = own.some(({ line }) => line.startsWith('jobs undo'));
    const isReverted = acts.some(({ output = '' }) => output.includes(`+ ${name}\n    undoes its deletion`));
    if (!isUndone && !isReverted) this.#dueTimes.delete(name);
  }
}
