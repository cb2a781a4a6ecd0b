import { describe, expect, it } from 'vitest';
import { type CalendarFileOptions, readCalendarFile } from '../../../../../src/importers/calendars/calendar-file.ts';
import { calendarTextOf } from '../../../../../src/importers/calendars/calendar-text.ts';
import { readEventDays } from '../../../../../src/importers/calendars/event-days.ts';
import { IntlZones } from '../../../../../src/schedule/time-zones.ts';

const nowMs = Date.parse('2026-12-22T15:00:00Z');
const read = (text: string, options: Partial<CalendarFileOptions> = {}) =>
  readCalendarFile(text, { nowMs, zone: null, observances: false, ...options });
const datesIn = async (text: string, options?: Partial<CalendarFileOptions>) =>
  Object.keys((await read(text, options)).days);

const calendarOf = (...lines: string[]): string =>
  ['BEGIN:VCALENDAR', 'VERSION:2.0', ...lines, 'END:VCALENDAR', ''].join('\r\n');
const event = (...lines: string[]): string => ['BEGIN:VEVENT', 'SUMMARY:Bell day', ...lines, 'END:VEVENT'].join('\r\n');
const yearly = ['UID:a', 'DTSTART;VALUE=DATE:20270402', 'RRULE:FREQ=YEARLY;COUNT=3'];

describe('occurrences of a recurring iCalendar event', () => {
  it.each([
    ['a day', ['RECURRENCE-ID;VALUE=DATE:20280402', 'DTSTART;VALUE=DATE:20280326'], '2028-03-26'],
    ['a day without VALUE=DATE', ['RECURRENCE-ID:20280402', 'DTSTART:20280326'], '2028-03-26'],
    ['midnight in UTC', ['RECURRENCE-ID:20280402T000000Z', 'DTSTART;VALUE=DATE:20280326'], '2028-03-26'],
  ])('can be moved by a RECURRENCE-ID with %s', async (_, lines, moved) => {
    const text = calendarOf(event(...yearly), event('UID:a', ...lines));
    expect(await datesIn(text)).toEqual(['2027-04-02', moved, '2029-04-02']);
  });

  it('an occurrence with a time can be moved by a RECURRENCE-ID in UTC', async () => {
    const text = calendarOf(
      event('UID:a', 'DTSTART;TZID=Europe/Berlin:20270402T003000', 'RRULE:FREQ=WEEKLY;COUNT=2'),
      event('UID:a', 'RECURRENCE-ID:20270408T223000Z', 'DTSTART;TZID=Europe/Berlin:20270410T100000'),
    );
    expect(await datesIn(text)).toEqual(['2027-04-02', '2027-04-10']);
  });

  it('an occurrence can be moved by an event in another VCALENDAR of the file', async () => {
    const moved = event('UID:a', 'RECURRENCE-ID;VALUE=DATE:20270402', 'DTSTART;VALUE=DATE:20270326');
    expect(await datesIn(calendarOf(moved) + calendarOf(event(...yearly)))).toEqual([
      '2027-03-26',
      '2028-04-02',
      '2029-04-02',
    ]);
  });

  it('an occurrence can be moved together with all later ones', async () => {
    const moved = event(
      'UID:a',
      'RECURRENCE-ID;RANGE=THISANDFUTURE;VALUE=DATE:20280402',
      'DTSTART;VALUE=DATE:20280403',
    );
    expect(await datesIn(calendarOf(event(...yearly), moved))).toEqual(['2027-04-02', '2028-04-03', '2029-04-03']);
  });

  it('an occurrence of a recurring event can be cancelled', async () => {
    const cancelled = ['UID:a', 'RECURRENCE-ID;VALUE=DATE:20280402', 'DTSTART;VALUE=DATE:20280402', 'STATUS:CANCELLED'];
    expect(await datesIn(calendarOf(event(...yearly), event(...cancelled)))).toEqual(['2027-04-02', '2029-04-02']);
  });

  it('an occurrence can be excluded by an EXDATE that also contains duplicates and unrelated dates', async () => {
    const text = calendarOf(event(...yearly, 'EXDATE;VALUE=DATE:20270402,20270402,20270505,20280402'));
    expect(await datesIn(text)).toEqual(['2029-04-02']);
  });

  it('a changed occurrence is read even if the file lacks the recurring event, as in an invitation to a single meeting', async () => {
    const single = event('UID:a', 'RECURRENCE-ID;VALUE=DATE:20280402', 'DTSTART;VALUE=DATE:20280326');
    expect(await datesIn(calendarOf(single))).toEqual(['2028-03-26']);
  });

  it('the occurrences of an event with RDATE include its start', async () => {
    const days = event(
      'DTSTART;VALUE=DATE:20270402',
      'RDATE;VALUE=DATE:20270502,20270602',
      'EXDATE;VALUE=DATE:20270602',
    );
    expect(await datesIn(calendarOf(days))).toEqual(['2027-04-02', '2027-05-02']);
    const periods = event('DTSTART:20270402T100000', 'RDATE;VALUE=PERIOD:20270502T100000/P1D,20270602T100000/PT1H');
    expect(await datesIn(calendarOf(periods))).toEqual(['2027-04-02', '2027-05-02', '2027-05-03', '2027-06-02']);
  });

  it('a yearly event on 29 February only has occurrences in leap years', async () => {
    const text = calendarOf(event('DTSTART;VALUE=DATE:20240229', 'RRULE:FREQ=YEARLY;UNTIL=20330101'));
    expect(await datesIn(text)).toEqual(['2024-02-29', '2028-02-29', '2032-02-29']);
  });

  it('a recurring event is limited to its latest 5,000 occurrences', async () => {
    const series = event('DTSTART;VALUE=DATE:20000103', 'RRULE:FREQ=DAILY');
    const days = await datesIn(calendarOf(series));
    expect([days.length, days.at(-1)]).toEqual([5_000, '2036-12-31']);
  });
});

