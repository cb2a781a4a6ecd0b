import { useState } from 'react';
import { request } from '../../../api/client.ts';
import { allows, type JobAction } from '../../../api/offers.ts';
import { toggled } from '../../../components/toggled.ts';
import { type JobFilter, queryOf } from './job-filter.ts';
import { isExactly } from './steady-order.ts';
import type { Listed } from './use-listed-jobs.ts';

/** Page size for loading the names of all matching jobs. */
const nameSlice = 2_000;

export interface Selection {
  readonly names: ReadonlySet<string>;
  /** Whether exactly the jobs in the list are selected. */
  readonly isWholeList: boolean;
  /** Whether the server offers an action for a selected job. For jobs that aren't loaded, it decides when it is asked. */
  readonly offers: (action: JobAction) => boolean;
  readonly toggle: (name: string) => void;
  /** Selects the given job, and all jobs between it and the last selected one. */
  readonly selectTo: (name: string) => void;
  /** Selects all matching jobs, including those that aren't loaded. */
  readonly selectAll: () => void;
  readonly clear: () => void;
}

/** Manages which jobs are selected. */
export function useSelection(filter: JobFilter, { total, loaded }: Listed): Selection {
  const [names, setNames] = useState<ReadonlySet<string>>(new Set());
  const [latest, setLatest] = useState<string | null>(null);
  const add = (more: readonly string[]): void => setNames((before) => new Set([...before, ...more]));
  const withAllNames = (use: (all: readonly string[]) => void): void => {
    allNames(filter, total ?? 0).then(use, () => undefined);
  };
  const known = names.size === 0 ? [] : loaded().filter(({ name }) => names.has(name));
  return {
    names,
    isWholeList: names.size > 0 && isExactly(names, total, loaded()),
    offers: (action) => known.length < names.size || known.some((job) => allows(job, action)),
    toggle: (name) => {
      setLatest(name);
      setNames((before) => toggled(before, name));
    },
    selectTo: (name) => {
      setLatest(name);
      const rangeIn = (all: readonly string[]) => between(all, latest ?? name, name);
      const range = rangeIn(loaded().map((job) => job.name));
      if (range !== null) add(range);
      // If the range isn't in the loaded part of the list, the names of all jobs are loaded.
      else withAllNames((all) => add(rangeIn(all) ?? [name]));
    },
    selectAll: () => withAllNames((all) => setNames(new Set(all))),
    clear: () => setNames(new Set()),
  };
}

/** Returns the names of two jobs and of all jobs between them in the list. Null if one of the two isn't in the list. */
function between(names: readonly string[], from: string, to: string): readonly string[] | null {
  const [first = -1, last = -1] = [names.indexOf(from), names.indexOf(to)].sort((a, b) => a - b);
  return first < 0 ? null : names.slice(first, last + 1);
}

async function allNames(filter: JobFilter, total: number): Promise<readonly string[]> {
  const names: string[] = [];
  for (let start = 0; start < total; start += nameSlice) {
    const query = { ...queryOf(filter), attention: true, _start: start, _end: start + nameSlice };
    const { body } = await request('GET /v1/jobs', { query });
    names.push(...body.map(({ name }) => name));
  }
  return names;
}
