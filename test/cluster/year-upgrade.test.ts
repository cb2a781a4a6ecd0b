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
  'an upgrade after a month of neglected trouble sends one message',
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
    const happen = async (): Promise<void> => {
      await company.upgrade(path.resolve(import.meta.dirname, '../..'));
      // A new leader looks for dead hosts after five seconds, and writes the summary after a minute. A skip would mix this up.
      const isListed = async () => (await company.ask<{ nodes: unknown[] }>('GET', '/v1/problems')).nodes.length > 0;
      await waitUntil(isListed, { what: 'the dead host is a problem' });
    };
    const upgrade = { atMs: upgradeMs, happen };
    const story = { ...neglectedFebruary, events: [...neglectedFebruary.events, upgrade] };
    const { messages } = await new Player(company, story).play(fromMs, upgradeMs + DAY_MS);
    const texts = messages.filter(({ atMs }) => atMs >= upgradeMs).map(({ text }) => text);
    console.log(texts.join('\n'));
    expect(texts).toHaveLength(1);
    for (const name of ['invoices and 3 more', 'web2 is down (since 12:30 on Mon 5 February)'])
      expect(texts[0]).toContain(name);
  },
);
