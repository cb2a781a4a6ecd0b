import { type JobSelector, type SelectableJob, selectsJob } from './job-selector.ts';

/** A pause that hasn't ended. */
export interface ActivePause {
  readonly id: string;
  readonly selector: JobSelector;
  /** Its end, as it is shown. */
  readonly until: string;
}

const namedJobs = 5;

/** A pause selects jobs by their current settings. This collects the jobs that a change takes out of one. */
export class LeftPauses {
  readonly #pauses: readonly (ActivePause & { readonly leaving: string[] })[];

  constructor(pauses: readonly ActivePause[]) {
    this.#pauses = pauses.map((pause) => ({ ...pause, leaving: [] }));
  }

  add(before: SelectableJob, after: SelectableJob): void {
    for (const { selector, leaving } of this.#pauses) {
      if (!selectsJob(selector, before)) continue;
      // A rename updates the names in a selector, but not its prefix.
      if (!selectsJob({ ...selector, names: [] }, after)) leaving.push(after.name);
    }
  }

  notes(): readonly string[] {
    const left = this.#pauses.filter(({ leaving }) => leaving.length > 0);
    return left.map(({ id, until, leaving }) => {
      const named = leaving.slice(0, namedJobs).join(', ');
      const more = leaving.length > namedJobs ? ` and ${leaving.length - namedJobs} more` : '';
      return `This change takes ${named}${more} out of the pause ${id}, which lasts until ${until}. To keep a job paused: carillon pause JOB --until ${until}`;
    });
  }
}
