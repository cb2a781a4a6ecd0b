import { describe, expect, it } from 'vitest';
import {
  currentRows,
  type Entry,
  foldFrequent,
  hoursOf,
  type Row,
  rowsOf,
} from '../../../../src/web/pages/schedules/agenda-rows.ts';
import { selectedPeriod, topOfScale } from '../../../../src/web/pages/schedules/load.ts';
import { includesHour, readView, writeView } from '../../../../src/web/pages/schedules/use-view.ts';

const atTime = (clock: string): string => new Date(`2027-03-26T${clock}:00`).toISOString();

function entry(clock: string, state: Entry['state'], names: string, more: Partial<Entry> = {}): Entry {
  const timing = { schedule: '@hourly', timezone: '', parent_job: '', tags: {} };
  const jobs = names.split(' ').map((job) => ({ job, at: atTime(clock), ...timing }));
  return { at: atTime(clock), state, count: jobs.length, jobs, ...more };
}

/** Returns the rows in the form `14:00 run a` or `14:02 group 4 failed`. */
const shown = (rows: readonly Row[]): readonly string[] =>
  rows.map((row) => {
    const clock = new Date(row.atMs).toTimeString().slice(0, 5);
    if (row.type === 'run') return `${clock} run ${row.item.job}`;
    if (row.type === 'group') return `${clock} group ${row.count} ${row.state}`;
    return `${clock} ${row.type}`;
  });

describe('the rows of the agenda', () => {
  it('the agenda shows a few upcoming runs individually, and many in a single row', () => {
    const entries = [entry('15:00', 'upcoming', 'a b c'), entry('16:00', 'upcoming', 'a b c d e f')];
    expect(shown(rowsOf(entries))).toEqual(['15:00 run a', '15:00 run b', '15:00 run c', '16:00 group 6 upcoming']);
  });

  it('the agenda separates hourly jobs from the others, and loses no run', () => {
    const entries = Array.from({ length: 24 }, (_, hour) =>
      entry(`${String(hour).padStart(2, '0')}:00`, 'upcoming', hour % 12 === 3 ? 'hourly twice' : 'hourly'),
    );
    const { frequent, others } = foldFrequent(entries);
    expect(frequent).toMatchObject([{ next: { job: 'hourly', at: atTime('00:00') }, runs: 24 }]);
    expect(shown(rowsOf(others))).toEqual(['03:00 run twice', '15:00 run twice']);
  });

  it('the agenda combines consecutive failures, but not successes', () => {
    const failures = ['14:02', '14:05', '14:10'].map((clock) => entry(clock, 'failed', `at-${clock}`));
    const entries = [entry('14:00', 'succeeded', 'a'), entry('14:01', 'succeeded', 'b'), ...failures];
    expect(shown(rowsOf(entries))).toEqual(['14:00 run a', '14:01 run b', '14:02 group 3 failed']);
  });

  it('the agenda combines all runs that a pause prevented', () => {
    const entries = ['13:00', '13:20'].map((clock) => entry(clock, 'skipped', 'a', { pause: 'kernel update' }));
    expect(shown(rowsOf(entries))).toEqual(['13:00 paused']);
  });

  it('the agenda shows the current time, and periods without runs before it', () => {
    const entries = [
      entry('14:02', 'failed', 'a'),
      entry('14:15', 'failed', 'b'),
      entry('14:30', 'succeeded', 'c'),
      entry('14:44', 'upcoming', 'd'),
    ];
    expect(shown(currentRows(entries, Date.parse(atTime('14:32'))))).toEqual([
      '14:02 group 2 failed',
      '14:16 gap',
      '14:30 run c',
      '14:32 now',
      '14:44 run d',
    ]);
  });

  it('the agenda groups runs by hour, and contains empty hours only if they are requested', () => {
    const current = Date.parse(atTime('15:00'));
    const hours = hoursOf([entry('16:10', 'upcoming', 'a'), entry('16:20', 'upcoming', 'b')], [current]);
    expect(hours.map(({ startMs, entries }) => [new Date(startMs).getHours(), entries.length])).toEqual([
      [15, 0],
      [16, 2],
    ]);
  });
});

describe('the selected hours', () => {
  it('the selected hours can begin before midnight and end after it', () => {
    const view = readView(new URLSearchParams('from=22:00&to=06:00'));
    expect([21, 22, 0, 5, 6].filter((hour) => includesHour(view, hour))).toEqual([22, 0, 5]);
  });

  it('the selected hours are stored in the address, unless they cover the whole day', () => {
    const address = 'owner=Finance&from=22%3A00&to=06%3A00&node=role%3Dbatch&frequent=true';
    expect(writeView(readView(new URLSearchParams(address)), new URLSearchParams('owner=Finance')).toString()).toBe(
      address,
    );
    expect(writeView(readView(new URLSearchParams('from=x&to=00:00')), new URLSearchParams()).toString()).toBe('');
  });
});

describe('the load', () => {
  it.each([
    ['from=22:00&to=06:00', 8, 16],
    ['from=12:00&to=16:00', 0, 2],
    ['from=13:00&to=14:00', 23, 24],
  ])('of the hours %s is found in a forecast that begins at 14:00', (address, first, end) => {
    const startMs = new Date('2027-01-12T14:00:00').getTime();
    const [fromMs, toMs] = [first, end].map((hours) => startMs + hours * 3_600_000);
    expect(selectedPeriod(readView(new URLSearchParams(address)), startMs)).toEqual({ fromMs, toMs });
  });

  it.each([
    [0, 1],
    [0.07, 0.08],
    [111, 120],
    [160, 160],
    [970, 1_000],
  ])('of at most %d has a scale up to %d', (most, top) => {
    expect(topOfScale(most)).toBe(top);
  });
});
