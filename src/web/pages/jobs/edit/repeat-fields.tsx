import { useEffect, useId, useRef, useState } from 'react';
import { shortSchedule } from '../../../../schedule/foreign-schedules.ts';
import { usualSchedule } from '../../../../state/jobs/spelling/usual-forms.ts';
import { useCalendars } from '../../../api/calendars.ts';
import { useClusterClockChange } from '../../../api/cluster-zone.ts';
import { Select } from '../../../components/dialog-parts.tsx';
import { Icon } from '../../../components/icon.tsx';
import { Segments } from '../../../components/segments.tsx';
import { endsWithCommand } from '../../../format/crontab.ts';
import { countText } from '../../../format/formats.ts';
import {
  type DayOfMonth,
  hasTimes,
  isMinute,
  isTime,
  minuteSteps,
  type Repeat,
  type RepeatKind,
  readRepeat,
  scheduleGap,
  usualRepeat,
  writeRepeat,
} from '../../../format/schedule-text.ts';
import { listZones, ownZone } from '../../../format/zone.ts';
import { type Draft, textAt, valueAt } from './draft.ts';
import { Written } from './field.tsx';
import type { FormState } from './form-state.ts';
import { Chips, FieldError, Row } from './parts.tsx';

const kinds: readonly (readonly [RepeatKind, string])[] = [
  ['daily', 'Daily'],
  ['weekly', 'Weekly'],
  ['monthly', 'Monthly'],
  ['hourly', 'Hourly'],
  ['minutely', 'Minutes'],
];

const steps = minuteSteps.map((step) => [step, countText(step, 'minute')] as const);

const weekdays: readonly (readonly [day: number, short: string, name: string])[] = [
  [1, 'Mo', 'Monday'],
  [2, 'Tu', 'Tuesday'],
  [3, 'We', 'Wednesday'],
  [4, 'Th', 'Thursday'],
  [5, 'Fr', 'Friday'],
  [6, 'Sa', 'Saturday'],
  [0, 'Su', 'Sunday'],
];

const dates: readonly (readonly [day: DayOfMonth, short: string, name: string])[] = [
  ...Array.from({ length: 31 }, (_, at) => [at + 1, `${at + 1}`, `Day ${at + 1}`] as const),
  ['L', 'Last', 'Last day'],
];

const repeatIn = (draft: Draft, defaultClockChange: string): Repeat | null =>
  readRepeat(textAt(draft, 'schedule'), textAt(draft, 'clock_change') || defaultClockChange);

/** Fields for a repeating schedule. They change the cron expression, which the user can also edit directly. */
export function RepeatFields({ form }: { readonly form: FormState }) {
  const { draft } = form;
  const schedule = textAt(draft, 'schedule');
  const clockChange = useClusterClockChange();
  const [selected, setSelected] = useState<Repeat | null>(null);
  // If the current schedule was created by these fields, they show exactly what the user typed.
  const repeat = selected !== null && writeRepeat(selected) === schedule ? selected : repeatIn(draft, clockChange);
  const [latest, setLatest] = useState(schedule);
  if (repeat !== null && latest !== schedule) setLatest(schedule);
  // If the fields can't show the schedule, they are disabled and still show the previous days and times. If they
  // disappeared, the cron expression would move while the user edits it.
  const shown = repeat ?? repeatIn({ ...draft, schedule: latest }, clockChange);
  const set = (part: Partial<Repeat>): void => {
    const next = { ...(shown ?? usualRepeat), ...part };
    setSelected(next);
    form.set('schedule', writeRepeat(next));
  };
  const error = form.errorAt('schedule');
  const hasNoDay = repeat !== null && scheduleGap(schedule) === noDay;
  const toggled = <Value,>(list: readonly Value[], value: Value): readonly Value[] => {
    form.leave('schedule');
    return list.includes(value) ? list.filter((one) => one !== value) : [...list, value];
  };
  return (
    <>
      <Row label="Repeat">
        <Segments label="Repeat" options={kinds} value={repeat?.kind ?? null} onSelect={(kind) => set({ kind })} />
      </Row>
      <fieldset className="shown-repeat" disabled={repeat === null}>
        {shown?.kind === 'weekly' && (
          <Days
            label="Days of the week"
            className="days"
            options={weekdays}
            selected={shown.weekdays}
            onToggle={(day) => set({ weekdays: toggled(shown.weekdays, day) })}
            isInvalid={hasNoDay}
          />
        )}
        {shown?.kind === 'monthly' && (
          <Days
            label="Days of the month"
            className="days dates"
            options={dates}
            selected={shown.dates}
            onToggle={(day) => set({ dates: toggled(shown.dates, day) })}
            isInvalid={hasNoDay}
          />
        )}
        {hasNoDay && <FieldError>{error}</FieldError>}
        {shown !== null && hasTimes(shown) && (
          <Times times={shown.times} set={(times) => set({ times })} leave={() => form.leave('schedule')} />
        )}
        {shown?.kind === 'hourly' && (
          <Minute minute={shown.minute} set={(minute) => set({ minute })} leave={() => form.leave('schedule')} />
        )}
        {shown?.kind === 'minutely' && (
          <Row label="Every">
            <Select
              aria-label="Every"
              data-path="schedule"
              value={shown.step ?? 1}
              options={steps}
              onChange={(step) => set({ step: Number(step) })}
            />
          </Row>
        )}
        {!hasNoDay && repeat !== null && <FieldError>{error}</FieldError>}
      </fieldset>
      <Zone form={form} />
      <Except form={form} />
      <Cron form={form} isKnown={repeat !== null} error={repeat === null ? error : null} />
    </>
  );
}

