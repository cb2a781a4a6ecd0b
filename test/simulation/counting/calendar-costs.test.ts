import { expect, it } from 'vitest';
import { dateOfDay } from '../../../src/schedule/calendars.ts';
import { countedWork } from '../../../src/schedule/counted-work.ts';
import { Cluster } from '../actions/harness/cluster.ts';
import { MIDNIGHT_MS } from '../actions/harness/starts.ts';
import { findCostlyTurns } from './computed-work.ts';

const TODAY = MIDNIGHT_MS / 86_400_000;
const names = Array.from({ length: 40 }, (_, at) => `part-${at}`);

it('no turn walks through closed days, and each actor reads a version of a calendar once', {
  timeout: 120_000,
}, async () => {
  const cluster = await Cluster.start({ agents: 1 });
  const calendarsBefore = countedWork.calendars;
  const setDays = (firstDay: number) =>
    cluster.ask('PUT', '/v1/calendars/season', {
      days: Array.from({ length: 500 }, (_, at) => dateOfDay(firstDay + at)),
    });
  await setDays(TODAY);
  const usual = { command: 'work', timezone: 'UTC', tags: { node: 'a1' } };
  const jobs = [
    ...names.map((name) => ({ ...usual, name, schedule: '1 0 * * *', calendars: { only: ['season'] } })),
    { ...usual, name: 'end', after: { jobs: names } },
    { ...usual, name: 'closed', schedule: '@every 1s', calendars: { except: ['season'] } },
  ];
  await cluster.apply({ jobs });
  // The first runs have no earlier due time.
  await cluster.runTo(90_000);
  expect(await cluster.ask('GET', '/v1/jobs/end')).toMatchObject({ success_count: 1 });
  await cluster.must('why closed');
  await cluster.must('jobs delete closed');
  // Now, no job has a later due time.
  await setDays(TODAY - 600);
  await cluster.runFor(3_000);
  expect(findCostlyTurns(cluster)).toEqual([]);
  expect(countedWork.calendars - calendarsBefore).toBeLessThanOrEqual(20);
});
