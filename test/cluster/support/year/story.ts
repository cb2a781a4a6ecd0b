import type { Company } from './company.ts';
import { DAY_MS, monthEnds, SERVER, timeOf } from './jobs.ts';

type Action = (company: Company) => unknown;

/** Something that stays wrong until a message makes somebody repair it. */
export interface Incident {
  /** The name of a job, node, calendar or token. */
  readonly subject: string;
  readonly fromMs: number;
  readonly begin?: Action;
  readonly repair: Action;
  /** Earlier messages are overlooked, so the repair depends on a reminder. */
  readonly overlookedUntilMs?: number;
  /** Whether somebody acknowledges the problem before forgetting it. */
  readonly isAcknowledged?: boolean;
  /** When the repair is complete at the earliest, for example because a spare part must arrive. */
  readonly repairableFromMs?: number;
}

/** Something that happens regardless of messages. */
export interface StoryEvent {
  readonly atMs: number;
  readonly happen: Action;
}

export interface Story {
  readonly incidents: readonly Incident[];
  readonly events: readonly StoryEvent[];
}

const tokenEndMs = timeOf('11-20 12:00');

async function createApiToken(company: Company, name: string, endMs: number): Promise<void> {
  const body = { name, role: 'viewer', expires_at: new Date(endMs).toISOString() };
  const { token } = await company.ask<{ token: string }>('POST', '/v1/tokens', body);
  company.apiToken = token;
}

const setMonthEnds = (company: Company, months: number) =>
  company.ask('PUT', '/v1/calendars/month-ends', { days: monthEnds(months) });

export async function setUp(company: Company): Promise<void> {
  await setMonthEnds(company, 2);
  await createApiToken(company, 'dashboard', tokenEndMs);
  await company.createJobs();
}

const failure = (job: string, from: string, error: string, more: Partial<Incident> = {}): Incident => ({
  subject: job,
  fromMs: timeOf(from),
  begin: (company) => company.breakJob(job, 'fails', error),
  repair: (company) => company.repairJob(job, 'fails'),
  ...more,
});

const hang = (job: string, from: string): Incident => ({
  subject: job,
  fromMs: timeOf(from),
  begin: (company) => company.breakJob(job, 'hangs'),
  repair: async (company) => {
    company.repairJob(job, 'hangs');
    const running = await company.ask<{ id: string; job_name: string }[]>('GET', '/v1/busy');
    for (const { id } of running.filter(({ job_name }) => job_name === job))
      await company.ask('POST', `/v1/jobs/${job}/executions/${id}/stop`);
    company.hangingJobs.delete(job);
  },
});

const deadHost = (host: string, from: string, more: Partial<Incident>): Incident => ({
  subject: host,
  fromMs: timeOf(from),
  begin: (company) => company.kill(host),
  repair: (company) => company.boot(host),
  ...more,
});

const endDate = (subject: string, endMs: number, repair: Action): Incident => ({
  subject,
  fromMs: endMs - 30 * DAY_MS,
  repair,
});

/** From Friday night until people return on Monday. */
export const brokenWeekend = { job: 'sale-prices', fromMs: timeOf('01-12 22:00'), untilMs: timeOf('01-15 08:59') };

const incidents: readonly Incident[] = [
  failure('invoices', '01-02 09:30', 'error: the template is missing', { overlookedUntilMs: timeOf('01-04 00:00') }),
  hang('tax-return', '01-09 09:30'),
  failure(brokenWeekend.job, '01-12 21:58', 'error: the shop rejected the price list'),
  deadHost('web2', '01-15 19:30', { repairableFromMs: timeOf('01-18 12:00') }),
  endDate('month-ends', timeOf('02-28 00:00'), (company) => setMonthEnds(company, 9)),
  failure('orders-export', '01-30 01:00', 'error: too many connections'),
  failure('backup', '03-07 01:00', 'error: no space left on device', {
    overlookedUntilMs: timeOf('03-28 00:00'),
    isAcknowledged: true,
  }),
  hang('newsletter', '04-19 09:30'),
  failure('payroll', '05-31 12:30', 'error: the bank refused the file', { overlookedUntilMs: timeOf('06-15 00:00') }),
  deadHost('web1', '07-17 20:30', { overlookedUntilMs: timeOf('07-28 00:00') }),
  deadHost('web2', '08-14 03:30', {
    repairableFromMs: timeOf('08-24 12:00'),
    repair: async (company) => {
      await company.ask('DELETE', '/v1/members/web2');
      company.removedAtMs.set('web2', company.clock.nowMs);
    },
  }),
  endDate('month-ends', timeOf('09-30 00:00'), (company) => setMonthEnds(company, 24)),
  endDate('dashboard', tokenEndMs, async (company) => {
    await createApiToken(company, 'wallboard', tokenEndMs + 365 * DAY_MS);
    await company.ask('DELETE', '/v1/tokens/dashboard');
  }),
  failure('year-archive', '12-07 12:30', 'error: the tape is write-protected', {
    overlookedUntilMs: timeOf('12-11 00:00'),
  }),
];

export const chatOutage = { fromMs: timeOf('02-13 20:00'), untilMs: timeOf('02-15 03:00') };

const at = (time: string, happen: Action): StoryEvent => ({ atMs: timeOf(time), happen });

const events: readonly StoryEvent[] = [
  // A reboot of three minutes across a monthly due time.
  at('01-03 05:59', (company) => company.node(SERVER).stop()),
  at('01-03 06:02', (company) => company.boot(SERVER)),
  // One backup fails while the only chat is down. The next one succeeds before the chat is back.
  { atMs: chatOutage.fromMs, happen: (company) => Object.assign(company, { isChatDown: true }) },
  at('02-14 01:00', (company) => company.breakJob('backup', 'fails', 'error: the share is not mounted')),
  at('02-14 03:00', (company) => company.repairJob('backup', 'fails')),
  { atMs: chatOutage.untilMs, happen: (company) => Object.assign(company, { isChatDown: false }) },
  // A power cut that lasts a night.
  at('04-02 23:10', (company) => company.kill(SERVER)),
  at('04-03 08:20', (company) => company.boot(SERVER)),
  // A restart while the payroll is still owed.
  at('06-06 20:10', (company) => company.node(SERVER).stop()),
  at('06-06 20:12', (company) => company.boot(SERVER)),
];

export const wholeYear: Story = { incidents, events };

/** Trouble that nobody repairs. None of these jobs is due again on the last two days of February. */
export const neglectedFebruary: Story = {
  incidents: [],
  events: [
    at('01-27 00:10', (company) => setMonthEnds(company, 24)),
    ...['newsletter', 'invoices', 'pay-rent', 'ledger'].map((job) =>
      at('01-27 00:10', (company) => company.breakJob(job, 'fails', `error: ${job} is broken`)),
    ),
    at('02-05 12:30', (company) => company.kill('web2')),
  ],
};