const noDay = 'Select at least one day';

interface DaysProps<Day> {
  readonly label: string;
  readonly className: string;
  readonly options: readonly (readonly [day: Day, short: string, name: string])[];
  readonly selected: readonly Day[];
  readonly onToggle: (day: Day) => void;
  readonly isInvalid: boolean;
}

function Days<Day extends string | number>(props: DaysProps<Day>) {
  const { label, className, options, selected, onToggle, isInvalid } = props;
  return (
    <Row label="Days">
      <fieldset className={className} aria-label={label}>
        {options.map(([day, short, name], at) => (
          <label key={day} className={day === 'L' ? 'last' : undefined}>
            <input
              type="checkbox"
              aria-label={name}
              checked={selected.includes(day)}
              onChange={() => onToggle(day)}
              data-path={at === 0 && isInvalid ? 'schedule' : undefined}
            />
            {short}
          </label>
        ))}
      </fieldset>
    </Row>
  );
}

interface TimesProps {
  readonly times: readonly string[];
  readonly set: (times: readonly string[]) => void;
  readonly leave: () => void;
}

const suggestedTimes = ['18:00', '12:00', '06:00', '00:00'];

function Times({ times, set, leave }: TimesProps) {
  const last = useRef<HTMLInputElement>(null);
  /** Length of the list after the user has added a time. When it has this length, its last field gets the focus. */
  const [count, setCount] = useState(0);
  useEffect(() => {
    if (count > 0 && times.length === count) last.current?.select();
  }, [count, times.length]);
  /** Times are identified by their position, because their texts change while the user is typing. */
  const places = times.map((time, place) => ({ time, place }));
  const firstInvalid = times.findIndex((time) => !isTime(time));
  return (
    <Row label="Times">
      {places.map(({ time, place }) => (
        <span className="time" key={place}>
          <input
            ref={place === times.length - 1 ? last : undefined}
            className="input"
            aria-label="Time"
            aria-invalid={!isTime(time) || undefined}
            inputMode="numeric"
            autoComplete="off"
            value={time}
            data-path={place === Math.max(0, firstInvalid) ? 'schedule' : undefined}
            onChange={({ target }) => set(times.map((one, at) => (at === place ? target.value : one)))}
            onBlur={leave}
          />
          {times.length > 1 && (
            <button
              className="button"
              type="button"
              aria-label={`Remove ${time}`}
              title="Remove"
              onClick={() => set(times.filter((_, at) => at !== place))}
            >
              <Icon name="close" />
            </button>
          )}
        </span>
      ))}
      <button
        className="button plain add"
        type="button"
        onClick={() => {
          setCount(times.length + 1);
          set([...times, suggestedTimes.find((time) => !times.includes(time)) ?? '']);
        }}
      >
        <Icon name="plus" />
        Add time
      </button>
    </Row>
  );
}

