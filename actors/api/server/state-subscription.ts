import { type AttemptId, type JobName, stamp } from '../../../src/common/units.ts';
import { decodeChanges, type EncodedChange } from '../../../src/state/machine/change-messages.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { StateTextsChanged } from '../../state/protocol.ts';
import type { JobListing } from '../jobs/job-index/listing.ts';
import type { JobJsonCache } from '../jobs/job-json-cache.ts';
import type { OutputFollowers } from '../outputs/followers.ts';
import type { OpenProblems } from '../problems/open-problems.ts';
import type { PreparedOutcomes } from '../runs/report/prepared-outcomes.ts';
import type { AttemptWaiters, RunWaiters } from '../runs/waiting-requests.ts';
import type { JobLoads } from '../schedules/job-loads.ts';

interface StateSubscribers {
  readonly listing: JobListing;
  readonly jobLoads: JobLoads;
  readonly jobTexts: JobJsonCache;
  readonly problems: OpenProblems;
  readonly outcomes: PreparedOutcomes;
  readonly launches: RunWaiters;
  readonly executions: AttemptWaiters;
  readonly follows: OutputFollowers;
}

/**
 * Passes the changes that the `state` actor reports to the parts of the API that need them. The names of the changed
 * jobs are often sufficient. The changes themselves are only decoded if a client waits for the end of a run, or reads
 * the output of a running one.
 */
export class StateSubscription {
  readonly #state: StateReads;
  readonly #subscribers: StateSubscribers;

  constructor(state: StateReads, subscribers: StateSubscribers) {
    this.#state = state;
    this.#subscribers = subscribers;
  }

  changed({ changes, jobs, problems: ids }: StateTextsChanged): void {
    const { listing, jobLoads, jobTexts, problems, launches, executions, follows } = this.#subscribers;
    if (launches.size > 0 || executions.size > 0 || follows.size > 0) {
      for (const change of changes.flatMap(decodeChanges)) this.#endWaits(change);
    }
    const names = JSON.parse(jobs) as readonly JobName[];
    listing.changed(names);
    this.#subscribers.outcomes.changed(names);
    jobLoads.changed(names);
    jobTexts.invalidate(names);
    problems.changed(ids);
  }

  /**
   * Called when this actor may have missed changes of the state. Clears the caches, and checks for each waiting request
   * whether its run has already ended.
   */
  changesMissed(): void {
    const { listing, jobLoads, jobTexts, problems, launches, executions, follows } = this.#subscribers;
    listing.changesMissed();
    this.#subscribers.outcomes.changesMissed(this.#state.jobCount());
    jobLoads.changesMissed();
    jobTexts.clear();
    problems.changesMissed();
    launches.recheck();
    const runs = (name: JobName, id: AttemptId): boolean => this.#state.attempt(name, id)?.state.result === 'running';
    executions.recheck(runs);
    follows.recheck(runs);
  }

  #endWaits(change: EncodedChange): void {
    const { launches, executions, follows } = this.#subscribers;
    if (change[0] === 'launchEnded') {
      const [, job, group] = change;
      launches.runEnded(job, stamp(BigInt(group)));
    } else if (change[0] === 'attemptEnded') {
      const [, , id] = change;
      executions.attemptEnded(id);
      follows.attemptEnded(id);
    } else if (change[0] === 'attemptDropped') {
      const [, , id] = change;
      executions.attemptEnded(id);
      follows.attemptEnded(id);
    } else if (change[0] === 'jobDeleted') {
      const [, job] = change;
      launches.jobDeleted(job);
      follows.jobDeleted(job);
      executions.jobDeleted(job);
    } else if (change[0] === 'jobRenamed') {
      const [, job, to] = change;
      launches.jobRenamed(job, to);
      follows.jobRenamed(job, to);
      executions.jobRenamed(job, to);
    }
  }
}