describe('days in an iCalendar file', () => {
  it('days are read from every VCALENDAR in the file', async () => {
    const text = [5, 6, 7].map((day) => calendarOf(event(`UID:${day}`, `DTSTART;VALUE=DATE:2027040${day}`))).join('');
    expect(await datesIn(text)).toEqual(['2027-04-05', '2027-04-06', '2027-04-07']);
  });

  it("days in an iCalendar file don't need VALUE=DATE", async () => {
    expect(await datesIn(calendarOf(event('DTSTART:20270402', 'DTEND:20270404')))).toEqual([
      '2027-04-02',
      '2027-04-03',
    ]);
  });

  const freeze = event('DTSTART:20270402T020000Z', 'DTEND:20270402T040000Z');

  it.each([
    ['the time zone of the calendar', calendarOf('X-WR-TIMEZONE:America/Los_Angeles', freeze), ['2027-04-01']],
    ['UTC if no time zone is set', calendarOf(freeze), ['2027-04-02']],
    [
      'the time zone of the calendar for a time in another time zone',
      calendarOf('X-WR-TIMEZONE:America/Los_Angeles', event('DTSTART;TZID=America/New_York:20270402T010000')),
      ['2027-04-01'],
    ],
    [
      'the time zone of the event if that of the calendar is UTC',
      calendarOf('X-WR-TIMEZONE:UTC', event('DTSTART;TZID=Europe/Berlin:20270402T003000')),
      ['2027-04-02'],
    ],
    [
      'the whole day if daylight saving time ends on it',
      calendarOf(event('DTSTART;TZID=Europe/Berlin:20271031T000000', 'DTEND;TZID=Europe/Berlin:20271101T000000')),
      ['2027-10-31'],
    ],
  ])('of events with a time use %s', async (_, text, expected) => {
    expect(await datesIn(text)).toEqual(expected);
  });

  it('the day of an event with a time depends on the requested time zone', async () => {
    const tokyo = new IntlZones('UTC').find('Asia/Tokyo');
    const zone = tokyo.ok ? tokyo.zone : null;
    const late = event('DTSTART:20270402T200000Z', 'DTEND:20270402T210000Z');
    expect(await datesIn(calendarOf('X-WR-TIMEZONE:America/Los_Angeles', late), { zone })).toEqual(['2027-04-03']);
  });

  const outlook = 'X-MICROSOFT-CDO-ALLDAYEVENT:TRUE';
  const [from, to] = ['DTSTART:20271224T230000Z', 'DTEND:20271225T230000Z'];
  const christmas = ['2027-12-25'];

  it.each([
    ['Outlook in Berlin', [from, to, outlook], christmas],
    ['Outlook in New York', ['DTSTART:20271225T050000Z', 'DTEND:20271226T050000Z', outlook], christmas],
    ['Outlook in Auckland', ['DTSTART:20271224T110000Z', 'DTEND:20271225T110000Z', outlook], christmas],
    ['Outlook in Honolulu', ['DTSTART:20271225T100000Z', 'DTEND:20271226T100000Z', outlook], christmas],
    ['Outlook.com', [from, to, 'X-MICROSOFT-MSNCALENDAR-ALLDAYEVENT:TRUE'], christmas],
    ['Funambol, until 23:59', [from, 'DTEND:20271225T225900Z', 'X-FUNAMBOL-ALLDAY:1'], christmas],
    ['a program that writes no mark', [from, to], christmas],
    ['a program that writes the duration', [from, 'DURATION:P1D'], christmas],
    ['a program that writes no end', [from, outlook], christmas],
    ['Outlook, over two days', [from, 'DTEND:20271226T230000Z', outlook], ['2027-12-25', '2027-12-26']],
    ['Outlook, over a clock change', ['DTSTART:20271030T220000Z', 'DTEND:20271031T230000Z', outlook], ['2027-10-31']],
    [
      'Outlook, each year except 2028',
      [from, to, outlook, 'RRULE:FREQ=YEARLY;COUNT=3', 'EXDATE;VALUE=DATE:20281225'],
      ['2027-12-25', '2029-12-25'],
    ],
    [
      'Apple with a time zone',
      ['DTSTART;TZID=Europe/Berlin:20271225T000000', 'DTEND;TZID=Europe/Berlin:20271226T000000'],
      christmas,
    ],
    ['a day from noon to noon', ['DTSTART:20271224T120000Z', 'DTEND:20271225T120000Z'], ['2027-12-24', '2027-12-25']],
  ])('an all-day event with times begins at local midnight: %s', async (_, lines, expected) => {
    expect(await datesIn(calendarOf(event(...lines)))).toEqual(expected);
  });

  it.each([
    ['Europe/Berlin', [from, to], christmas],
    ['America/New_York', [from, to, outlook], christmas],
    ['America/New_York', ['DTSTART;TZID=Europe/Berlin:20271225T000000', 'DURATION:P1D'], christmas],
    ['America/New_York', ['DTSTART:20271225T000000Z', 'DTEND:20271226T000000Z'], christmas],
    ['America/New_York', [from, to], ['2027-12-24', '2027-12-25']],
  ])('in a calendar for %s, the event %j is on the expected days', async (name, lines, expected) => {
    const found = new IntlZones('UTC').find(name);
    const zone = found.ok ? found.zone : null;
    expect(await datesIn(calendarOf(`X-WR-TIMEZONE:${name}`, event(...lines)))).toEqual(expected);
    expect(await datesIn(calendarOf(event(...lines)), { zone })).toEqual(expected);
  });

  it('days are read from a file even if it contains invalid, empty and folded lines', async () => {
    const text = calendarOf(event('DESCRIPTION:a note', 'of two lines', '', 'DTSTART;VAL', ' UE=DATE:20270402  '));
    expect(await datesIn(text)).toEqual(['2027-04-02']);
  });
});

