import { record } from '../../encoding/shapes.ts';
import { auditedParams } from '../access/audit-log.ts';
import { type AuditedJobs, auditedJobs, nameJobs } from '../machine/audited-jobs.ts';
import { job } from '../machine/command-fields.ts';
import { command } from '../machine/command-row.ts';
import type { Ledger } from '../machine/ledger.ts';
import {
  applyBackfill,
  applyDraftRerun,
  applyStartNextSteps,
  applyStartRerun,
  applyStopBackfill,
  applyStopRerun,
} from './apply-rerun.ts';
import { backfillFields, draftRerunFields, startRerunFields, stopRerunFields } from './command-fields.ts';
import type { PlannedStep } from './records.ts';
import { isRerunActive } from './reruns.ts';

export const jobsOfSteps = (steps: readonly PlannedStep[]): string => nameJobs(steps.map(({ job }) => job));

export function jobsOfRerun(ledger: Ledger, id: number): AuditedJobs {
  const rerun = ledger.reruns.get(id);
  if (rerun === undefined || !isRerunActive(rerun)) return {};
  return auditedJobs(nameJobs(ledger.reruns.jobsOfActive(rerun)));
}

export const rerunCommands = {
  /** Starts a backfill, which runs past due times of a job again. */
  backfill: command({
    code: 24,
    fields: backfillFields,
    purpose: 'change',
    audit: ({ name, input }) => ({ action: 'job_backfilled', about: name, ...auditedParams(input?.params) }),
    apply: applyBackfill,
  }),
  stopBackfill: command({
    code: 25,
    fields: record({ name: job }),
    purpose: 'end',
    audit: ({ name }) => ({ action: 'job_backfill_stopped', about: name }),
    apply: (ledger, { name }, out) => applyStopBackfill(ledger, name, out),
  }),
  /** Starts a rerun, which repeats past runs of several jobs. */
  startRerun: command({
    code: 37,
    fields: startRerunFields,
    purpose: 'change',
    audit: ({ steps, draft }) => ({ action: 'rerun_started', about: draft?.jobs ?? jobsOfSteps(steps) }),
    apply: applyStartRerun,
  }),
  startNextSteps: command({
    code: 241,
    fields: stopRerunFields,
    purpose: 'launch',
    isRequested: false,
    apply: applyStartNextSteps,
  }),
  /** Stores some steps of a large rerun. Nothing runs until `startRerun` adds the last ones. */
  draftRerun: command({
    code: 51,
    fields: draftRerunFields,
    purpose: 'change',
    apply: applyDraftRerun,
  }),
  stopRerun: command({
    code: 38,
    fields: stopRerunFields,
    purpose: 'end',
    audit: ({ id }, ledger) => ({ action: 'rerun_stopped', about: String(id), ...jobsOfRerun(ledger, id) }),
    apply: applyStopRerun,
  }),
};
