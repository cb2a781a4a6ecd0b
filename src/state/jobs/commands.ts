import { listOf, record } from '../../encoding/shapes.ts';
import { auditedParams } from '../access/audit-log.ts';
import { job } from '../machine/command-fields.ts';
import { isUpgradingFrom013, oldestLevel, release014Level } from '../machine/command-levels.ts';
import { DONE } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';
import { childrenOf } from '../runs/chains/after.ts';
import { applyEditEffects, runForPassedTime } from '../schedules/passed-times.ts';
import { noteFiledJobs, noteSave } from './applied-jobs.ts';
import { filedJob } from './applied-records.ts';
import { applyBeginBulkChange, applyContinueBulkChange } from './apply-bulk-change.ts';
import { applySetDisabled, applySetJob } from './apply-job.ts';
import { applyRenameJob, renameJobFields } from './apply-rename.ts';
import { bulkActions, bulkChange, describeBulkChange } from './bulk-changes.ts';
import {
  bulkChangeItemLevel,
  continueBulkChangeFields,
  deleteJobFields,
  jobLevel,
  setDisabledFields,
  setJobFields,
} from './command-fields.ts';
import { releaseFormerName } from './former-names.ts';
import { applyDeletion, needsDeletionSteps } from './instances/delete-in-steps.ts';
import { applyRunInstances, runInstancesFields } from './instances/run-instances.ts';
import { withSaver } from './saved-by.ts';

export const jobCommands = {
  /** Creates or replaces a job. */
  setJob: command({
    code: 1,
    fields: setJobFields,
    level: ({ job }) => jobLevel(job),
    purpose: 'change',
    jobs: ({ job }) => [job.name],
    audit: ({ job }) => ({ action: 'job_set', about: job.name }),
    isRoutine: ({ job }, ledger) => job.ephemeral && ledger.job(job.name)?.ephemeral !== false,
    apply(ledger, edit, out, index) {
      const { job, nowMs, effects, jobId } = edit;
      const before = ledger.job(job.name);
      // A deleted job returns as it was saved.
      const saved = ledger.by === null || jobId !== undefined ? job : withSaver(job, before, ledger.by);
      const result = applySetJob(
        ledger,
        saved === job ? edit : { ...edit, job: saved, encodedDefinition: undefined },
        out,
        index,
      );
      if (result.type === 'refused') return result;
      const hasDisabled = job.disabled && before?.disabled !== true && jobId === undefined;
      noteSave(ledger, job.name, edit.isApplied === true, hasDisabled);
      if (isUpgradingFrom013(ledger)) return result;
      if (effects !== undefined) applyEditEffects(ledger, job.name, effects, nowMs, out);
      // A job that returns, or comes from elsewhere with its counters, has had its run.
      const hasPast = before === undefined && (jobId !== undefined || job.successCount + job.errorCount > 0);
      if (job.schedule !== before?.schedule && !hasPast) runForPassedTime(ledger, job.name, nowMs, out);
      return result;
    },
  }),
  /** `apply` has found these jobs as they are in its files. */
  noteFiledJobs: command({
    code: 129,
    fields: record({ jobs: listOf(filedJob) }),
    level: release014Level,
    purpose: 'change',
    apply(ledger, { jobs }) {
      noteFiledJobs(ledger, jobs);
      return DONE;
    },
  }),
  deleteJob: command({
    code: 2,
    fields: deleteJobFields,
    purpose: 'deletion',
    // Only the last step deletes the job itself.
    jobs: ({ name }, ledger) => (needsDeletionSteps(ledger.reads, name) ? [] : [name]),
    audit: ({ name }, ledger) =>
      needsDeletionSteps(ledger.reads, name) ? null : { action: 'job_deleted', about: name },
    isRoutine: ({ name }, ledger) => ledger.job(name)?.ephemeral === true,
    apply: applyDeletion,
  }),
  /**
   * Dkron's API toggles this setting. The command contains the new value instead, so that applying it twice is
   * harmless.
   */
  setDisabled: command({
    code: 3,
    fields: setDisabledFields,
    purpose: 'change',
    jobs: ({ name }) => [name],
    audit: ({ name, disabled }) => ({ action: disabled ? 'job_disabled' : 'job_enabled', about: name }),
    apply: applySetDisabled,
  }),
  /** Changes, runs or deletes many jobs. The leader continues with `continueBulkChange`, even if the client is gone. */
  beginBulkChange: command({
    code: 35,
    fields: record({ change: bulkChange }),
    purpose: 'change',
    audit: ({ change }) => ({
      action: change.undoes === '' ? bulkActions[change.action].audit : 'bulk_change_undone',
      about: `${change.undoes || change.id}: ${describeBulkChange(change)}`,
    }),
    apply: (ledger, { change }, out) => applyBeginBulkChange(ledger, change, out),
  }),
  continueBulkChange: command({
    code: 36,
    fields: continueBulkChangeFields,
    level: ({ items }) => Math.max(...items.map(bulkChangeItemLevel), oldestLevel),
    purpose: 'change',
    isRequested: false,
    apply: applyContinueBulkChange,
  }),
  runInstances: command({
    code: 211,
    fields: runInstancesFields,
    purpose: 'change',
    audit: ({ name, input }) => ({ action: 'job_run', about: name, ...auditedParams(input?.params) }),
    apply: applyRunInstances,
  }),
  /** The jobs that run after this one are changed, too. */
  renameJob: command({
    code: 60,
    fields: renameJobFields,
    purpose: 'change',
    jobs({ name }, ledger) {
      const job = ledger.job(name);
      return job === undefined ? [] : [name, ...childrenOf(ledger, job).map((child) => child.name)];
    },
    audit: ({ name }) => ({ action: 'job_renamed', about: name }),
    apply: applyRenameJob,
  }),
  /** Allows that a new job is created with a name that another job had before. */
  releaseName: command({
    code: 61,
    fields: record({ name: job }),
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'job_name_released', about: name }),
    apply(ledger, { name }) {
      releaseFormerName(ledger.overlay, name);
      return DONE;
    },
  }),
};
