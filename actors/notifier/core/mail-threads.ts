import type { MailThread } from '../../../src/notifications/notification.ts';
import type { ToldRecipient } from '../../../src/state/problems/records.ts';

/** An email about one problem. `record` is stored when it has arrived, and `last` describes the earlier emails. */
export interface ThreadPart {
  readonly record: ToldRecipient;
  readonly last: ToldRecipient | undefined;
}

/** Whether later emails about the problem will reply to this one. */
export const beginsThread = ({ last }: ThreadPart): boolean => (last?.thread ?? '') === '';

/** Makes an email the first one of the thread of its problems, or a reply in it. Undefined if it has no problems. */
export function threadOf(parts: readonly ThreadPart[]): MailThread | undefined {
  const [first] = parts;
  if (first === undefined) return undefined;
  const earlier = parts.flatMap(({ last }) => last ?? []);
  const references = [...new Set(earlier.map(({ thread }) => thread))].filter((thread) => thread !== '');
  const { problem, recipient: hash, revision, allClears, messages } = first.record;
  const id = `<${problem}.${hash}.${revision}.${allClears}.${messages}@carillon.invalid>`;
  // An email that also begins another problem must not hide under an old subject.
  const subject = earlier.length === parts.length && references.length === 1 ? earlier[0]?.subject : undefined;
  return { id, references, ...(subject !== undefined && { subject }) };
}