interface MinuteProps {
  readonly minute: string;
  readonly set: (minute: string) => void;
  readonly leave: () => void;
}

function Minute({ minute, set, leave }: MinuteProps) {
  const id = useId();
  return (
    <Row label="Minute" field={id}>
      <input
        id={id}
        className="input short-input"
        inputMode="numeric"
        autoComplete="off"
        aria-invalid={!isMinute(minute) || undefined}
        data-path="schedule"
        value={minute}
        onChange={({ target }) => set(target.value)}
        onBlur={leave}
      />
    </Row>
  );
}

const zones = listZones();

const zoneName = (zone: string): string => (zone === ownZone ? `${zone} (your time zone)` : zone || 'Cluster default');

/** A field for the time zone of the schedule. */
export function Zone({ form }: { readonly form: FormState }) {
  const id = useId();
  const zone = textAt(form.draft, 'timezone');
  const error = form.errorAt('timezone');
  const select = (next: string): void => form.set('timezone', next);
  return (
    <>
      <Row label="Time zone" field={id}>
        <Select
          id={id}
          data-path="timezone"
          aria-invalid={error !== null || undefined}
          value={zone}
          options={[...new Set(['', zone, ...zones])].map((one) => [one, zoneName(one)])}
          onChange={select}
        />
      </Row>
      <FieldError>{error}</FieldError>
    </>
  );
}

/** A field for the calendars whose days the job skips. */
export function Except({ form }: { readonly form: FormState }) {
  const path = 'calendars.except';
  const known = useCalendars()?.map(({ name }) => name);
  const value = valueAt(form.draft, path);
  const names = Array.isArray(value) ? value.map(String) : [];
  const error = form.errorAt(path);
  const set = (next: readonly string[]): void => {
    form.set(path, next);
    form.leave(path);
  };
  return (
    <>
      <Row label="Skip days">
        <Chips
          path={path}
          items={names}
          onRemove={(name) => set(names.filter((one) => one !== name))}
          label="Add calendar"
          suggestions={known ?? []}
          placeholder={known === undefined ? '' : (known[0] ?? 'No calendars yet')}
          onAdd={(name) => set([...new Set([...names, name])])}
          error={error}
        />
      </Row>
      <FieldError>{error}</FieldError>
    </>
  );
}

interface CronProps {
  readonly form: FormState;
  /** Whether the fields above can show the schedule. */
  readonly isKnown: boolean;
  readonly error: string | null;
}

const readCron = (text: string): string =>
  text
    .split('\n')
    .filter((line) => line.trim() !== '')
    .map((line) => usualSchedule(line.trim()))
    .join('; ');
const writeCron = (value: unknown): string =>
  String(value)
    .split(/\s*;\s*/)
    .map(shortSchedule)
    .join('\n');

const fieldsHelp = 'Five fields, or six with the second first. One expression per line.';

const crontabError =
  'This looks like a line of a crontab. Enter only its five time fields here, and the rest as the command.';

function Cron({ form, isKnown, error: scheduleError }: CronProps) {
  const id = useId();
  const schedule = textAt(form.draft, 'schedule');
  const error = scheduleError !== null && endsWithCommand(schedule) ? crontabError : scheduleError;
  return (
    <Row label="As cron">
      <div className="cron">
        <Written
          field={{ path: 'schedule', label: 'Cron expression' }}
          form={form}
          read={readCron}
          write={writeCron}
          rows={Math.max(1, schedule.split(';').length)}
          attributes={{
            id,
            'aria-label': 'Cron expression',
            'aria-invalid': error !== null || undefined,
            'aria-describedby': `${id}-help`,
            ...(isKnown ? {} : { 'data-path': 'schedule' }),
            onBlur: () => form.leave('schedule'),
          }}
        />
        <p className={error === null ? 'help' : 'error'} id={`${id}-help`}>
          {error ?? (isKnown ? fieldsHelp : "The fields above don't apply to this schedule.")}
        </p>
      </div>
    </Row>
  );
}