it.each([
  ['Observance\\nTo hide observances\\, go to Google Calendar Settings', 'a'],
  ['Observance', 'a'],
  ['Gedenktag\\nRufe die Google Kalender-Einstellungen auf', '20270509_hl0fhke7535uknuu39hlvkigjc@google.com'],
])('an observance described as %j is omitted unless requested', async (description, uid) => {
  const text = calendarOf(
    event('UID:b', 'DTSTART;VALUE=DATE:20270501', 'DESCRIPTION:Public holiday'),
    event('UID:c@google.com', 'DTSTART;VALUE=DATE:20270502', 'DESCRIPTION:Release\\nJoin with Google Meet'),
    event(`UID:${uid}`, 'DTSTART;VALUE=DATE:20270509', `DESCRIPTION:${description}`),
  );
  expect(await read(text)).toEqual({
    days: { '2027-05-01': 'Bell day', '2027-05-02': 'Bell day' },
    observances: ['Bell day'],
    notes: [expect.stringMatching(/^Left out: VERSION /)],
  });
  expect(await datesIn(text, { observances: true })).toEqual(['2027-05-01', '2027-05-02', '2027-05-09']);
});

describe('the other contents of a calendar file', () => {
  const start = 'DTSTART;VALUE=DATE:20270402';

  it('are listed as harmless, or reported', async () => {
    const text = calendarOf(
      event(start, start, 'DTSTAMP:20260101T000000Z', 'SUMMARY;LANGUAGE=de:Glockentag', 'X-SHIFT:2'),
      event('DTSTART;TZID=Mars/Base;X-NOTE=a:20270403T100000', 'STATUS;X-UNTIL=2028:CONFIRMED'),
      'BEGIN:VTODO\r\nDUE:20270404T100000\r\nEND:VTODO',
    );
    expect(await read(text)).toMatchObject({
      days: { '2027-04-02': 'Bell day', '2027-04-03': 'Bell day' },
      notes: [
        expect.stringMatching(/^VTODO is not imported/),
        expect.stringMatching(/^X-SHIFT is not imported/),
        expect.stringMatching(/^DTSTART.X-NOTE is not imported/),
        expect.stringMatching(/^the time zone "Mars\/Base" is unknown/),
        expect.stringMatching(/^STATUS.X-UNTIL is not imported/),
        'Left out: VERSION, DTSTAMP (no effect on the days)',
        'Left out: SUMMARY (only the first one is used)',
      ],
    });
  });

  it.each([
    ['EXRULE', calendarOf(event(start, 'RRULE:FREQ=DAILY;COUNT=9', 'EXRULE:FREQ=WEEKLY'))],
    ['RRULE.RSCALE', calendarOf(event(start, 'RRULE:RSCALE=CHINESE;FREQ=YEARLY'))],
    ['X-MICROSOFT-RRULE', calendarOf(event(start, 'X-MICROSOFT-RRULE:FREQ=YEARLY'))],
    ['EXDATE.RANGE', calendarOf(event(start, 'RRULE:FREQ=YEARLY', 'EXDATE;RANGE=THISANDFUTURE:20290402'))],
    ['several values for DTSTART', calendarOf(event(start, 'DTSTART;VALUE=DATE:20270403'))],
    ['CALSCALE', calendarOf('CALSCALE:HEBREW', event(start))],
    ['VEVENT', `${calendarOf(event(start))}${event(start)}\r\n`],
    ['two dates', '2026-12-24,2026-12-26,Christmas\n'],
  ])('are refused if they may change the days: %s', async (reason, text) => {
    await expect(read(text)).rejects.toMatchObject({ name: 'InputError', message: expect.stringContaining(reason) });
  });

  it('can cancel all of its events', async () => {
    expect(await datesIn(calendarOf('METHOD:CANCEL', event(start)))).toEqual([]);
  });

  it.each([
    ['days: [2026-12-25]\nexcept: [2026-12-25]', /^except is not imported/],
    ['Holidays\n2026-12-25\n', /^Left out: heading/],
  ])('are also named in the list %j', async (text, note) => {
    expect((await read(text)).notes).toEqual([expect.stringMatching(note)]);
  });
});

