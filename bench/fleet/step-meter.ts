import { setTimeout as pause } from 'node:timers/promises';
import { request } from 'undici';
import { processorMsByThread } from '../support/processes.ts';
import type { Bystander } from './bystander.ts';
import type { Fleet } from './fleet.ts';

const limits = {
  /** The server still has work after the last effect of a step is visible, such as notifying its other actors. */
  settleMs: 1_000,
  /** The number of threads that the line of a step names. The others use little processor time. */
  namedThreads: 4,
} as const;

export interface StepCost {
  readonly wallMs: number;
  /** The processor time of the server, without its jobs. */
  readonly processorMs: number;
  readonly bystanderLateMs: number;
  /** Connections that agents have lost. */
  readonly droppedAgents: number;
  /** Why the step wasn't completed. Null if it was. */
  readonly failure: string | null;
}

/** The signal is aborted when the time for the step is over. */
export type StepWork = (signal: AbortSignal) => Promise<unknown>;

/** Measures the steps of one fleet, and prints a line for each. A step that fails doesn't end the measurement. */
export class StepMeter {
  readonly #fleet: Fleet;
  readonly #bystander: Bystander;
  readonly #limitMs: number;

  constructor(fleet: Fleet, bystander: Bystander, limitMs: number) {
    this.#fleet = fleet;
    this.#bystander = bystander;
    this.#limitMs = limitMs;
  }

  /** For a change of the state, whose effects continue after its end. */
  change(name: string, work: StepWork): Promise<StepCost> {
    return this.measure(name, async (signal) => {
      await work(signal);
      await pause(limits.settleMs);
    });
  }

  async measure(name: string, work: StepWork): Promise<StepCost> {
    const { agents, leader, hosts } = this.#fleet;
    const fromMs = Date.now();
    const droppedBefore = agents.disconnections.length;
    const threadsSince = processorMsByThread(leader.pid);
    const failure = await this.#fleet.profile(name.replaceAll(' ', '-'), () => this.#failureOf(work));
    if (!leader.isRunning) throw new Error(`the server has ended in the step '${name}':\n${leader.output}`);
    const threads = [...threadsSince()].sort(([, a], [, b]) => b - a);
    const dropped = agents.disconnections.slice(droppedBefore);
    const cost = {
      wallMs: Date.now() - fromMs,
      processorMs: threads.reduce((sum, [, usedMs]) => sum + usedMs, 0),
      bystanderLateMs: this.#bystander.lateMsSince(fromMs),
      droppedAgents: dropped.length,
      failure,
    };
    const busiest = threads.slice(0, limits.namedThreads).map(([thread, usedMs]) => `${thread} ${Math.round(usedMs)}`);
    printStep(hosts, name, [
      `${(cost.wallMs / 1_000).toFixed(1)} s`,
      `CPU ${Math.round(cost.processorMs)} ms (${busiest.join(', ')})`,
      `unrelated job ${cost.bystanderLateMs} ms late`,
      `${cost.droppedAgents} agents dropped`,
      ...reasonsOf(dropped),
      `${Math.round(leader.privateMegabytes)} MB`,
      ...(failure === null ? [] : [`FAILED: ${failure}`]),
    ]);
    return cost;
  }

  /** Returns the value of one of the server's counters. A counter is only listed after its first event. */
  async counter(name: string): Promise<number> {
    const { statusCode, body } = await request(`${this.#fleet.leader.url}/metrics`);
    const text = await body.text();
    if (statusCode !== 200) throw new Error(`/metrics: ${statusCode} ${text}`);
    return Number(new RegExp(`^carillon_${name}_total (\\d+)$`, 'm').exec(text)?.[1] ?? 0);
  }

  async #failureOf(work: StepWork): Promise<string | null> {
    const signal = AbortSignal.timeout(this.#limitMs);
    const timeout = new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    try {
      await Promise.race([work(signal), timeout]);
      return null;
    } catch (error) {
      return String(error);
    }
  }
}

/** The reasons show which side has given up. */
function reasonsOf(dropped: readonly { readonly why: string }[]): readonly string[] {
  const counts = new Map<string, number>();
  for (const { why } of dropped) counts.set(why, (counts.get(why) ?? 0) + 1);
  return [...counts].map(([why, count]) => `${count} with '${why}'`);
}

export function printStep(hosts: number, name: string, facts: readonly string[]): void {
  process.stderr.write(`bench: ${hosts} hosts, ${name}: ${facts.join(', ')}\n`);
}
