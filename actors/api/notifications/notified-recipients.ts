import type { JobName } from '../../../src/common/units.ts';
import { listOf, nullable, objectOf, text, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { channelsOf, hashForNodeNotices, hashOf, labelOf } from '../../../src/state/notifications/channels.ts';
import { defaultRecipientsIn } from '../../../src/state/notifications/default-recipients.ts';
import { recipientsOfJob } from '../../../src/state/notifications/job-recipients.ts';
import { type Recipient, readRecipient } from '../../../src/state/notifications/recipients.ts';
import { partKey } from '../../../src/state/problems/problem-reads.ts';
import { timeOf } from '../server/answers.ts';
import { undeliveredReason, undeliveredSchema } from './deliveries.ts';

export const limits = {
  /** Maximum number of recipients on the page of a problem. */
  recipientsOfProblem: 100,
} as const;

export const notifiedSchema = {
  ...listOf(
    objectOf({
      to: { ...text, description: 'The recipient as in `notify.to`, without the secret part of its URL.' },
      at: {
        ...nullable(time),
        description: 'When its last message about the problem was sent. Null if none has arrived.',
      },
      undelivered: undeliveredSchema,
    }),
  ),
  description: 'Who was notified of the problem, and the recipients of its jobs whose messages do not arrive.',
};

interface Scope {
  readonly problem: string;
  readonly isOpen: boolean;
  /** Some of the jobs of the problem that the reader may see. */
  readonly jobs: readonly JobName[];
  /** The reader may only see the jobs whose names begin with this text, and their recipients. */
  readonly prefix: string;
}

export function notifiedJson(
  state: StateReads,
  { problem, isOpen, jobs, prefix }: Scope,
): ValueOf<typeof notifiedSchema> {
  const current = currentRecipients(state, jobs);
  const reasonOf = (hash: string): string | undefined => {
    const recipient = isOpen ? current.get(hash) : undefined;
    return recipient && undeliveredReason(state, channelsOf(recipient));
  };
  const visible = state
    .list('toldRecipients', partKey(problem))
    .filter(({ recipient, job }) => job === undefined || job.startsWith(prefix) || current.has(recipient));
  const repeated = new Set(visible.map(({ recipient }) => hashForNodeNotices(recipient)));
  const told = visible.filter(({ recipient }) => !repeated.has(recipient));
  const notified = told.flatMap(({ recipient: hash, label, sentMs }) => {
    const known = current.get(hash);
    const to = known === undefined ? label : labelOf(known);
    return to === undefined ? [] : { to, at: timeOf(sentMs), undelivered: reasonOf(hash) };
  });
  const toldHashes = new Set(told.map(({ recipient }) => recipient));
  const unreached = [...current].flatMap(([hash, recipient]) => {
    const undelivered = toldHashes.has(hash) ? undefined : reasonOf(hash);
    return undelivered === undefined ? [] : { to: labelOf(recipient), at: null, undelivered };
  });
  return [...unreached, ...notified.toSorted((a, b) => (a.to < b.to ? -1 : 1))].slice(0, limits.recipientsOfProblem);
}

/** Returns the recipients that these jobs have now, by their hashes. */
function currentRecipients(state: StateReads, jobs: readonly JobName[]): ReadonlyMap<string, Recipient> {
  const defaults = defaultRecipientsIn(state);
  const texts = jobs.flatMap((name) => state.job(name) ?? []).flatMap((job) => recipientsOfJob(job, defaults));
  const recipients = [...new Set(texts)].map(readRecipient).flatMap((read) => (read.ok ? read.recipient : []));
  return new Map(recipients.map((recipient) => [hashOf(recipient), recipient]));
}
