import { join } from 'node:path';
import type { Scope } from '../frame/scope.ts';
import { profiled, saveProfiles } from '../midnight/profiles.ts';
import type { Cluster } from '../support/cluster.ts';
import { carillon, type NodeProgram } from '../support/node-process.ts';

/** Cuts the CPU profiles of the servers into one folder for each measurement. Without a target folder, it does nothing. */
export class Profiler {
  readonly program: NodeProgram;
  readonly #rawFolder: string;
  readonly #target: string | null;
  readonly #periods = new Map<string, { readonly fromMs: number; readonly untilMs: number }>();

  constructor(scope: Scope, target: string | null) {
    this.#rawFolder = scope.makeDirectory();
    this.#target = target;
    this.program = target === null ? carillon : profiled(carillon, this.#rawFolder);
  }

  async during<Result>(name: string, work: () => Promise<Result>): Promise<Result> {
    const fromMs = Date.now();
    const result = await work();
    this.#periods.set(name, { fromMs, untilMs: Date.now() });
    return result;
  }

  /** Ends the servers, because they only write their profiles when they stop. */
  async collect({ servers }: Cluster): Promise<void> {
    if (this.#target === null) return;
    for (const server of servers.filter(({ isRunning }) => isRunning)) await server.stop();
    for (const [name, { fromMs, untilMs }] of this.#periods)
      saveProfiles(this.#rawFolder, join(this.#target, name.replaceAll(' ', '-')), fromMs, untilMs);
  }
}
