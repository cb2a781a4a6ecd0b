import { wallMs } from '../../../src/common/units.ts';
import { count, listOf, named, objectOf, text, time } from '../../../src/encoding/json-schema.ts';
import { attemptDayKey, startOfUtcDay, utcDayOf } from '../../../src/state/runs/history/attempt-counts.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { timeOf } from '../server/answers.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';

const defaultDays = 30;

const statsSchema = named(
  'Stats',
  objectOf({ stats: listOf(objectOf({ date: time, success_count: count, failed_count: count })) }),
);

const getStats = route('GET /v1/stats', {
  id: 'getStats',
  summary: 'Count the attempts of all jobs that have ended on each day in UTC.',
  access: 'viewer of all jobs',
  query: { days: { ...text, description: `Number of days, up to ${runLimits.statDays}. Default: ${defaultDays}.` } },
  answers: { 200: ['The days, oldest first.', statsSchema] },
  handle({ query: { days = '' } }, { state, nowMs }: Pick<Services, 'state' | 'nowMs'>) {
    // Like Dkron, this uses the default if the number of days is invalid.
    const asked = /^\d+$/.test(days) ? Number(days) : 0;
    const length = Math.min(runLimits.statDays, asked || defaultDays);
    const firstDay = utcDayOf(nowMs()) - length + 1;
    const dayJson = (day: number) => {
      const stored = state.get('attemptDays', attemptDayKey(day));
      const { succeeded, failed } = stored?.day === day ? stored : { succeeded: 0, failed: 0 };
      return { date: timeOf(wallMs(startOfUtcDay(day))), success_count: succeeded, failed_count: failed };
    };
    return { stats: Array.from({ length }, (_, at) => dayJson(firstDay + at)) };
  },
});

export const statsRoutes = [getStats];
