import type { JobName, WallMs } from '../../common/units.ts';
import { amount, later, listOf, nullable, record, text } from '../../encoding/shapes.ts';
import { DONE } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';
import { expireNotDone } from '../runs/not-done/not-done-ledger.ts';
import { applyUnaccounted, unaccountedWork } from '../runs/verdict/apply-unaccounted.ts';
import { applyAcknowledge, jobsOfCause } from './acknowledgements.ts';
import {
  applyAlarm,
  applyJobFinding,
  applyNodeFinding,
  applyReportFinding,
  expireMissedRuns,
} from './apply-findings.ts';
import { applyToldJob, applyToldRecipient } from './apply-told.ts';
import { applyPlanFinding } from './plan-problems.ts';
import {
  acknowledgement,
  jobAlarm,
  jobFinding,
  nodeFinding,
  planFinding,
  reportFinding,
  toldJob,
  toldRecipient,
} from './records.ts';

export const problemCommands = {
  acknowledge: command({
    code: 30,
    /** `value`: null removes the acknowledgement. */
    fields: record({ cause: text(), value: nullable(acknowledgement), nowMs: later(amount<WallMs>()) }),
    purpose: 'deletion',
    audit: ({ cause, value }, ledger) => ({
      action: (value?.jobs ?? 0) === 0 ? 'acknowledgement_deleted' : 'trouble_acknowledged',
      about: cause,
      ...jobsOfCause(ledger, cause, value),
    }),
    apply(ledger, { cause, value, nowMs }) {
      applyAcknowledge(ledger, cause, value, nowMs);
      return DONE;
    },
  }),
  /** Records what the leader sees, but no run shows. `expired`: problems whose missed and late runs are long ago. */
  recordFindings: command({
    code: 90,
    fields: record({
      nowMs: amount<WallMs>(),
      nodes: listOf(nodeFinding),
      reports: listOf(reportFinding),
      jobs: listOf(jobFinding),
      expired: listOf(text()),
      /** Jobs with runs that are not done that have expired. */
      expiredRuns: later(listOf(text<JobName>())),
    }),
    purpose: 'end',
    isRequested: false,
    apply(ledger, { nowMs, nodes, reports, jobs, expired, expiredRuns = [] }) {
      for (const finding of reports) applyReportFinding(ledger, finding, nowMs);
      for (const finding of nodes) applyNodeFinding(ledger, finding, nowMs);
      for (const finding of jobs) applyJobFinding(ledger, finding, nowMs);
      for (const id of expired) expireMissedRuns(ledger, id, nowMs);
      for (const job of expiredRuns) expireNotDone(ledger, job, nowMs);
      return DONE;
    },
  }),
  recordPlanFindings: command({
    code: 216,
    fields: record({ nowMs: amount<WallMs>(), findings: listOf(planFinding) }),
    purpose: 'end',
    isRequested: false,
    apply(ledger, { nowMs, findings }) {
      for (const finding of findings) applyPlanFinding(ledger, finding, nowMs);
      return DONE;
    },
  }),
  recordUnaccounted: command({
    code: 218,
    fields: record({ nowMs: amount<WallMs>(), items: listOf(unaccountedWork) }),
    purpose: 'end',
    isRequested: false,
    apply(ledger, { items }, out) {
      for (const item of items) applyUnaccounted(ledger, item, out);
      return DONE;
    },
  }),
  raiseAlarms: command({
    code: 91,
    fields: record({ alarms: listOf(record({ job: text<JobName>(), alarm: jobAlarm })) }),
    purpose: 'end',
    isRequested: false,
    apply(ledger, { alarms }) {
      for (const { job, alarm } of alarms) applyAlarm(ledger, ledger.currentName(job), alarm);
      return DONE;
    },
  }),
  /** Records which messages about problems have been delivered, so that the next leader only sends the others. */
  recordTold: command({
    code: 92,
    fields: record({ recipients: listOf(toldRecipient), jobs: later(listOf(toldJob)) }),
    purpose: 'end',
    isRequested: false,
    apply(ledger, { recipients, jobs = [] }) {
      for (const told of recipients) applyToldRecipient(ledger, told);
      for (const told of jobs) applyToldJob(ledger, told);
      return DONE;
    },
  }),
};
