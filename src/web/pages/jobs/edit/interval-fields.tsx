import { useId, useState } from 'react';
import { Select } from '../../../components/dialog-parts.tsx';
import {
  type Interval,
  type IntervalUnit,
  intervalUnits,
  readInterval,
  writeInterval,
} from '../../../format/schedule-text.ts';
import { textAt } from './draft.ts';
import type { FormState } from './form-state.ts';
import { FieldError, Row } from './parts.tsx';
import { Except, Zone } from './repeat-fields.tsx';

const units = Object.keys(intervalUnits).map((unit) => [unit, unit] as const);
const usual: Interval = { amount: '30', unit: 'minutes', from: '', to: '' };

/** Fields for a schedule such as `@every 30m`. */
export function IntervalFields({ form }: { readonly form: FormState }) {
  const id = useId();
  const schedule = textAt(form.draft, 'schedule');
  const [typed, setTyped] = useState<Interval | null>(null);
  const interval = (typed !== null && writeInterval(typed) === schedule ? typed : readInterval(schedule)) ?? usual;
  const set = (part: Partial<Interval>): void => {
    const next = { ...interval, ...part };
    setTyped(next);
    form.set('schedule', writeInterval(next));
  };
  const error = form.errorAt('schedule');
  const common = { autoComplete: 'off', onBlur: () => form.leave('schedule') };
  return (
    <>
      <Row label="Every" field={`${id}-every`}>
        <input
          {...common}
          id={`${id}-every`}
          className="input short-input"
          inputMode="numeric"
          data-path="schedule"
          aria-invalid={error !== null || undefined}
          value={interval.amount}
          onChange={({ target }) => set({ amount: target.value })}
        />
        <Select
          aria-label="Unit"
          value={interval.unit}
          options={units}
          onChange={(unit) => set({ unit: unit as IntervalUnit })}
        />
      </Row>
      <Row label="First run" field={`${id}-first`}>
        <input
          {...common}
          id={`${id}-first`}
          className="input time-input"
          placeholder="any time"
          value={interval.from}
          onChange={({ target }) => set({ from: target.value })}
        />
        <span className="quiet">
          {interval.from === ''
            ? 'one interval after saving, unless you enter a time such as 06:00'
            : 'each day, last run until'}
        </span>
        {interval.from !== '' && (
          <input
            {...common}
            className="input time-input"
            aria-label="Last run"
            placeholder="No limit"
            value={interval.to}
            onChange={({ target }) => set({ to: target.value })}
          />
        )}
      </Row>
      <FieldError>{error}</FieldError>
      {interval.from !== '' && <Zone form={form} />}
      <Except form={form} />
    </>
  );
}
