/** A job and its parents. */
export interface Linked {
  readonly name: string;
  readonly parents: readonly string[];
}

export interface Place {
  readonly column: number;
  readonly row: number;
}

/**
 * Computes the position of each job. Its column follows that of its rightmost parent, and its row is as close as
 * possible to the middle of its parents. This keeps lines short and avoids most crossings. Jobs in a cycle are left
 * out, but the server doesn't allow cycles anyway.
 */
export function placesOf(jobs: readonly Linked[]): ReadonlyMap<string, Place> {
  const known = new Set(jobs.map(({ name }) => name));
  const places = new Map<string, Place>();
  let left = jobs.map(({ name, parents }) => ({ name, parents: parents.filter((parent) => known.has(parent)) }));
  for (let column = 0; left.length > 0; column += 1) {
    const next = left.filter(({ parents }) => parents.every((parent) => places.has(parent)));
    if (next.length === 0) break;
    left = left.filter((job) => !next.includes(job));
    const wanted = next.map(({ name, parents }) => {
      const rows = parents.map((parent) => places.get(parent)?.row ?? 0);
      return { name, row: rows.reduce((sum, row) => sum + row, 0) / Math.max(1, rows.length) };
    });
    let free = 0;
    for (const { name, row } of wanted.sort((a, b) => a.row - b.row)) {
      const taken = Math.max(free, Math.round(row));
      places.set(name, { column, row: taken });
      free = taken + 1;
    }
  }
  return places;
}

/** Returns all jobs that can be reached from a job by following `nextOf` repeatedly, without the job itself. */
export function reachable(name: string, nextOf: (name: string) => readonly string[]): ReadonlySet<string> {
  // The loop also visits the jobs that it adds to the set.
  const found = new Set([name]);
  for (const one of found) for (const next of nextOf(one)) found.add(next);
  found.delete(name);
  return found;
}