describe('an error in an iCalendar file names the event', () => {
  const day = event('UID:a', 'DTSTART;VALUE=DATE:20270402');
  const whole = calendarOf(day, day.replace('Bell day', 'Other day'));
  const start = 'DTSTART;VALUE=DATE:20270402';

  it.each([
    [
      'that is truncated',
      whole.slice(0, whole.lastIndexOf('END:VEVENT')),
      'the event "Other day" of 2027-04-02 has no END line: the file may be truncated',
    ],
    [
      'that is the last one in a truncated file',
      whole.slice(0, -16),
      'it ends after the event "Other day" of 2027-04-02: the file may be truncated',
    ],
    [
      'with an invalid recurrence rule',
      calendarOf(day, event(start, 'RRULE:FREQ=YEARLY;BYMONTH=16')),
      'the event "Bell day" of 2027-04-02 can\'t be read: BYMONTH: invalid value "16"',
    ],
    ['with an incomplete recurrence rule', calendarOf(event(start, 'RRULE:BYDAY=MO')), 'RRULE:BYDAY=MO is incomplete'],
    [
      'that repeats every minute',
      calendarOf(event('DTSTART:20270402T100000', 'RRULE:FREQ=MINUTELY')),
      'has too many occurrences for a calendar',
    ],
    ['without a start date', calendarOf(event('UID:a')), 'the event "Bell day" can\'t be read: it has no DTSTART'],
    ['with a month 13', calendarOf(event('DTSTART;VALUE=DATE:20271302')), 'DTSTART has no valid date'],
    ['with an invalid start date', calendarOf(event('DTSTART:soon')), 'the event "Bell day" can\'t be read'],
  ])('%s', async (_, text, sentence) => {
    const error = await read(text).catch((reason: unknown) => reason);
    expect(error).toMatchObject({ name: 'InputError', message: expect.stringContaining(sentence) });
  });

  it('an error names the event whose recurrence rule never matches a date', async () => {
    const text = calendarOf(event(start, 'RRULE:FREQ=DAILY;BYMONTHDAY=-1;BYMONTH=2;BYDAY=2MO'));
    const options = { nowMs, zone: null, observances: false, expansionMs: 50 };
    await expect(readEventDays(text, options)).rejects.toThrow('BYDAY=2MO takes too long to expand');
  });
});

