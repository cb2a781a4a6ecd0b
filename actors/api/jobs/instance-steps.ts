import { type JobName, wallNsOf } from '../../../src/common/units.ts';
import type { DeleteJob } from '../../../src/state/jobs/command-fields.ts';
import type { JobDeletion } from '../../../src/state/jobs/history-records.ts';
import { needsDeletionSteps } from '../../../src/state/jobs/instances/delete-in-steps.ts';
import { jobLimits } from '../../../src/state/jobs/limits.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { timeKey } from '../../../src/state/machine/keys.ts';
import { rerunKey } from '../../../src/state/reruns/step-keys.ts';
import { isShortOfSpace } from '../problems/disk-watch.ts';
import type { Done } from '../server/outcomes.ts';
import type { Services } from '../server/services.ts';

/*
 * An action on all instances of a job takes one command for each step, so that other jobs start in between. The server that
 * has the request proposes them one after the other.
 */

type Stepping = Pick<Services, 'state' | 'writes' | 'nowMs'>;

/** Divides what a request does to instances among its commands. */
export function inSteps<Item>(items: readonly Item[]): readonly (readonly Item[])[] {
  const size = jobLimits.instancesPerStep;
  if (items.length <= size) return [items];
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));
}

/** Proposes a command for each step, and ends at the first failure. The client then repeats its request. */
export function proposeSteps<Step>(
  { writes }: Pick<Services, 'writes'>,
  steps: readonly Step[],
  commandOf: (step: Step, mark: { readonly isContinued?: true }) => Command,
  done: Done<null>,
): void {
  const proposeFrom = (at: number): void => {
    const step = steps[at];
    if (step === undefined) {
      done({ ok: true, value: null });
      return;
    }
    const command = commandOf(step, at === 0 ? {} : { isContinued: true });
    writes.submit(command, (outcome) => (outcome.ok ? proposeFrom(at + 1) : done(outcome)));
  };
  proposeFrom(0);
}

/** Calls `done` when the job is gone. */
export function deleteCompletely(services: Omit<Stepping, 'nowMs'>, deletion: DeleteJob, done: Done<JobRecord>): void {
  const { state, writes } = services;
  const continueWith = (job: JobRecord): void => {
    if (state.get('jobDeletions', job.name) === undefined) {
      done({ ok: true, value: job });
      return;
    }
    writes.deleteJob({ ...deletion, isContinued: true }, (outcome) => {
      // The leader may have proposed the last step.
      if (outcome.ok || outcome.failure.code === 'job_not_found') continueWith(job);
      else done(outcome);
    });
  };
  writes.deleteJob(deletion, (outcome) => (outcome.ok ? continueWith(outcome.value) : done(outcome)));
}

/** Starts the remaining instances of a run. If a command fails, the leader starts them later. */
export function startRemaining(services: Stepping, id: number, done: () => void): void {
  if (services.state.get('startingReruns', rerunKey(id)) === undefined) {
    done();
    return;
  }
  services.writes.propose({ type: 'startNextSteps', id, nowNs: wallNsOf(services.nowMs()) }, ({ ok }) =>
    ok ? startRemaining(services, id, done) : done(),
  );
}

/** Lets the leader propose the remaining commands of deletions and runs, for example if the server that began them has failed. */
export class UnfinishedSteps {
  readonly #services: Stepping & Pick<Services, 'cluster'>;
  readonly #deleting = new Set<JobName>();
  readonly #starting = new Set<number>();
  #isForgetting = false;
  #isDropping = false;

  constructor(services: Stepping & Pick<Services, 'cluster'>) {
    this.#services = services;
  }

  /** Must be called every second. */
  check(): void {
    const { cluster, state } = this.#services;
    if (!cluster.isReady()) return;
    if (!this.#isDropping) this.#dropKeptRuns();
    if (!cluster.isLeader()) return;
    for (const { name } of state.list('jobDeletions')) if (!this.#deleting.has(name)) this.#delete(name);
    for (const id of state.list('startingReruns')) {
      if (this.#starting.has(id)) continue;
      this.#starting.add(id);
      startRemaining(this.#services, id, () => this.#starting.delete(id));
    }
    if (!this.#isForgetting) this.#forgetNext();
  }

  /** Each server looks at its own disk. */
  #dropKeptRuns(): void {
    const { cluster, state, writes } = this.#services;
    const nowMs = this.#services.nowMs();
    const firstKeyOf = (table: 'jobsForUndo' | 'expiriesForUndo'): string | undefined => {
      let first: string | undefined;
      state.scan(table, '', (key) => {
        first = key;
        return false;
      });
      return first;
    };
    const needsSpace = firstKeyOf('jobsForUndo') !== undefined && isShortOfSpace(state.space());
    const expiry = cluster.isLeader() ? firstKeyOf('expiriesForUndo') : undefined;
    this.#isDropping = needsSpace || (expiry !== undefined && expiry < timeKey(nowMs));
    if (!this.#isDropping) return;
    writes.submit({ type: 'dropKeptRuns', ...(!needsSpace && { nowMs }) }, () => {
      this.#isDropping = false;
    });
  }

  #forgetNext(): void {
    const { state, writes } = this.#services;
    const [deletion] = state.list('finalDeletions');
    this.#isForgetting = deletion !== undefined;
    if (deletion === undefined) return;
    writes.propose({ type: 'continueFinalDeletion', jobId: deletion.jobId }, ({ ok }) => {
      if (ok) this.#forgetNext();
      else this.#isForgetting = false;
    });
  }

  #delete(name: JobName): void {
    const { state, writes } = this.#services;
    const deletion = state.get('jobDeletions', name);
    this.#deleting.delete(name);
    if (deletion === undefined || this.#isLeftToBulkChange(deletion)) return;
    this.#deleting.add(name);
    const { bulkChange: _, ...request } = deletion;
    const signature = request.by && ({ keepsFormer: true } as const);
    writes.propose({ type: 'deleteJob', ...request, ...signature, isContinued: true }, ({ ok }) =>
      ok ? this.#delete(name) : this.#deleting.delete(name),
    );
  }

  /** A bulk change does the last step itself, so that undoing it brings the job back. */
  #isLeftToBulkChange({ name, bulkChange }: JobDeletion): boolean {
    const { state } = this.#services;
    const isOpen = bulkChange !== undefined && state.get('bulkChanges', bulkChange)?.isComplete === false;
    return isOpen && !needsDeletionSteps(state, name);
  }
}
