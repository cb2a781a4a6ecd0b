import { isJsonObject } from '../../../src/encoding/json-object.ts';
import type { JobPatch } from '../../../src/state/jobs/definition/job-patch.ts';
import { withoutUrlPath } from '../../../src/state/notifications/channels.ts';
import { type Addressee, recipientsOfJob } from '../../../src/state/notifications/job-recipients.ts';
import { readRecipient } from '../../../src/state/notifications/recipients.ts';

const namedEntries = 5;

function withoutEvent(entry: string): string {
  const read = readRecipient(entry);
  return read.ok && read.event !== null ? entry.slice(`${read.event}:`.length) : entry;
}

function entriesIn({ notify }: JobPatch, edit: 'add' | 'remove'): readonly string[] {
  const entries = isJsonObject(notify) && isJsonObject(notify.to) ? notify.to[edit] : undefined;
  return Array.isArray(entries) ? entries.map(String) : [];
}

/**
 * Removing an entry from `notify.to` only removes exactly this text. This collects the ways on which the same recipients are
 * still notified: entries for a single event, and `owner_email`.
 */
export class RemovedRecipients {
  readonly #removed: ReadonlySet<string>;
  readonly #added: ReadonlySet<string>;
  readonly #remaining = new Set<string>();

  constructor(patches: readonly JobPatch[]) {
    this.#removed = new Set(patches.flatMap((patch) => entriesIn(patch, 'remove')).map(withoutEvent));
    this.#added = new Set(patches.flatMap((patch) => entriesIn(patch, 'add')));
  }

  /** `job`: its settings after the change. */
  add(job: Addressee): void {
    if (this.#removed.size === 0) return;
    for (const entry of recipientsOfJob(job, []))
      if (this.#removed.has(withoutEvent(entry)) && !this.#added.has(entry))
        this.#remaining.add(job.notify?.to.includes(entry) ? withoutUrlPath(entry) : `${entry} as owner_email`);
  }

  notes(): readonly string[] {
    if (this.#remaining.size === 0) return [];
    const named = [...this.#remaining].slice(0, namedEntries).join(', ');
    const more = this.#remaining.size > namedEntries ? ' and others' : '';
    return [`Some jobs still have ${named}${more}. To stop all alerts to these recipients, remove that too`];
  }
}