describe('a list of dates', () => {
  it.each([
    ['a text', '2026-12-25\n2026-12-26\n', { '2026-12-25': '', '2026-12-26': '' }],
    ['plain text with labels', '# ours\n\n2026-12-25 Christmas Day\r\n', { '2026-12-25': 'Christmas Day' }],
    ['a spreadsheet', 'Date;Name;\n2026-12-25;"Christmas Day";\n', { '2026-12-25': 'Christmas Day' }],
    [
      'a spreadsheet with short dates',
      '2026/1/1,New Year\n2026/12/25,',
      { '2026-01-01': 'New Year', '2026-12-25': '' },
    ],
    ['dates without separators', '20261225\n20261226 Boxing Day', { '2026-12-25': '', '2026-12-26': 'Boxing Day' }],
    ['YAML without labels', '2026-12-25:\n2026-12-26:\n', { '2026-12-25': '', '2026-12-26': '' }],
  ])('can be %s', async (_, text, days) => {
    expect(await read(text)).toEqual({ days, observances: [], notes: expect.any(Array) });
  });

  it('a list of dates is rejected with the line number if a line has no valid date', async () => {
    await expect(read('2026-12-25\n26.12.2026\n')).rejects.toThrow(`line 2 must begin with a date such as 2026-12-25`);
  });

  it.each(['2026-02-29', '20260229', '25.12.2026,Christmas', '"12/25/2026"', '["2026-12-24",'])(
    'is rejected if the line %j precedes the first valid date',
    async (line) => {
      await expect(read(`Holidays 2026\n${line}\n2026-12-25,\n`)).rejects.toThrow('line 2 must begin with a date');
    },
  );
});

describe('the text of a calendar file', () => {
  const text = calendarOf(event('DTSTART;VALUE=DATE:20270101', 'DESCRIPTION:Jahresanfang für alle Läden'));
  const bytes = Buffer.from(text);
  /** The offset of the second byte of the first `ü`. */
  const inCharacter = bytes.indexOf('ü') + 1;
  const folded = [bytes.subarray(0, inCharacter), Buffer.from('\r\n '), bytes.subarray(inCharacter)];

  it.each([
    ['UTF-8', bytes],
    ['UTF-8 with a byte order mark', Buffer.concat([Buffer.from([0xef, 0xbb, 0xbf]), bytes])],
    ['UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['the encoding of Windows in Western Europe', Buffer.from(text, 'latin1')],
    ['UTF-8 with a line that is folded inside a character', Buffer.concat(folded)],
  ])('is decoded from %s', (_, file) => {
    expect(calendarTextOf(file, 10_000)).toBe(text);
  });

  it('a calendar file is rejected if it is compressed with zip', () => {
    expect(() => calendarTextOf(Buffer.from('PK\x03\x04\x14\0'), 10_000)).toThrow('decompress it');
  });
});
