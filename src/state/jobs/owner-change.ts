import { withoutUrlPath } from '../notifications/channels.ts';
import { recipientsOfJob } from '../notifications/job-recipients.ts';
import type { JobDefinition } from './records.ts';

type OwnedJob = Pick<JobDefinition, 'name' | 'owner' | 'ownerEmail' | 'notify'>;

const namedRecipients = 5;

/** `owner` is only a label. This collects what stays with the former team when jobs get another one. */
export class OwnerChanges {
  #hasSameName = false;
  readonly #formerOwners = new Set<string>();
  readonly #stillNotified = new Set<string>();

  add(before: OwnedJob, after: OwnedJob): void {
    if (before.owner === '' || before.owner === after.owner) return;
    this.#formerOwners.add(before.owner);
    this.#hasSameName ||= before.name === after.name;
    const former = recipientsOfJob(before, []);
    for (const to of recipientsOfJob(after, [])) if (former.includes(to)) this.#stillNotified.add(withoutUrlPath(to));
  }

  /** `summaries`: the daily summaries of runs, which select jobs by their owner. */
  notes(summaries: readonly { readonly name: string; readonly owner: string }[]): readonly string[] {
    const rights =
      "The same people keep their access, because tokens and roles follow the names of jobs, not their owner. To move it, rename the jobs to the new team's prefix";
    const named = [...this.#stillNotified].slice(0, namedRecipients).join(', ');
    const more = this.#stillNotified.size > namedRecipients ? ' and others' : '';
    const alerts = `Alerts still go to ${named}${more}. To move them, also change notify.to or owner_email`;
    const reports = summaries
      .filter(({ owner }) => this.#formerOwners.has(owner))
      .map(
        ({ name, owner }) =>
          `The summary ${name} only covers the owner ${owner}, so it will leave out these jobs. To include them, set a summary for the new owner`,
      );
    return [...(this.#hasSameName ? [rights] : []), ...(named === '' ? [] : [alerts]), ...reports];
  }
}
