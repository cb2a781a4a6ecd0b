import { useState } from 'react';
import type { Calendar } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { State } from '../../components/state.tsx';
import { capital, countText, dateFormat } from '../../format/formats.ts';
import { isFarOff } from '../../format/time-of-day.ts';
import { UnlessUsed } from '../settings/deletion.tsx';
import { FormDialog } from '../settings/form-dialog.tsx';
import type { Row } from '../settings/section.tsx';
import { Section } from '../settings/section.tsx';
import { CalendarDays, daysIn } from './calendar-days.tsx';

const shownDays = 3;

async function loadUsers(name: string): Promise<string | null> {
  const calendar = (await request('GET /v1/calendars')).body.find((one) => one.name === name);
  return calendar?.jobs ? countText(calendar.jobs, 'job') : null;
}

/** Manages calendars: lists of days that jobs can skip, or to which they can be restricted. */
export function Calendars() {
  const { answer, error, renew } = useLiveQuery(
    'GET /v1/calendars',
    { versions: true },
    { concerns: ({ topic }) => topic === 'job' },
  );
  const [chosen, setChosen] = useState<Pick<Calendar, 'name' | 'days' | 'version'> | null>(null);
  const rows = (answer?.body ?? []).map(
    ({ name, days, jobs, version = '' }): Row => ({
      name,
      cells: [<NextDays key="days" days={days} />, countText(jobs, 'job')],
      actions: [
        { verb: 'Edit', route: 'PUT /v1/calendars/{calendar}', run: () => setChosen({ name, days, version }) },
        {
          verb: 'Delete',
          route: 'DELETE /v1/calendars/{calendar}',
          question: (
            <UnlessUsed name={name} loadUsers={() => loadUsers(name)}>
              No job uses this calendar.
            </UnlessUsed>
          ),
          run: () => request('DELETE /v1/calendars/{calendar}', { path: { calendar: name } }).then(renew),
        },
      ],
    }),
  );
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
        add={{
          label: 'New calendar',
          route: 'PUT /v1/calendars/{calendar}',
          run: () => setChosen({ name: '', days: {} }),
        }}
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
            const { body } = await request('PUT /v1/calendars/{calendar}', {
              path: { calendar },
              query: { version: chosen.version ?? 'none' },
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
