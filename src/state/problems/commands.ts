import { nullable, record, text } from '../../encoding/shapes.ts';
import { type AuditedJobs, auditedJobs, nameJobs } from '../machine/audited-jobs.ts';
import { DONE } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { Overlay } from '../machine/overlay.ts';
import { type Acknowledgement, acknowledgement } from './records.ts';

const limits = {
  /**
   * Maximum number of acknowledged problems. Beyond that, the oldest acknowledgement is removed, and its problem shows
   * up again.
   */
  acknowledgements: 200,
} as const;

/**
 * Stores the acknowledgement of a problem, or removes it if `value` is null. This replaces earlier acknowledgements of
 * the problem for the same jobs, or for some of them. All acknowledgements are in one record, newest last, since there
 * are few of them, and they are always read together.
 */
export function setAcknowledgement(overlay: Overlay, cause: string, value: Acknowledgement | null): void {
  const prefix = value?.prefix ?? '';
  const others = (overlay.single('acknowledged') ?? []).filter(
    (known) => known.cause !== cause || !known.prefix.startsWith(prefix),
  );
  overlay.setSingle('acknowledged', [...others, ...(value === null ? [] : [value])].slice(-limits.acknowledgements));
}

/** The jobs of an acknowledged problem. If `value` is null, the acknowledgement is removed. */
export function jobsOfCause(ledger: Ledger, cause: string, value: Acknowledgement | null): AuditedJobs {
  const known = value ?? ledger.overlay.single('acknowledged')?.findLast((one) => one.cause === cause);
  if (known === undefined) return {};
  const { names = [], jobs } = known;
  return auditedJobs(names.length > 0 ? nameJobs(names) : jobs > 0 ? `${jobs} jobs` : '');
}

export const problemCommands = {
  acknowledge: command({
    code: 30,
    /** `value`: null removes the acknowledgement. */
    fields: record({ cause: text(), value: nullable(acknowledgement) }),
    purpose: 'deletion',
    audit: ({ cause, value }, ledger) => ({
      action: (value?.jobs ?? 0) === 0 ? 'acknowledgement_deleted' : 'trouble_acknowledged',
      about: cause,
      ...jobsOfCause(ledger, cause, value),
    }),
    apply(ledger, { cause, value }) {
      setAcknowledgement(ledger.overlay, cause, value);
      return DONE;
    },
  }),
};
