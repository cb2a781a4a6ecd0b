import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { limits } from '../../../../../actors/api/server/services.ts';
import { wallMs } from '../../../../../src/common/units.ts';
import { tableKey } from '../../../../../src/state/machine/keys.ts';
import { rowOf } from '../../../../../src/state/machine/tables.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
});

const send = (method: string, path: string, body?: unknown): [status: number, body: unknown] => {
  const answer = api.send(method, path, body === undefined ? {} : { body: JSON.stringify(body) });
  return [answer.status, JSON.parse(textOf(answer))];
};
const set = (days: unknown, name = 'holidays'): [number, unknown] => send('PUT', `/v1/calendars/${name}`, { days });
const job = (fields: object): [number, unknown] =>
  send('POST', '/v1/jobs', {
    name: 'a',
    schedule: '0 0 9 * * *',
    executor: 'shell',
    executor_config: { command: 'date' },
    ...fields,
  });
const nextOf = (name: string): unknown => (send('GET', `/v1/jobs/${name}`)[1] as { next: unknown }).next;

describe('calendars', () => {
  it('are set, listed in order, and deleted', () => {
    expect(set({ '2026-12-26': '', '2026-12-25': 'Christmas Day' })).toEqual([
      200,
      { name: 'holidays', days: { '2026-12-25': 'Christmas Day', '2026-12-26': '' }, jobs: 0 },
    ]);
    expect(set(['2027-01-01'], 'another')[0]).toBe(200);
    expect(send('GET', '/v1/calendars')[1]).toMatchObject([{ name: 'another' }, { name: 'holidays' }]);
    expect(send('DELETE', '/v1/calendars/another')[0]).toBe(200);
    expect(send('DELETE', '/v1/calendars/another')).toMatchObject([404, { code: 'calendar_not_found' }]);
  });

  it.each([
    [{ '2026-02-30': '' }, '"2026-02-30" is not a valid date such as "2026-12-25"'],
    [['25.12.2026'], '"25.12.2026" is not a valid date such as "2026-12-25"'],
    ['2026-12-25', 'days must be an object such as {"2026-12-25":"Christmas Day"}, or a list such as ["2026-12-25"]'],
  ])('are rejected with the days %j', (days, message) => {
    expect(set(days)).toMatchObject([400, { code: 'calendar_invalid', message }]);
  });

  it('existing calendars can still be changed when the maximum number of calendars is reached', () => {
    const names = Array.from({ length: limits.recordsPerTable }, (_, count) => `c${count}`);
    const writes = names.map((name) => ({
      key: tableKey('calendars', name),
      value: rowOf('calendars').encode({ name, days: {} }),
    }));
    api.state.store.commit(writes, () => undefined);
    api.state.store.settle();
    expect(set(['2026-12-25'])).toMatchObject([422, { code: 'limit_reached' }]);
    expect(set(['2026-12-25'], 'c0')[0]).toBe(200);
  });

  it("change the next run of the jobs that use them, and can't be deleted while in use", () => {
    set(['2026-11-22']);
    job({ calendars: { except: ['holidays'] } });
    // The current time is 21 November 2026, shortly after 07:00 UTC.
    expect(nextOf('a')).toBe('2026-11-21T09:00:00Z');
    expect(set(['2026-11-21', '2026-11-22'])).toMatchObject([200, { jobs: 1 }]);
    expect(nextOf('a')).toBe('2026-11-23T09:00:00Z');
    expect(send('DELETE', '/v1/calendars/holidays')).toMatchObject([409, { code: 'calendar_in_use' }]);
    expect(send('GET', '/v1/calendars')[1]).toHaveLength(1);
    job({ calendars: null });
    expect(send('DELETE', '/v1/calendars/holidays')[0]).toBe(200);
  });

  it('calendars that were changed by a restore only apply to later due times, so that no job runs late for an excluded day', () => {
    set([]);
    job({ calendars: { except: ['holidays'] } });
    const { body } = api.send('GET', '/v1/backup');
    set(['2026-11-21']);
    api.state.nowMs = wallMs(Date.UTC(2026, 10, 21, 9, 0, 30));
    const restore = (): void => expect(api.send('POST', '/v1/restore', { body }).status).toBe(200);
    restore();
    const restoredAtMs = api.state.nowMs;
    expect(send('GET', '/v1/calendars')[1]).toMatchObject([{ days: {} }]);
    expect(nextOf('a')).toBe('2026-11-22T09:00:00Z');
    expect(api.state.job('a').effectiveFromMs).toBe(restoredAtMs);
    api.state.nowMs = wallMs(restoredAtMs + 1_000);
    restore();
    expect(api.state.job('a').effectiveFromMs).toBe(restoredAtMs);
  });

  it('are named in the schedule preview as the reason for omitted times', () => {
    set(['2027-03-27']);
    job({ schedule: '0 30 2 * * *', timezone: 'Europe/Berlin', calendars: { except: ['holidays'] } });
    const holiday = {
      time: '2027-03-27T02:30:00+01:00',
      why: 'calendar holidays',
      by: 'calendar',
      calendar: 'holidays',
    };
    const expected = {
      next: ['2027-03-26T02:30:00+01:00', '2027-03-29T02:30:00+02:00'],
      left_out: [
        holiday,
        { time: '2027-03-28T03:00:00+02:00', why: 'skipped by daylight saving time', by: 'clock_change' },
      ],
    };
    const from = 'n=2&from=2027-03-25T12:00:00Z';
    expect(send('GET', `/v1/schedule/preview?name=a&${from}`)).toEqual([200, expected]);
    const spelled = 'spec=0+30+2+*+*+*&tz=Europe/Berlin&except=holidays';
    expect(send('GET', `/v1/schedule/preview?${spelled}&${from}`)).toEqual([200, expected]);
    const ended = send(
      'GET',
      `/v1/schedule/preview?${spelled}&${from}&starts_at=2027-03-27T00:00:00Z&expires_at=2027-03-28T00:00:00Z`,
    );
    expect(ended[1]).toEqual({ next: [], left_out: [holiday] });
  });
});

