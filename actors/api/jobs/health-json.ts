import type { JobName } from '../../../src/common/units.ts';
import { compareInstants, wallMs, wallMsOfInstant } from '../../../src/common/units.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { blockingParents } from '../../../src/state/runs/chains/after.ts';
import { countUnrepeated } from '../../../src/state/runs/unrepeated/unrepeated-reads.ts';
import type { Services } from '../server/services.ts';

/** Returns what Dkron's fields don't say about a job. Clients have to ask for it, so that Dkron's responses stay the same. */
export function healthJson({ state, rules }: Pick<Services, 'state' | 'rules'>, name: JobName, json: string) {
  const progress = state.get('progress', name);
  // Reading the definition takes much longer, and most jobs don't need it.
  const job = progress?.blocked != null || json.includes('"starts_at":"') ? state.job(name) : undefined;
  return {
    blocked_by: (job && blockingParents(job)) ?? undefined,
    not_repeated: (progress && countUnrepeated(progress)) || undefined,
    first_due: job && firstDueOf(rules, job),
  };
}

/** Returns the first due time of a job whose `starts_at` is in the future. */
function firstDueOf(rules: JobRules, job: JobRecord): string | undefined {
  const { startsAt, next, anchorMs, parentJob, schedule } = job;
  if (startsAt === null || compareInstants(startsAt, next) !== 0 || parentJob !== '' || schedule === '')
    return undefined;
  const due = rules.next({ ...job, startsAt: null }, anchorMs, wallMs(wallMsOfInstant(startsAt) - 1));
  return due === null ? undefined : formatInstant(due);
}
