import type { WallMs } from '../../../common/units.ts';
import type { JobRules } from '../../../state/jobs/definition/job-rules.ts';
import { type Remark, remarks } from '../../../state/jobs/definition/remarks.ts';
import { firstDueMs, intervalMsOf, localTimeOf } from '../../../state/jobs/definition/time-notes.ts';
import type { SubmittedJob } from '../../../state/jobs/records.ts';
import { firstAllowedMs, openingsOf } from '../../../state/runs/timing/may-start.ts';
import { hasExpired, periodOf } from '../../../state/runs/timing/period.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { readTimings } from '../job-notes.ts';
import type { Setting } from './file-settings.ts';
import type { Plan, Rehearsal, Rehearsals } from './plan.ts';

const DAY_MS = 86_400_000;

interface FirstRuns {
  /** The first run of each new job that has one, as an effect in the plan. */
  readonly effects: Rehearsals;
  readonly notes: readonly Remark[];
}

/** Finds out when the new schedules of a plan are first due. `planned`: the settings in the files. */
export async function findFirstRuns(
  plan: Plan,
  planned: readonly Setting[],
  client: ApiClient,
  nowMs: WallMs,
): Promise<FirstRuns> {
  const writes = plan.writes.flat().filter(({ changes }) => changes?.some(({ key }) => key === 'schedule') ?? true);
  const effects = new Map<string, Rehearsal>();
  const notes: Remark[] = [];
  if (writes.length === 0) return { effects, notes };
  const created = new Set(writes.filter(({ changes }) => changes === null).map(({ name }) => name));
  const bodies = writes.map(({ body }) => JSON.parse(body));
  const { jobs, rules } = await readTimings(client, bodies, planned);
  for (const job of jobs) {
    const firstMs = firstRunMs(job, rules, nowMs);
    if (firstMs === null) continue;
    const first = `${localTimeOf(job, rules, firstMs)} (${job.timezone || rules.defaultTimezone()})`;
    if (created.has(job.name)) effects.set(job.name, { effects: [`first run: ${first}`], needsConfirmation: false });
    const intervalMs = intervalMsOf(job.schedule);
    if (intervalMs === null || job.startsAt === null) continue;
    const example = fixedSchedule(job.schedule, intervalMs, localTimeOf(job, rules, periodOf(job).firstMs));
    notes.push(
      ...remarks(
        'intervalStart',
        'schedule',
        `job ${job.name}: @every counts from now, not from starts_at, so the first run is at ${first}. For fixed times, write a schedule such as ${example}`,
      ),
    );
  }
  return { effects, notes };
}

function firstRunMs(job: SubmittedJob, rules: JobRules, nowMs: WallMs): number | null {
  if (job.disabled || job.parentJob !== '') return null;
  // Each node gets its own value of `H` and `~`, so there is no common time.
  if (job.perNode === true && /\bH\b|~/.test(job.schedule)) return null;
  const firstMs = firstDueMs(job, rules, nowMs, periodOf(job).firstMs || nowMs);
  return Number.isFinite(firstMs) && !hasExpired(job, firstMs) ? firstAllowedMs(openingsOf(rules, job), firstMs) : null;
}

/** Returns the schedule with fixed times that comes closest to an interval from `start`, a local time. */
function fixedSchedule(schedule: string, intervalMs: number, start: string): string {
  const [date = '', hour, minute] = start.split(/[T:]/);
  if (intervalMs < DAY_MS) return `"${schedule} from ${hour}:${minute}"`;
  const time = `${Number(minute)} ${Number(hour)}`;
  const days = Math.round(intervalMs / DAY_MS);
  if (days === 1) return `"${time} * * *"`;
  if (days < 7) return `"${time} */${days} * *", which starts again on the 1st of each month`;
  const weeks = Math.round(days / 7);
  const weekly = `${time} * * ${new Date(date).getUTCDay()}`;
  return weeks === 1 ? `"${weekly}"` : `"${weekly} every ${weeks} weeks from ${date}"`;
}
