import type { JobName, WallMs, WallNs } from '../../common/units.ts';
import { amount, count, flag, long, record, text } from '../../encoding/shapes.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import { withInstances } from '../jobs/instances/instance-reads.ts';
import { describeSelector } from '../jobs/job-selector.ts';
import type { JobRecord } from '../jobs/records.ts';
import { type AuditedJobs, auditedJobs } from '../machine/audited-jobs.ts';
import { job } from '../machine/command-fields.ts';
import { DONE, refused } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';
import type { Ledger } from '../machine/ledger.ts';
import { withNewRow } from '../runs/results/job-health.ts';
import { applyPauseSchedules, applyResumeSchedules, skipRunAfterPause } from './apply-pause.ts';
import { schedulePause } from './records.ts';
import { skipNextRun } from './skip-next.ts';

export function jobsOfPause(ledger: Ledger, id: string): AuditedJobs {
  const pause = ledger.pauses.get(id);
  return pause === undefined ? {} : auditedJobs(describeSelector(pause.selector));
}

const jobsOf = (ledger: Ledger, name: JobName): readonly JobRecord[] =>
  withInstances(ledger.reads, name).flatMap((one) => ledger.job(one) ?? []);

export const pauseCommands = {
  pauseSchedules: command({
    code: 33,
    fields: record({ pause: schedulePause }),
    purpose: 'change',
    audit: ({ pause }) => ({ action: 'schedules_paused', about: `${pause.id}: ${describeSelector(pause.selector)}` }),
    apply: (ledger, { pause }, out) => applyPauseSchedules(ledger, pause, out),
  }),
  /**
   * Ends a pause, and resumes up to `jobs` of its jobs. A client's command only ends the pause (`jobs` is 0). The
   * leader then repeats the command until all jobs have resumed.
   */
  resumeSchedules: command({
    code: 34,
    fields: record({ id: text(), nowNs: long<WallNs>(), jobs: count() }),
    purpose: 'end',
    audit: ({ id }, ledger) => ({ action: 'schedules_resumed', about: id, ...jobsOfPause(ledger, id) }),
    apply: applyResumeSchedules,
  }),
  /** Continues the schedule of a job that was paused because of failed runs. */
  resumeJob: command({
    code: 62,
    fields: record({ name: job }),
    purpose: 'end',
    audit: ({ name }) => ({ action: 'job_resumed', about: name }),
    apply(ledger, { name }, out) {
      const stored = ledger.job(name);
      if (stored === undefined) return refused('job_not_found', `there is no job ${name}`);
      for (const job of jobsOf(ledger, name)) putAndNotify(ledger, { ...job, ...withNewRow(job) }, 'updated', out);
      return DONE;
    },
  }),
  /** Skips the next due time of a job, or undoes this. */
  skipNextRun: command({
    code: 89,
    fields: record({ name: job, isSkipped: flag }),
    purpose: 'change',
    audit: ({ name, isSkipped }) => ({ action: isSkipped ? 'next_run_skipped' : 'job_resumed', about: name }),
    apply(ledger, { name, isSkipped }, out) {
      const stored = ledger.job(name);
      if (stored === undefined) return refused('job_not_found', `there is no job ${name}`);
      for (const job of jobsOf(ledger, name).filter((one) => one.parentJob === '' || one === stored))
        if (isSkipped) skipNextRun(ledger, job, out);
        else putAndNotify(ledger, { ...job, skipsNext: false }, 'updated', out);
      return DONE;
    },
  }),
  /**
   * Skips the run that waits for the end of a pause. `forMs` and `id` identify it, so that a newer run isn't skipped if
   * the job is due again before the command is applied.
   */
  skipRunAfterPause: command({
    code: 195,
    fields: record({ name: job, forMs: amount<WallMs>(), id: text(), nowMs: amount<WallMs>() }),
    purpose: 'change',
    audit: ({ name }) => ({ action: 'next_run_skipped', about: name }),
    apply: (ledger, { name, forMs, id, nowMs }, out) => skipRunAfterPause(ledger, name, { forMs, id }, nowMs, out),
  }),
};
