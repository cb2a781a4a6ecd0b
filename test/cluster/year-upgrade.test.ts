import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { SkippingClock } from '../support/processes/skipping-clock.ts';
import { waitUntil } from '../support/wait-until.ts';
import { Company } from './support/year/company.ts';
import { DAY_MS, HOUR_MS, timeOf } from './support/year/jobs.ts';
import { Player } from './support/year/play.ts';
import { neglectedFebruary, setUp } from './support/year/story.ts';

/** `npm run campaign year -- --upgrade` sets this to a built clone of the previous release. */
const { YEAR_CLONE: previous = '' } = process.env;

it.runIf(previous !== '')(
  'an upgrade after a month of neglected trouble keeps the problems, and tells nobody again',
  { timeout: HOUR_MS },
  async () => {
    const fromMs = timeOf('01-27 00:00');
    const upgradeMs = timeOf('02-27 10:30');
    const company = new Company(await SkippingClock.start(fromMs - HOUR_MS));
    onTestFinished(async () => {
      await company.close();
      company.clock.close();
    });
    await company.start(previous);
    await setUp(company);
    const problemTitles = async (): Promise<readonly string[]> => {
      const { causes } = await company.ask<{ causes: { title: string }[] }>('GET', '/v1/problems');
      return causes.map(({ title }) => title);
    };
    const happen = async (): Promise<void> => {
      await company.upgrade(path.resolve(import.meta.dirname, '../..'));
      await waitUntil(async () => (await problemTitles()).length > 0, { what: 'the problems are listed' });
    };
    const upgrade = { atMs: upgradeMs, happen };
    const story = { ...neglectedFebruary, events: [...neglectedFebruary.events, upgrade] };
    const { messages } = await new Player(company, story).play(fromMs, upgradeMs + DAY_MS);
    const before = messages.filter(({ atMs }) => atMs < upgradeMs).map(({ text }) => text);
    const after = messages.filter(({ atMs }) => atMs >= upgradeMs).map(({ text }) => text);
    for (const trouble of ['invoices', 'web2 is down']) expect(before.join('\n')).toContain(trouble);
    expect(after).toEqual([]);
    expect(await problemTitles()).toEqual(['error: newsletter is broken', 'Node web2 is down']);
  },
);
