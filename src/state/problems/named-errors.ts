import type { Overlay } from '../machine/overlay.ts';
import type { AttemptReport } from '../runs/command-fields.ts';

const limits = {
  /** Number of remembered errors that name a part of their job. */
  namedErrors: 50,
} as const;

/**
 * Gives errors that only differ in parts of their jobs' names the key of the first of them. Simply leaving these parts out
 * would separate `db-backup` from all other jobs that fail with "db is locked".
 */
export function withSharedKey(overlay: Overlay, report: AttemptReport): AttemptReport {
  if (report.ending?.namelessKey === undefined) return report;
  const { namelessKey, ...ending } = report.ending;
  const known = overlay.single('namedErrors') ?? [];
  const first = known.find((error) => error.namelessKey === namelessKey) ?? { namelessKey, key: ending.key };
  if (first !== known.at(-1))
    overlay.setSingle('namedErrors', [...known.filter((error) => error !== first), first].slice(-limits.namedErrors));
  return { ...report, ending: { ...ending, key: first.key } };
}
