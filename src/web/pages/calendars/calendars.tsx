import { useState } from 'react';
import type { Calendar } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { State } from '../../components/state.tsx';
import { capital, countText, dateFormat } from '../../format/formats.ts';
import { isFarOff } from '../../format/time-of-day.ts';
import { refuseChanged, refuseExisting } from '../settings/existing-names.ts';
import { FormDialog } from '../settings/form-dialog.tsx';
import { Section } from '../settings/section.tsx';
import { CalendarDays, daysIn } from './calendar-days.tsx';

const shownDays = 3;

/** Manages calendars: lists of days that jobs can skip, or to which they can be restricted. */
export function Calendars() {
  const { answer, error, renew } = useLiveQuery('GET /v1/calendars', {}, { concerns: ({ topic }) => topic === 'job' });
  const [chosen, setChosen] = useState<Pick<Calendar, 'name' | 'days'> | null>(null);
  const rows = (answer?.body ?? []).map(({ name, days, jobs }) => ({
    name,
    cells: [<NextDays key="days" days={days} />, countText(jobs, 'job')],
    actions: [
      { verb: 'Edit', run: () => setChosen({ name, days }) },
      jobs === 0 && {
        verb: 'Delete',
        question: 'No job uses this calendar.',
        run: () => request('DELETE /v1/calendars/{calendar}', { path: { calendar: name } }).then(renew),
      },
    ],
  }));
  return (
    <>
      <Section
        id="calendars"
        title="Calendars"
        about="Dates that schedules skip or are limited to."
        columns={['Next dates', 'Used by']}
        rows={rows}
        error={error?.message ?? null}
        isLoading={answer === undefined}
        none={['No calendars yet', 'List holidays or closing days once, and let schedules skip them.']}
        add={{ label: 'New calendar', run: () => setChosen({ name: '', days: {} }) }}
      />
      {chosen !== null && (
        <FormDialog
          title={chosen.name === '' ? 'New calendar' : `Calendar ${chosen.name}`}
          label="Save"
          fields={[
            {
              name: 'calendar',
              label: 'Name',
              value: chosen.name,
              isFixed: chosen.name !== '',
              hint: 'Jobs refer to the calendar by this name',
            },
            {
              name: 'days',
              label: 'Days, one per line',
              control: <CalendarDays name="days" days={chosen.days} />,
            },
          ]}
          submit={async ({ calendar = '', days = '' }) => {
            if (chosen.name === '') await refuseExisting('calendar', calendar);
            else await refuseChanged('calendar', chosen);
            const { body } = await request('PUT /v1/calendars/{calendar}', {
              path: { calendar },
              body: { days: daysIn(days) },
            });
            renew();
            return body.effects === undefined
              ? null
              : ['Saved.', ...body.effects.map((effect) => `${capital(effect)}.`)].join('\n');
          }}
          onClose={() => setChosen(null)}
        />
      )}
    </>
  );
}

/** Formats a date such as "2027-12-25": "25 December", with the year if it is far off. */
function dateWords(date: string): string {
  const atMs = Date.parse(date);
  const year = isFarOff(atMs) ? ({ year: 'numeric' } as const) : {};
  return dateFormat({ day: 'numeric', month: 'long', ...year, timeZone: 'UTC' }).format(atMs);
}

function NextDays({ days }: { readonly days: Calendar['days'] }) {
  const today = new Date().toISOString().slice(0, 10);
  const dates = Object.keys(days).sort();
  const next = dates.filter((date) => date >= today).slice(0, shownDays);
  if (next.length > 0) return next.map(dateWords).join(', ');
  const last = dates.at(-1);
  return <State state="never" label={last === undefined ? 'No dates' : `No dates after ${dateWords(last)}`} />;
}
