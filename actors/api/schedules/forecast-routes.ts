import { count, listOf, moment, named, objectOf, text, time } from '../../../src/encoding/json-schema.ts';
import { isListed } from '../access/authentication.ts';
import { timeOf } from '../server/answers.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { forecastLimits } from './limits.ts';

export const forecastSchema = named(
  'Forecast',
  objectOf({
    from: time,
    step_seconds: { type: 'integer', minimum: 60, maximum: 60 },
    due: { ...listOf(count), description: 'Number of due times in each step, starting at `from`.' },
  }),
);

const getForecast = route('GET /v1/forecast', {
  id: 'getForecast',
  summary: 'Get the number of due times in each minute of the next 24 hours.',
  access: 'viewer',
  answers: { 200: ['The number of due times in each minute, starting with the current one.', forecastSchema] },
  handle:
    (_, { forecast }: Pick<Services, 'forecast'>) =>
    ({ answer }) =>
      forecast.read(({ fromMs, counts }) => answer({ from: timeOf(fromMs), step_seconds: 60, due: [...counts] })),
});

const listDueJobs = route('GET /v1/due', {
  id: 'getDueJobs',
  summary: 'List the jobs that are due in a given minute of the next days.',
  access: 'viewer of their jobs',
  query: { at: { ...moment, description: 'A time in that minute. Default: now.' } },
  answers: { 200: ['Names of up to 100 jobs.', listOf(text)] },
  errors: ['query_invalid'],
  handle:
    ({ query: { at }, caller }, { forecast, nowMs }: Pick<Services, 'forecast' | 'nowMs'>) =>
    ({ answer }) =>
      forecast.jobsAt(at ?? nowMs(), (names) => {
        const theirs = names.filter((name) => isListed(caller, name));
        answer(theirs.slice(0, forecastLimits.listedDueJobs), { total: theirs.length });
      }),
});

export const forecastRoutes = [getForecast, listDueJobs];
