import { oncePerKey } from '../../common/caches.ts';
import { type JobName, jobName } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { awaitsAll, parentsOf, startsChild } from '../runs/chains/after.ts';
import { readCycles } from '../runs/chains/cycle-reads.ts';
import type { Cycle } from '../runs/chains/records.ts';
import { isSameWork } from '../runs/launch/purposes.ts';
import type { WorkRef } from '../runs/records.ts';
import { followsSuccess } from './followers.ts';

interface JobWork {
  readonly job: JobName;
  readonly purpose: WorkRef;
}

export const workKey = (job: JobName, { forMs, id }: WorkRef): string => `${job}\0${forMs}\0${id}`;

/**
 * Finds the work that the steps of a rerun start by themselves. The chain may lead through work that is no longer
 * listed, for example because `latest_only` has settled it.
 */
export class TriggeredWork {
  readonly #steps: ReadonlySet<string>;
  readonly #jobOf: (name: JobName) => JobRecord | null;
  readonly #cyclesOf: (name: JobName) => readonly Cycle[];

  constructor(
    state: Pick<StateReads, 'scan'>,
    jobOf: (name: JobName) => JobRecord | undefined,
    steps: readonly JobWork[],
  ) {
    this.#steps = new Set(steps.map(({ job, purpose }) => workKey(job, purpose)));
    this.#jobOf = oncePerKey((name: JobName) => jobOf(name) ?? null);
    this.#cyclesOf = oncePerKey((name: JobName) => readCycles(state, name));
  }

  /** Returns the job of a step whose success leads to this work. Null if the steps don't suffice to start it. */
  starterOf(work: JobWork): JobName | null {
    let starter: JobName | null = null;
    // The map grows while it is iterated.
    const needed = new Map([[workKey(work.job, work.purpose), work]]);
    for (const one of needed.values()) {
      const awaited = this.#awaitedBy(one);
      if (awaited.length === 0) return null;
      for (const parent of awaited) {
        const key = workKey(parent.job, parent.purpose);
        if (this.#steps.has(key)) starter ??= parent.job;
        else needed.set(key, parent);
      }
    }
    return starter;
  }

  /** Returns the work of the parents that has to succeed. Empty if no success starts this work. */
  #awaitedBy({ job: name, purpose }: JobWork): readonly JobWork[] {
    const job = this.#jobOf(name);
    if (job === null || !followsSuccess(job)) return [];
    const parents = parentsOf(job).map(jobName);
    if (parents.length <= 1) return parents.map((parent) => ({ job: parent, purpose }));
    if (!awaitsAll(job)) return [];
    const cycle = this.#cyclesOf(name).find(({ blocked }) => blocked !== undefined && isSameWork(blocked, purpose));
    if (cycle?.results.length !== parents.length) return [];
    const missing = cycle.results.filter(({ outcome }) => !startsChild(job, outcome));
    return missing.map((result) => ({ job: jobName(parents[result.parent] ?? ''), purpose: result.purpose }));
  }
}
