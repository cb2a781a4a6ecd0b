import { jobWarnings, type WarningContext } from '../../../src/state/jobs/definition/job-warnings.ts';
import type { JobRecord, SubmittedJob } from '../../../src/state/jobs/records.ts';

const limits = {
  /** Checking a job takes much longer than comparing it. A mistake in a shared setting already shows in the first jobs. */
  checkedChangedJobs: 500,
  /** More warnings would hide the differences. */
  listedNewWarnings: 20,
} as const;

const namedJobs = 5;

/** Collects the warnings that jobs only have after a change, such as a node or a webhook that doesn't exist. */
export class NewWarnings {
  readonly #context: WarningContext;
  readonly #jobsByText = new Map<string, string[]>();
  #changed = 0;

  constructor(context: WarningContext) {
    this.#context = context;
  }

  add(before: JobRecord, after: SubmittedJob): void {
    this.#changed += 1;
    if (this.#changed > limits.checkedChangedJobs) return;
    const former = jobWarnings(before, this.#context);
    const added = jobWarnings(after, this.#context).filter((text) => !former.includes(text));
    for (const text of added) {
      const jobs = this.#jobsByText.get(text) ?? [];
      jobs.push(after.name);
      this.#jobsByText.set(text, jobs);
    }
  }

  notes(): readonly string[] {
    const { checkedChangedJobs, listedNewWarnings } = limits;
    const notes = [...this.#jobsByText].slice(0, listedNewWarnings).map(([text, jobs]) => {
      const more = jobs.length > namedJobs ? ' and others' : '';
      return `${jobs.length === 1 ? 'Job' : 'Jobs'} ${jobs.slice(0, namedJobs).join(', ')}${more}: ${text}`;
    });
    if (this.#jobsByText.size > listedNewWarnings)
      notes.push(`Only ${listedNewWarnings} of ${this.#jobsByText.size} warnings are shown`);
    if (this.#changed > checkedChangedJobs)
      notes.push(`Only the first ${checkedChangedJobs} of ${this.#changed} jobs were checked for warnings`);
    return notes;
  }
}
