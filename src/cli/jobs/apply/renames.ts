import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { renamedFromKey } from '../../../state/jobs/spelling/short-keys.ts';
import type { FiledJob } from './job-files.ts';

interface Renames {
  /** The former names of the jobs that have to be renamed, by their new names. */
  readonly formerNames: ReadonlyMap<string, string>;
  /** The stored jobs as they will be after the renames. */
  readonly stored: readonly JsonObject[];
  readonly problems: readonly string[];
}

/** Finds the jobs that are still stored under the name in their `renamed_from`. */
export function planRenames(filed: readonly FiledJob[], stored: readonly JsonObject[]): Renames {
  const present = new Set(stored.map((job) => textOf(job, 'name')));
  const wanted = new Set(filed.map(({ job }) => textOf(job, 'name')));
  const newNames = new Map<string, string>();
  const problems: string[] = [];
  for (const { file, job, renamedFrom: former } of filed) {
    const name = textOf(job, 'name');
    if (former === undefined || former === name || !present.has(former)) continue;
    const refuse = (reason: string): void => {
      problems.push(
        `${file}: job ${JSON.stringify(name)}: ${JSON.stringify(former)} can't be renamed, because ${reason}`,
      );
    };
    // If both jobs exist and are in the files, the former name was released and now belongs to another job.
    if (present.has(name) && wanted.has(former)) continue;
    if (present.has(name)) refuse(`both jobs exist: delete one of them, or remove ${renamedFromKey}`);
    else if (wanted.has(former)) refuse(`the files still contain it: remove that job, or remove ${renamedFromKey}`);
    else if (newNames.has(former)) refuse(`${JSON.stringify(newNames.get(former))} has the same ${renamedFromKey}`);
    else newNames.set(former, name);
  }
  return {
    formerNames: new Map([...newNames].map(([former, name]) => [name, former])),
    stored: newNames.size === 0 ? stored : stored.map((job) => withNewNames(job, newNames)),
    problems,
  };
}

/** The server also updates the jobs that run after a renamed one. */
function withNewNames(job: JsonObject, newNames: ReadonlyMap<string, string>): JsonObject {
  const renamed = (name: unknown): unknown => newNames.get(String(name)) ?? name;
  const { name, parent_job: parent, after } = job;
  const hasParents = isJsonObject(after) && Array.isArray(after.jobs);
  return {
    ...job,
    name: renamed(name),
    parent_job: renamed(parent ?? ''),
    after: hasParents ? { ...after, jobs: [after.jobs].flat().map(renamed) } : (after ?? null),
  };
}
