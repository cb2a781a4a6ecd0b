import { wallMs } from '../../common/units.ts';
import { visible } from '../../encoding/visible-text.ts';
import { cronTimes, findStepWithoutRange } from '../../importers/crontab/cron-times.ts';
import { translateSchedule, zonedSchedule, zoneOf } from '../../importers/crontab/line-job.ts';
import type { CrontabSource } from '../../importers/crontab/machine-crontabs.ts';
import { cronExtensions } from '../../schedule/cron-extensions.ts';
import { IntlZones } from '../../schedule/time-zones.ts';
import { ScheduleRules } from '../../state/jobs/definition/schedule-rules.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { quantity } from '../show/words.ts';

const DAYS_CHECKED = 7;

/**
 * Compares the times at which cron runs each line with the times at which the imported job runs. Both are calculated in
 * the same time zone, so a note is printed if cron may use another one.
 */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
export function checkTimes(sources: readonly CrontabSource[], host: CliHost): void {
  const zones = new IntlZones('UTC');
  const rules = new ScheduleRules(zones, cronExtensions);
  const from = Math.floor(host.clock.nowMs() / 60_000) * 60;
  const until = from + DAYS_CHECKED * 86_400;
  let differing = 0;
  for (const note of new Set(sources.flatMap(({ origin }) => origin.cron.notes))) host.output.error(`${note}\n`);
  for (const { crontab, origin } of sources) {
    for (const entry of crontab.entries) {
      const { line, schedule, variables, anacron } = entry;
      const translated = translateSchedule(schedule, origin.cron.kind);
      // For a field with `~`, cron chooses a new random value whenever it starts, so the times can't be compared.
      if (!translated.ok || anacron !== undefined || schedule.some((field) => field.includes('~'))) continue;
      const timezone = zoneOf(variables.get('CRON_TZ'), origin.cron);
      const found = zones.find(timezone);
      if (!found.ok) throw new CliError(`${origin.source}, line ${line}: CRON_TZ=${visible(timezone)}: ${found.error}`);
      const isRejected = origin.cron.kind === 'debian' && findStepWithoutRange(schedule) !== undefined;
      const expected = isRejected ? [] : cronTimes(schedule, found.zone, { from, until, kind: origin.cron.kind });
      const timing = {
        name: 'a',
        schedule: zonedSchedule(translated.schedule),
        timezone,
        clockChange: 'once',
      } as const;
      const times: number[] = [];
      for (const dueMs of rules.dueTimes(timing, wallMs(from * 1000), wallMs(from * 1000))) {
        if (dueMs > until * 1000 || times.length > expected.length) break;
        times.push(dueMs / 1000);
      }
      const other = expected.findIndex((time, index) => times[index] !== time);
      const isSame = other < 0 && times.length === expected.length;
      if (!isSame) differing += 1;
      const at = new Date((expected[Math.max(other, 0)] ?? times[expected.length] ?? from) * 1000).toISOString();
      const result = isSame
        ? `${quantity(times.length, 'run')}, at the same times as in cron`
        : `DIFFERS from cron at ${at}`;
      host.output.out(`${origin.source}, line ${line}: ${result}\n`);
    }
  }
  if (differing > 0) throw new CliError(`${differing} lines would run at different times than in cron`);
}
