import { visible } from '../../encoding/visible-text.ts';
import { dateOfDay, dayOfDate } from '../../schedule/calendars.ts';
import { type DayResult, describeCounts, hasSuccess, resultOfCounts } from '../../state/runs/explanations/day-words.ts';
import { formatDuration } from '../../state/schedules/local-time.ts';
import type { Answer } from '../client/answer-types.ts';
import type { CliHost } from '../program/types.ts';
import { type Cell, type Column, painter, renderTable, type StyleName } from '../show/table.ts';

type Days = Answer<'GET /v1/jobs/{job}/days'>;
type Day = Days['days'][number];

/** Consecutive days with the same results. `days` is empty if no run is known. */
interface Stretch {
  readonly first: number;
  last: number;
  readonly text: string;
  readonly days: Day[];
}

const columns: readonly Column[] = [
  'FROM',
  'TO',
  { title: 'DAYS', align: 'right' },
  'RUNS ON EACH DAY',
  { title: 'USUAL', align: 'right' },
  { title: 'LONGEST', align: 'right' },
];

const styles: Readonly<Partial<Record<DayResult, StyleName>>> = {
  succeeded: 'green',
  mixed: 'yellow',
  stopped: 'yellow',
  failed: 'red',
  lost: 'red',
  missed: 'red',
};

const numberOfDate = (date: string): number => dayOfDate(date) ?? 0;

/** Accounts for each day of the period, including those without runs. */
export function daysText(answer: Days, host: CliHost): string {
  const stretches = stretchesOf(answer);
  const successful = answer.days.filter(({ runs }) => hasSuccess(runs)).length;
  const lines = [
    `${answer.job} from ${answer.first_day} to ${answer.last_day} (${answer.timezone}): ${describeCounts(answer.runs, answer.has_parents) || 'no runs are known'}`,
    `Days with a success: ${successful}. Days with runs, but no success: ${answer.days.length - successful}`,
    ...(answer.is_complete ? [] : [`Incomplete: not all runs before ${answer.complete_since} are known`]),
  ];
  return `${lines.map(visible).join('\n')}\n\n${renderTable(columns, stretches.map(rowOf), painter(host))}`;
}

function stretchesOf(answer: Days): readonly Stretch[] {
  const byNumber = new Map(answer.days.map((day) => [numberOfDate(day.date), day]));
  const completeSince = numberOfDate(answer.complete_since);
  const lastDay = numberOfDate(answer.last_day);
  const stretches: Stretch[] = [];
  for (let number = numberOfDate(answer.first_day); number <= lastDay; number += 1) {
    const day = byNumber.get(number);
    const counts = describeCounts(day?.runs ?? {}, answer.has_parents);
    const uncertain = counts === '' ? 'not known' : `at least ${counts}`;
    const text = number < completeSince ? uncertain : counts || 'no runs';
    const days = day === undefined ? [] : [day];
    const latest = stretches.at(-1);
    // Durations are shown for each month, so that their trend is visible.
    if (latest?.text === text && !day?.date.endsWith('-01')) {
      latest.last = number;
      latest.days.push(...days);
    } else stretches.push({ first: number, last: number, text, days });
  }
  return stretches;
}

function rowOf({ first, last, text, days }: Stretch): readonly Cell[] {
  const usualsMs = days.flatMap((day) => day.usual_ms ?? []).sort((a, b) => a - b);
  const longestsMs = days.flatMap((day) => day.longest_ms ?? []).sort((a, b) => a - b);
  const durationsMs = [usualsMs[Math.floor(usualsMs.length / 2)], longestsMs.at(-1)];
  return [
    dateOfDay(first),
    dateOfDay(last),
    String(last - first + 1),
    { text, style: days[0] && styles[resultOfCounts(days[0].runs)] },
    ...durationsMs.map((ms) => (ms === undefined ? '' : formatDuration(ms))),
  ];
}
