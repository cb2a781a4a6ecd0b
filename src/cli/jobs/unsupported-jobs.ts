import { type JsonObject, textOf } from '../../encoding/json-object.ts';
import { listed } from '../../state/jobs/checks/job-set.ts';
import { remarks } from '../../state/jobs/definition/remarks.ts';
import { executorNames } from '../../state/jobs/executors.ts';
import { remarkLines } from './remark-lines.ts';

const knownExecutors: ReadonlySet<string> = new Set(executorNames);

/** Collects the jobs that need a plugin. A missing processor only loses a copy of the output, which the log reports. */
export class UnsupportedJobs {
  /** For each executor that isn't built in, the names of the jobs that use it. */
  readonly #executors = new Map<string, string[]>();

  add({ name, executor }: Readonly<Record<'name' | 'executor', string>>): void {
    if (executor === '' || knownExecutors.has(executor)) return;
    const names = this.#executors.get(executor);
    if (names === undefined) this.#executors.set(executor, [name]);
    else names.push(name);
  }

  addJson(job: JsonObject): void {
    this.add({ name: textOf(job, 'name'), executor: textOf(job, 'executor') });
  }

  /** Returns one line for each executor. */
  get notes(): string {
    const texts = [...this.#executors].map(
      ([executor, jobs]) =>
        `Carillon has no built-in executor ${executor}. These jobs fail on nodes without a plugin for it: ${listed(jobs)}`,
    );
    return remarkLines(remarks('missingPlugin', 'executor', texts));
  }
}
