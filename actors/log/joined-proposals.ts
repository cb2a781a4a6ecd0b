import type { JobName } from '../../src/common/units.ts';
import { joinEntries } from '../../src/state/machine/proposed-entries.ts';
import type { Proposal } from './proposals.ts';

export const limits = {
  /** Maximum size of an entry with several jobs, in bytes. Larger entries would save no more time. */
  joinedEntryBytes: 64 << 10,
} as const;

/** Collects the proposals that save jobs, so that all jobs of one turn of the API share a log entry. */
export class JoinedProposals {
  readonly #proposals = new Map<JobName, Proposal>();
  #bytes = 0;

  /** An entry can only change each job once, because its index identifies the version of the job. */
  hasRoom(job: JobName, { entry }: Proposal): boolean {
    return !this.#proposals.has(job) && this.#bytes + entry.length <= limits.joinedEntryBytes;
  }

  add(job: JobName, proposal: Proposal): void {
    this.#proposals.set(job, proposal);
    this.#bytes += proposal.entry.length;
  }

  /** Removes and returns all proposals. */
  take(): readonly Proposal[] {
    if (this.#proposals.size === 0) return [];
    const proposals = [...this.#proposals.values()];
    this.#proposals.clear();
    this.#bytes = 0;
    return proposals;
  }
}

/** Returns one proposal for all of these. If the log refuses it, the refusal names `sequence`. */
export const joinProposals = (first: Proposal, others: readonly Proposal[], sequence: number): Proposal => ({
  ...first,
  sequence,
  entry: joinEntries([first, ...others].map(({ entry }) => entry)),
  level: Math.max(first.level ?? 0, ...others.map(({ level = 0 }) => level)),
});
