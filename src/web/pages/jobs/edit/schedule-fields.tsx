import { type ReactNode, useId } from 'react';
import { Segments } from '../../../components/segments.tsx';
import { unscheduledWords } from '../../../format/schedule.ts';
import { usualRepeat, writeRepeat } from '../../../format/schedule-text.ts';
import { fieldTime } from '../../../format/time-of-day.ts';
import { ownZone } from '../../../format/zone.ts';
import { isHeartbeat, type Kind, textAt, timingKeys } from './draft.ts';
import type { FormState } from './form-state.ts';
import { IntervalFields } from './interval-fields.tsx';
import { OverlapFields } from './overlap-fields.tsx';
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
  ['webhook', 'By a webhook'],
  ['manual', 'Manually'],
];

const schedules: Readonly<Record<Kind, () => string>> = {
  cron: () => writeRepeat(usualRepeat),
  every: () => '@every 30m',
  once: () => `@at ${new Date(Date.now() + 3_600_000).toISOString().slice(0, 16)}:00Z`,
  parent: () => '',
  webhook: () => '',
  manual: () => '@manually',
};

/** Calendars only limit a schedule, so the server refuses them for a job that something else starts. */
const calendarUseOf = (kind: Kind): string => (kind === 'parent' || kind === 'webhook' ? 'no calendars' : 'calendars');

export function selectKind(form: JobForm, selected: Kind): void {
  const { kind, draft } = form;
  form.setKind(selected);
  form.swap(timingKeys, `when ${kind}`, `when ${selected}`, {
    schedule: schedules[selected](),
  });
  if (calendarUseOf(kind) !== calendarUseOf(selected))
    form.swap(['calendars'], calendarUseOf(kind), calendarUseOf(selected), {});
  // A job can have a webhook in addition to any schedule, so the other choices keep it.
  if (kind === 'webhook') form.swap(['trigger'], 'webhook', 'no webhook', {});
  else if (selected === 'webhook' && draft.trigger === undefined)
    form.swap(['trigger'], 'no webhook', 'webhook', { trigger: { from: 'url' } });
}

/** Fields that determine when the job runs: first the type of its trigger, then the details. `children`: those of a webhook. */
export function ScheduleFields({ form, children }: { readonly form: JobForm; readonly children: ReactNode }) {
  const { kind } = form;
  const isWatched = isHeartbeat(form.draft);
  const options = kinds.filter(
    ([one]) => !isWatched || one === kind || one === 'cron' || one === 'every' || one === 'once',
  );
  return (
    <Line label="When?">
      <Segments label="Trigger" options={options} value={kind} onSelect={(one) => selectKind(form, one)} isGrid />
      {kind === 'cron' && <RepeatFields form={form} />}
      {kind === 'every' && <IntervalFields form={form} />}
      {kind === 'once' && <TimeField form={form} />}
      {kind === 'parent' && <ParentFields form={form} />}
      {kind === 'webhook' && <div className="fields">{children}</div>}
      {kind === 'manual' && <p className="quiet">{unscheduledWords(form.draft)}</p>}
      <FieldWarnings form={form} path="schedule" />
      {!isWatched && <OverlapFields form={form} />}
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