describe('calendar files', () => {
  let http: HttpApi;
  beforeEach(async () => {
    http = await HttpApi.start();
  });
  afterEach(() => http.close());

  const holiday = ['BEGIN:VCALENDAR', 'BEGIN:VEVENT', 'DTSTART;VALUE=DATE:20270101', 'SUMMARY:New Year', 'END:VEVENT'];
  const mothersDay = ['BEGIN:VEVENT', 'DTSTART;VALUE=DATE:20270509', "SUMMARY:Mother's Day", 'DESCRIPTION:Observance'];
  const file = [...holiday, ...mothersDay, 'END:VEVENT', 'END:VCALENDAR', ''].join('\r\n');

  async function read(body: string | FormData, query = ''): Promise<unknown> {
    const answer = await fetch(`${http.url}/v1/calendar-files${query}`, { method: 'POST', body });
    return [answer.status, await answer.json()];
  }

  it('calendar files are converted to a list of days, without storing a calendar', async () => {
    const [days, notes] = [{ '2027-01-01': 'New Year' }, expect.any(Array)];
    expect(await read(file)).toEqual([200, { days, observances: ["Mother's Day"], notes }]);
    const all = { days: { ...days, '2027-05-09': "Mother's Day" }, observances: [], notes };
    expect(await read(file, '?observances')).toEqual([200, all]);
    const form = new FormData();
    form.set('file', new Blob([file]), 'holidays.ics');
    expect(await read(form)).toEqual([200, { days, observances: ["Mother's Day"], notes }]);
    expect(http.harness.state.reader.list('calendars')).toEqual([]);
  });

  it.each([
    ['', 'the file is empty'],
    ['- 25.12.2026\n', '"25.12.2026" is not a valid date such as "2026-12-25"'],
    ['BEGIN:VCALENDAR\nEND:VCALENDAR\n', 'the file contains no days'],
    [file.slice(0, 100), 'the file may be truncated'],
  ])('are rejected if they are invalid: %j', async (text, message) => {
    const error = { code: 'calendar_file_invalid', message: expect.stringContaining(message) };
    expect(await read(text)).toMatchObject([400, error]);
  });
});
