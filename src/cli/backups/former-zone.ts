import { wallMs } from '../../common/units.ts';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { zoneNames } from '../../schedule/time-zones.ts';
import { firstDueMs, followsClock } from '../../state/jobs/definition/time-notes.ts';
import type { SubmittedJob } from '../../state/jobs/records.ts';
import { formatClock } from '../../state/schedules/local-time.ts';
import type { ApiClient } from '../client/api-client.ts';
import { readTimeRules } from '../jobs/cluster-facts.ts';
import { readSubmitted } from '../jobs/decoded-jobs.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { quantity } from '../show/words.ts';

/** The offsets of time zones in minutes. Whole hours and small offsets come first, because they are more likely. */
const offsetsMinutes = Array.from({ length: 105 }, (_, at) => at * 15 - 12 * 60).sort(
  (a, b) => Number(a % 60 !== 0) - Number(b % 60 !== 0) || Math.abs(a) - Math.abs(b) || b - a,
);

/** Number of jobs from which the offset is estimated. Each is compared with every offset. */
const sampledJobs = 200;

/**
 * Dkron runs a job without `timezone` in the zone of its server, which an export doesn't name. This gives such jobs that
 * zone, if it is `given`. Otherwise it asks for it, if they would be due at other times in this cluster.
 */
export async function withFormerZone(
  list: Uint8Array,
  given: string | undefined,
  client: ApiClient,
  host: CliHost,
): Promise<Uint8Array> {
  const parsed: unknown = JSON.parse(Buffer.from(list).toString('utf8'));
  const jobs = Array.isArray(parsed) ? parsed.filter(isJsonObject) : [];
  const problem = given === undefined ? await describeOtherZone(client, jobs) : '';
  if (given === undefined && problem === '') return list;
  const zone = given ?? (await host.terminal.ask?.(`${problem}. Its time zone, such as Europe/Berlin: `))?.trim() ?? '';
  if (zone === '')
    throw new CliError([`${problem}: name its zone with --timezone`, 'nothing was restored'], exitCodes.refused);
  if (!zoneNames.has(zone))
    throw new CliError(`unknown time zone ${visible(zone)}: expected a name such as Europe/Berlin`);
  return Buffer.from(JSON.stringify(jobs.map((job) => (job.timezone ? job : { ...job, timezone: zone }))));
}

/** Only `next` reveals the former zone. Returns an empty text if nothing shows that it differs. */
async function describeOtherZone(client: ApiClient, exported: readonly JsonObject[]): Promise<string> {
  const nextTimes = new Map(exported.map((job) => [textOf(job, 'name'), Date.parse(textOf(job, 'next'))]));
  const nextMsOf = ({ name }: SubmittedJob): number => nextTimes.get(name) ?? 0;
  const rules = await readTimeRules(client);
  // Calendars only leave out due times, so they don't show a zone.
  const jobs = readSubmitted(exported).map((job) => ({ ...job, calendars: null }));
  const isDue = (job: SubmittedJob, atMs: number): boolean => firstDueMs(job, rules, wallMs(0), atMs) === atMs;
  const moved = jobs.filter((job) => dependsOnServerZone(job) && nextMsOf(job) > 0 && !isDue(job, nextMsOf(job)));
  const sample = moved.slice(0, sampledJobs).map((job) => ({ ...job, timezone: 'UTC' }));
  const candidates = offsetsMinutes.map((minutes) => ({
    minutes,
    matching: sample.filter((job) => isDue(job, nextMsOf(job) + minutes * 60_000)),
  }));
  const likely = candidates.reduce((best, one) => (one.matching.length > best.matching.length ? one : best));
  const [example] = likely.matching;
  if (example === undefined) return '';
  return (
    `${quantity(moved.length, 'job')} without a time zone, such as ${visible(example.name)}, would run at other times than before. ` +
    `This cluster uses ${rules.defaultTimezone()}, but the former server probably used ${offsetText(likely.minutes)}`
  );
}

/** Before `starts_at`, `next` is that time instead of a due time. */
const dependsOnServerZone = (job: SubmittedJob): boolean =>
  job.timezone === '' && job.startsAt === null && followsClock(job) && !/TZ=|^@at/.test(job.schedule);

function offsetText(minutes: number): string {
  const clock = formatClock(Math.abs(minutes) * 60_000);
  return minutes === 0 ? 'UTC' : `UTC${minutes < 0 ? '-' : '+'}${clock}`;
}
