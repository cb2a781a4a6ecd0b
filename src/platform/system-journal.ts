import { fstatSync } from 'node:fs';

/** Whether systemd has connected this descriptor to its journal. The variable alone may be inherited from a parent. */
export function isSystemJournal(descriptor: number): boolean {
  const { JOURNAL_STREAM: stream } = process.env;
  if (stream === undefined) return false;
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  return stream === `${dev}:${ino}`;
}
