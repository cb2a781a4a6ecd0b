import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { SkippingClock } from '../support/processes/skipping-clock.ts';
import { Company } from './support/year/company.ts';
import { DAY_MS, formatTime, HOUR_MS, timeOf } from './support/year/jobs.ts';
import { type History, judge, mentions } from './support/year/judge.ts';
import { Player } from './support/year/play.ts';
import { brokenWeekend, setUp, wholeYear } from './support/year/story.ts';

/**
 * `npm run campaign year` sets these variables. Without them, the story ends before the five-minute job, which takes
 * long.
 */
const isCampaign = process.env.YEAR_DAYS !== undefined;
const days = Number(process.env.YEAR_DAYS ?? 11);
const clone = process.env.YEAR_CLONE || path.resolve(import.meta.dirname, '../..');
const fromMs = timeOf('01-01 00:00');

let company: Company;
let history: History;

beforeAll(
  async () => {
    company = new Company(await SkippingClock.start(fromMs - HOUR_MS));
    await company.start(clone);
    await setUp(company);
    history = await new Player(company, wholeYear).play(fromMs, fromMs + days * DAY_MS);
  },
  isCampaign ? 2 * HOUR_MS : HOUR_MS / 4,
);

afterAll(async () => {
  if (isCampaign)
    for (const { atMs, text } of company.messages)
      console.log(formatTime(atMs), text.replace(/\s*(?:```|\n)[`\s]*/g, ' | '));
  await company.close();
  company.clock.close();
});

it('reports all trouble within a day, calls nothing resolved too early, and is silent otherwise', () => {
  const { violations, troubleCount, quietWeeks } = judge(history);
  const work = `${history.attempts.size} runs on nodes, ${troubleCount} troubles`;
  if (isCampaign) console.log(`${days} days: ${work}, ${history.messages.length} messages, ${quietWeeks} quiet weeks`);
  expect(violations).toEqual([]);
  expect(isCampaign ? quietWeeks : troubleCount).toBeGreaterThan(0);
});

it.runIf(isCampaign)('sends at most eight messages about a five-minute job that fails for a weekend', () => {
  const sent = history.messages.filter(({ atMs }) => atMs >= brokenWeekend.fromMs && atMs < brokenWeekend.untilMs);
  expect(sent.filter(({ text }) => mentions(text, brokenWeekend.job))).not.toEqual([]);
  expect(sent.length).toBeLessThanOrEqual(8);
});

it('still counts the result of each daily backup at the end', async () => {
  const done = [...history.attempts]
    .filter(([work]) => work.startsWith('backup '))
    .map(([work, attempts]) => ({
      date: /\d{4}-\d\d-\d\d/.exec(work)?.[0],
      successes: attempts.filter(({ isDone }) => isDone).length,
      failures: attempts.filter(({ isDone }) => !isDone).length,
    }));
  const answer = await company.ask<{ days: { date: string; runs: Record<string, number> }[] }>(
    'GET',
    '/v1/jobs/backup/days',
  );
  const counted = answer.days.map(
    ({ date, runs: { succeeded = 0, repeated = 0, failed = 0, failed_again: again = 0 } }) => ({
      date,
      successes: succeeded + repeated,
      failures: failed + again,
    }),
  );
  expect(counted).toHaveLength(days);
  expect(counted).toEqual(expect.arrayContaining(done));
});
