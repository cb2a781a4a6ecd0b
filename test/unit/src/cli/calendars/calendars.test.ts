import { afterEach, beforeEach, expect, it } from 'vitest';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

const set = (input: string) => api.cli(['calendars', 'set', 'holidays', '-'], undefined, undefined, input);
const daysNow = () => api.harness.state.reader.get('calendars', 'holidays')?.days;

const events = [
  ['DTSTART;VALUE=DATE:20261224', 'DTEND;VALUE=DATE:20261227', 'SUMMARY:Christmas, all of it'],
  ['DTSTART;VALUE=DATE:19780101', 'RRULE:FREQ=YEARLY', 'SUMMARY:New Year'],
  ['DTSTART:20261231T230000Z', 'DTEND:20270101T010000Z', 'SUMMARY:Party'],
  ['DTSTART;VALUE=DATE:20260401', 'STATUS:CANCELLED', 'SUMMARY:A joke'],
];

it('carillon calendars reads the days of an iCalendar file, lists them and removes them', async () => {
  const blocks = events.map((lines) => ['BEGIN:VEVENT', ...lines, 'END:VEVENT'].join('\r\n'));
  const text = ['BEGIN:VCALENDAR', 'VERSION:2.0', ...blocks, 'END:VCALENDAR', ''].join('\r\n');
  expect((await set(text)).out).toBe('The calendar holidays now has 8 days\n');
  // The test's clock starts in 1970, and recurring events are imported for ten years.
  expect(daysNow()).toEqual({
    '1978-01-01': 'New Year',
    '1979-01-01': 'New Year',
    '1980-01-01': 'New Year',
    '2026-12-24': 'Christmas, all of it',
    '2026-12-25': 'Christmas, all of it',
    '2026-12-26': 'Christmas, all of it',
    '2026-12-31': 'Party',
    '2027-01-01': 'Party',
  });
  expect((await api.cli(['calendars', 'list'])).out).toMatch(/^holidays +8 +1978-01-01 New Year +0$/m);
  expect((await api.cli(['calendars', 'remove', 'holidays'])).out).toBe('Deleted the calendar holidays\n');
  expect(daysNow()).toBeUndefined();
});

it.each([
  ['- 2026-12-25\n- 2026-12-26\n', { '2026-12-25': '', '2026-12-26': '' }],
  ['2026-12-25: Christmas Day\n', { '2026-12-25': 'Christmas Day' }],
  ['{"days": ["2026-12-25"]}', { '2026-12-25': '' }],
])('carillon calendars set accepts %j', async (text, days) => {
  expect((await set(text)).exitCode).toBe(0);
  expect(daysNow()).toEqual(days);
});

it('carillon calendars set names what it does not import', async () => {
  expect((await set('{days: [2026-12-25], weekends: true}')).error).toMatch(/^weekends is not imported/);
});

it.each([
  ['Christmas', 'expected an iCalendar file or a list of dates'],
  ['- 25.12.2026\n', '"25.12.2026" is not a valid date such as "2026-12-25"'],
])('carillon calendars set refuses %j', async (text, sentence) => {
  const { exitCode, error } = await set(text);
  expect([exitCode === 0, error]).toEqual([false, expect.stringContaining(sentence)]);
  expect(daysNow()).toBeUndefined();
});

it.each(['[]', '{}', 'days: []\n'])(
  'carillon calendars set removes all days if the list is empty: %j',
  async (text) => {
    await set('- 2026-12-25\n');
    expect(await set(text)).toMatchObject({ exitCode: 0, out: 'The calendar holidays now has 0 days\n' });
    expect(daysNow()).toEqual({});
  },
);

it('carillon calendars set keeps the stored days if the file is empty, or an iCalendar file without days', async () => {
  await set('- 2026-12-25\n');
  const cancelled = ['BEGIN:VCALENDAR', 'BEGIN:VEVENT', 'DTSTART:20261224', 'STATUS:CANCELLED', 'END:VEVENT'];
  for (const text of ['', '\n', [...cancelled, 'END:VCALENDAR'].join('\n')]) {
    const { exitCode, error } = await set(text);
    expect([exitCode === 0, error]).toEqual([false, expect.stringContaining('the calendar holidays was not changed')]);
  }
  expect(daysNow()).toEqual({ '2026-12-25': '' });
});

it('the CLI and the API warn about a calendar that ends within 60 days', async () => {
  const warning = (date: string) => `the calendar holidays ends on ${date}: write its days and later ones into a file`;
  // The CLI's clock is at the start of 1970.
  expect((await set('- 1970-03-02\n- 1970-01-05\n')).error).toContain(warning('1970-03-02'));
  expect((await api.cli(['calendars', 'list'])).error).toContain(warning('1970-03-02'));
  expect((await set('- 1970-03-03\n')).error).toBe('');
  // The server's clock is in November 2026.
  const put = (date: string) =>
    api.harness.send('PUT', '/v1/calendars/holidays', { body: JSON.stringify({ days: [date] }) }).headers;
  expect(put('2027-01-20')).toContainEqual(['Carillon-Warning', expect.stringContaining(warning('2027-01-20'))]);
  const job = { name: 'a', schedule: '@daily', executor: 'shell', executor_config: { command: 'date' } };
  const body = JSON.stringify({ ...job, calendars: { except: ['holidays'] } });
  const { headers } = api.harness.send('POST', '/v1/jobs', { body });
  expect(headers).toContainEqual(['Carillon-Warning', expect.stringContaining(warning('2027-01-20'))]);
  expect(put('2027-01-21').some(([name]) => name === 'Carillon-Warning')).toBe(false);
});

it("carillon jobs apply warns about calendars that end soon or don't exist", async () => {
  await set('- 2026-11-25\n');
  const job = (name: string) =>
    `{name: ${name}, schedule: "0 0 9 * * *", executor: shell, executor_config: {command: date}, calendars: {only: [${name}]}}`;
  const applied = await api.cli(['jobs', 'apply', '-f', '-', '--yes'], undefined, undefined, job('holidays'));
  expect(applied.error).toContain('Warning: job holidays: the calendar holidays ends on 2026-11-25');
  expect(applied.error).not.toContain('no future run times');
  const unknown = await api.cli(['jobs', 'apply', '-f', '-', '--yes'], undefined, undefined, job('nothing'));
  expect(unknown.error).toContain('the calendar nothing does not exist');
});
