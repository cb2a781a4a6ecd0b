import { useId } from 'react';
import { Segments } from '../../../components/segments.tsx';
import { usualRepeat, writeRepeat } from '../../../format/schedule-text.ts';
import { fieldTime } from '../../../format/time-of-day.ts';
import { ownZone } from '../../../format/zone.ts';
import { type Kind, textAt } from './draft.ts';
import type { FormState } from './form-state.ts';
import { IntervalFields } from './interval-fields.tsx';
import { ParentFields } from './parent-fields.tsx';
import { FieldError, Line, Row } from './parts.tsx';
import { RepeatFields } from './repeat-fields.tsx';
import type { JobForm } from './use-form.ts';
import { FieldWarnings } from './warnings.tsx';

const kinds: readonly (readonly [kind: Kind, label: string])[] = [
  ['cron', 'On a schedule'],
  ['every', 'At an interval'],
  ['once', 'Once'],
  ['parent', 'After other jobs'],
  ['manual', 'Manually'],
];

const schedules: Readonly<Record<Kind, () => string>> = {
  cron: () => writeRepeat(usualRepeat),
  every: () => '@every 30m',
  once: () => `@at ${new Date(Date.now() + 3_600_000).toISOString().slice(0, 16)}:00Z`,
  parent: () => '',
  manual: () => '@manually',
};

/** Fields that determine when the job runs: first the type of its trigger, then the details. */
export function ScheduleFields({ form }: { readonly form: JobForm }) {
  const { kind } = form;
  const select = (selected: Kind): void => {
    form.setKind(selected);
    const initial = { schedule: schedules[selected]() };
    form.swap(['schedule', 'parent_job', 'after'], `when ${kind}`, `when ${selected}`, initial);
  };
  return (
    <Line label="When?">
      <Segments label="Trigger" options={kinds} value={kind} onSelect={select} isGrid />
      {kind === 'cron' && <RepeatFields form={form} />}
      {kind === 'every' && <IntervalFields form={form} />}
      {kind === 'once' && <TimeField form={form} />}
      {kind === 'parent' && <ParentFields form={form} />}
      {kind === 'manual' && <p className="quiet">Runs only when started in the UI, by the CLI or by the API.</p>}
      <FieldWarnings form={form} path="schedule" />
    </Line>
  );
}

/** A field for the start time of a job that runs only once. */
function TimeField({ form }: { readonly form: FormState }) {
  const id = useId();
  const atMs = Date.parse(textAt(form.draft, 'schedule').replace('@at ', ''));
  const error = form.errorAt('schedule');
  const set = (text: string): void =>
    form.set('schedule', text === '' ? '@at' : `@at ${new Date(text).toISOString().replace('.000Z', 'Z')}`);
  return (
    <>
      <Row label="Time" field={id}>
        <input
          id={id}
          className="input date-input"
          type="datetime-local"
          data-path="schedule"
          aria-invalid={error !== null || undefined}
          value={Number.isNaN(atMs) ? '' : fieldTime(atMs)}
          onChange={({ target }) => set(target.value)}
          onBlur={() => form.leave('schedule')}
        />
        <span className="quiet">{ownZone}</span>
      </Row>
      <FieldError>{error}</FieldError>
    </>
  );
}
