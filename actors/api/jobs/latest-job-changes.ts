import { type JobName, jobName } from '../../../src/common/units.ts';
import { flag, listOf, objectOf, oneOf, text, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import type { AuditRecord } from '../../../src/state/access/records.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import { isListed } from '../access/authentication.ts';
import { timeOf } from '../server/answers.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { changedKeys, idOfChange, RequestChanges, type ShownChange } from './job-changes.ts';

const limits = {
  /**
   * Maximum number of latest changes of single jobs that are listed, and of audit records that are read to find them.
   */
  latestJobChanges: 20,
  scannedAuditRecords: 2_000,
} as const;

const schema = objectOf({
  job: text,
  id: { ...text, description: 'ID of the change, as in `GET /v1/jobs/:job/changes`.' },
  at: time,
  who: text,
  type: oneOf(['created', 'changed', 'deleted']),
  settings: { ...listOf(text), description: 'Names of the changed settings, such as `executor_config.command`.' },
  undoable: { ...flag, description: 'Whether `POST /v1/jobs/:job/changes/:change/undo` can undo the change.' },
});

const actions: ReadonlySet<string> = new Set(['job_set', 'job_enabled', 'job_disabled', 'job_deleted']);

/** Changes are stored by job, so the audit log is used to find the latest ones of all jobs. */
const listLatestChanges = route('GET /v1/job-changes', {
  id: 'getLatestJobChanges',
  summary: 'List the latest changes of single jobs. `GET /v1/bulk-changes` lists changes of several jobs.',
  access: 'viewer of their jobs',
  answers: { 200: ['The changes, latest first.', listOf(schema)] },
  handle({ caller }, { state }: Pick<Services, 'state'>) {
    const { audit } = state.access;
    const { first, end } = audit.range();
    const found: ValueOf<typeof schema>[] = [];
    const changes = new RequestChanges(state);
    const oldest = Math.max(first, end - limits.scannedAuditRecords);
    for (let number = end - 1; number >= oldest && found.length < limits.latestJobChanges; number -= 1) {
      const record = audit.record(number);
      if (record === undefined || !actions.has(record.action)) continue;
      // The audit log contains the name that the job had at the time.
      const job = currentName(state, jobName(record.about));
      if (!isListed(caller, job)) continue;
      const change = changes.take(job, record);
      const json = change && changeJson(job, change, record);
      if (json !== null) found.push(json);
    }
    return found;
  },
});

export const latestJobChangeRoutes = [listLatestChanges];

function changeJson(job: JobName, change: ShownChange, { atMs, who }: AuditRecord): ValueOf<typeof schema> | null {
  const { id, type, before, after } = change;
  if (type === 'not_kept') return null;
  return {
    job,
    id: idOfChange(id),
    at: timeOf(atMs),
    who,
    type,
    settings: type === 'changed' && before !== null && after !== null ? changedKeys(change) : [],
    undoable: before !== null && (type === 'deleted' || after !== null),
  };
}
